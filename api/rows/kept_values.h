// How a row of an import compares with what its key holds. Every port goes by this, and keeps
// another value unless it is told to replace it. Pure.
#pragma once

#include <algorithm>

#include "api/rows/rows.h"
#include "api/schema/requests.h"

namespace parley::api {

struct RowMatch {
  std::vector<std::size_t> missing;  // the places of the row's values that the key lacks
  const char* difference = nullptr;  // It is set if the key has a value that the row lacks.
};

// `usual` is for values without an expiry. A TTL gives another time in each run, so any expiry
// matches it, unless it is to be replaced.
inline RowMatch match_row(const Row& row, const std::vector<client::Value>& there, Expiry usual,
                          bool replaces) {
  RowMatch out;
  std::vector<bool> is_in_row(there.size());
  for (std::size_t i = 0; i < row.values.size(); ++i) {
    const Expiry wanted = row.expiry_of(i).value_or(usual);
    out.missing.push_back(i);
    for (std::size_t j = 0; j < there.size(); ++j) {
      const Expiry has = Expiry::as_read(there[j].expires);
      if (there[j].value != row.values[i] || there[j].type != row.type_of(i)) continue;
      if (wanted.kind == Expiry::Kind::After ? has.is_never() || replaces : wanted != has) continue;
      is_in_row[j] = true;
      std::erase(out.missing, i);
    }
  }
  if (!std::ranges::contains(is_in_row, false)) return out;
  const bool is_one = there.size() == 1 && row.values.size() == 1;
  out.difference = is_one && there[0].type != row.type_of(0) ? "the key has a value of another type"
                   : is_one && there[0].value == row.values[0] ? "the value has another expiry"
                                                               : "the key has another value";
  return out;
}

}  // namespace parley::api
