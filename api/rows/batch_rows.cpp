#include "api/rows/batch_rows.h"

#include <algorithm>
#include <utility>

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "api/rows/json_rows.h"
#include "base/batch.h"

namespace parley::api {
namespace {

Status check_batch_fields(const Json& line) {
  if (!line.is_object()) return invalid("an object with a key and a value is wanted");
  for (const auto& [name, value] : line.items()) {
    if (name == "delete" || name == "touch") {
      if (!value.is_boolean()) return invalid(name + " must be true or false");
    } else if (name == "keyspace") {
      if (!value.is_string() || value.get_ref<const std::string&>().empty())
        return invalid("keyspace must be a name");
    } else if (name == "values") {
      return invalid("a batch writes one value for each key: choose one of the values");
    } else if (name == "context") {
      return invalid("a batch replaces all values of its keys, and takes no context");
    } else if (!is_row_field(name)) {
      return invalid(unknown_field_text(name));
    }
  }
  return check_type_field(line);
}

Result<client::BatchWrite> batch_write_of(const Json& line, const std::string& keyspace) {
  if (const Status known = check_batch_fields(line); !known) return known.error();
  auto key = take_bytes(line, "key");
  if (!key) return key.error();
  client::BatchWrite out{line.value("keyspace", keyspace), std::move(*key).value_or("")};
  if (out.key.empty()) return invalid("there is no key");
  auto value = take_value(line);
  if (!value) return value.error();
  if (std::optional<TypedValue>& given = *value) {
    out.value = std::move(given->value);
    out.type = given->type;
  }
  const auto expiry = take_expiry(line);
  if (!expiry) return expiry.error();
  out.expiry = *expiry;
  out.is_touch = line.value("touch", false);
  const bool deletes = line.value("delete", false);
  if (std::ranges::count(std::array{out.value.has_value(), deletes, out.is_touch}, true) != 1)
    return invalid(R"(give exactly one of a value, "delete":true and "touch":true)");
  if (deletes && out.expiry) return invalid("a delete takes no ttl or expires_at");
  if (out.is_touch && !out.expiry) return invalid("a touch needs ttl or expires_at");
  return out;
}

}  // namespace

Result<std::vector<client::BatchWrite>> read_batch_rows(ByteView text,
                                                        const std::string& keyspace) {
  constexpr std::size_t kMaxLineValues = 100;
  JsonItems items;
  items.add(text);
  items.end();
  std::vector<client::BatchWrite> writes;
  while (const auto item = items.next()) {
    if (writes.size() == kMaxBatchWrites) {
      return Error{ErrorCode::TooLarge, "a batch has at most " + std::to_string(kMaxBatchWrites) +
                                            " writes; an import takes more, but is not atomic"};
    }
    const auto json = parse_item(*item, kMaxLineValues);
    auto write = json ? batch_write_of(*json, keyspace) : json.error();
    if (!write) {
      return Error{is_doubt(write.error()) ? ErrorCode::InvalidArgument : write.error().code,
                   "write " + std::to_string(writes.size() + 1) + ": " + write.error().message};
    }
    writes.push_back(std::move(*write));
  }
  if (writes.empty()) return invalid("a batch needs at least one write");
  return writes;
}

}  // namespace parley::api
