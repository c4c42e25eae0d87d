// The writes of an atomic batch as JSON Lines: the lines of an import, which may also have
// "keyspace", and "delete":true or "touch":true in place of a value. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/schema/requests.h"
#include "base/result.h"

namespace parley::api {

// `file`: all of it, in any encoding that an import takes. `keyspace` is for lines that name none.
// InvalidArgument or TooLarge. An error about one write begins "write N: ", and empty lines are not
// counted.
Result<std::vector<client::BatchWrite>> read_batch_rows(ByteView file, const std::string& keyspace);

}  // namespace parley::api
