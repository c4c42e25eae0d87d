#include "tools/cli/stream/position_file.h"

#include <filesystem>

#include "api/json/row_json.h"
#include "api/rows/json_rows.h"
#include "base/text.h"
#include "tools/cli/transfer/text_file.h"
#include "tools/cli/transfer/whole_file.h"

namespace parley::cli {

Result<WatchProgress> load_position(const PositionFile& place) {
  const std::string& name = place.name;
  std::error_code error;
  const auto type = std::filesystem::status(name, error).type();
  if (type == std::filesystem::file_type::not_found) return WatchProgress{};
  if (error) return invalid("cannot read " + name + ": " + error.message());
  if (type != std::filesystem::file_type::regular) return invalid(name + " is no ordinary file");
  const auto file = TextFile::open(name);
  if (!file) return file.error();
  const auto text = (*file)->read(1_MiB);
  if (text && text->empty()) return WatchProgress{};
  const auto json = text ? api::parse_json(*text, 16) : text.error();
  const auto field = [&json](const char* field_name) {
    const auto bytes = json ? api::take_bytes(*json, field_name) : json.error();
    return bytes ? bytes->value_or("") : "";
  };
  if (field("position").empty() || field("keyspace").empty()) {
    return invalid(name + " is damaged, or was not written by parley watch: name another file");
  }
  if (field("keyspace") != place.keyspace || field("prefix") != place.prefix) {
    return invalid(name + " is for the prefix '" + key_text(field("prefix")) +
                   "' in the keyspace " + key_text(field("keyspace")) + ": name another file");
  }
  return WatchProgress{field("position"), HandledPuts::decode(field("handled"))};
}

Status save_position(const PositionFile& place, const WatchProgress& progress) {
  api::Json json = {{"keyspace", place.keyspace}};
  api::put_bytes(json, "prefix", place.prefix);
  json["position"] = progress.position;
  json["handled_base64"] = to_base64(progress.puts.encode());
  WholeFile file(place.name);
  Status status = file.open();
  if (status) status = file.write(api::json_text(json) + "\n");
  return status ? file.keep() : status;
}

}  // namespace parley::cli
