#include "api/rows/batch_rows.h"

#include <algorithm>
#include <utility>

#include "api/json/row_json.h"
#include "api/json/value_json.h"
#include "api/rows/json_rows.h"
#include "api/rows/text_decoder.h"
#include "base/batch.h"
#include "base/text.h"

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

Result<std::vector<client::BatchWrite>> read_batch_rows(ByteView file,
                                                        const std::string& keyspace) {
  constexpr std::size_t kMaxLineValues = 100;
  const auto text = decode_text(file, kMaxImportBytes);
  if (!text) return text.error();
  std::string_view rest = trimmed(*text);
  if (const Status lines = check_json_lines(rest.substr(0, kStartBytes)); !lines)
    return lines.error();
  if (rest.empty()) return invalid("a batch needs at least one write");
  std::vector<client::BatchWrite> writes;
  while (!rest.empty()) {
    if (writes.size() == kMaxBatchWrites) {
      return Error{ErrorCode::TooLarge, "a batch has at most " + std::to_string(kMaxBatchWrites) +
                                            " writes; an import takes more, but is not atomic"};
    }
    const std::string_view line = rest.substr(0, rest.find('\n'));
    rest = trimmed(rest.substr(line.size()));
    const auto json = parse_json(trimmed(line), kMaxLineValues);
    auto write = json ? batch_write_of(*json, keyspace) : json.error();
    if (!write) {
      return Error{write.error().code,
                   "write " + std::to_string(writes.size() + 1) + ": " + write.error().message};
    }
    writes.push_back(std::move(*write));
  }
  return writes;
}

}  // namespace parley::api
