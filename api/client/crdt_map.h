// The arguments and results of the calls for maps that merge by themselves.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "api/schema/requests.h"

namespace parley::client {

// Fields and their values. A counter field is its total in decimal.
using Fields = std::map<Bytes, Bytes>;

// One update of a map. Its parts are carried out in this order.
struct FieldChanges {
  std::vector<Bytes> remove = {};
  Fields set = {};
  std::map<Bytes, std::int64_t> add = {};
};

// What a map holds.
struct CrdtMap {
  Fields fields = {};
  // All values of each field that has concurrent ones. `fields` has the first of them.
  std::map<Bytes, std::vector<Bytes>> siblings = {};

  // Returns all values of a field, the shown one first. An absent field has none.
  std::span<const Bytes> values_of(const Bytes& field) const;
};

// Decodes a value of a get, range, scan or watch. The error is InvalidArgument if it is no map.
Result<CrdtMap> decode_map(const Value& value);

// Of Client::fields().
struct FieldsResult : ApplyResult, CrdtMap {};

// Of Client::change_fields().
struct TotalsResult : ApplyResult {
  std::map<Bytes, std::int64_t> totals = {};  // of the fields in `add`, as one replica sees them
};

}  // namespace parley::client
