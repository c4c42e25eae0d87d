// What other programs write beside a key and its value: expiry in their own units, and the further
// fields in the dumps of Redis tools. Pure.
#pragma once

#include "api/json/result_json.h"
#include "api/rows/rows.h"

namespace parley::api {

// Whether to pass over a field or column of this name might keep a value that should expire.
bool suggests_expiry(std::string_view name);
Error unread_expiry(std::string_view name, const ImportOptions& options);
// A time, a duration, -1 for never, or a number in the unit of the options. nullopt: it is empty.
Result<std::optional<Expiry>> read_any_expiry(std::string_view name, std::string_view text,
                                              const ImportOptions& options);

// Gives the object of a row the fields of an export, and takes its expiry out. `database` is that
// of the earlier rows. False: the options leave the row out.
Result<bool> adopt_fields(Json& row, const ImportOptions& options, std::optional<Expiry>& expiry,
                          std::optional<std::uint64_t>& database);

}  // namespace parley::api
