#include "tools/cli/backup/manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>

#include "api/rows/json_rows.h"
#include "base/codec.h"
#include "base/glob.h"
#include "base/hash.h"
#include "base/text.h"

namespace parley::cli::backup {
namespace {

using api::Json;

constexpr int kFormat = 2;
constexpr const char* kFormatField = "parley_backup";
constexpr std::size_t kMaxManifestValues = 1'000'000;

std::string hex_number(std::uint64_t number) { return fmt::format("{:016x}", number); }

void expect(bool holds) {
  if (!holds) throw std::invalid_argument("a field is wrong");
}

std::string sealed(const Json& fields) {
  Json json = {{kFormatField, kFormat}};
  json.update(fields);
  const std::string checksum = hex_number(hash64(json.dump()));
  json["checksum"] = checksum;
  return json.dump(1) + "\n";
}

// `read` throws if a field is missing or wrong.
template <typename T, typename Read>
Result<T> read_sealed(std::string_view text, const Read& read) {
  auto json = api::parse_json(text, kMaxManifestValues);
  if (!json) return invalid("is damaged or cut short");
  if (!json->contains(kFormatField)) return invalid("was not written by parley backup");
  try {
    if (json->at(kFormatField).get<int>() > kFormat)
      return Error{ErrorCode::Unsupported,
                   "has a format that only a later version of parley reads"};
    const auto checksum = json->at("checksum").get<std::string>();
    json->erase("checksum");
    if (checksum != hex_number(hash64(json->dump())))
      return invalid("is damaged: its checksum is wrong");
    return read(*json);
  } catch (const std::exception&) {
    return invalid("is damaged: a field is missing or wrong");
  }
}

Json file_json(const Part& part) {
  Json json = {{"bytes", part.bytes},
               {"gzip_bytes", part.gzip_bytes},
               {"checksum", hex_number(part.checksum)}};
  if (part.slots.size() == 1) {
    json["keys"] = part.keys();
    return json;
  }
  ByteWriter slots;
  for (std::size_t i = 0; i < part.slots.size(); ++i) {
    const SavedSlot& slot = part.slots[i];
    if (slot == SavedSlot{}) continue;
    slots.number(static_cast<std::uint16_t>(i));
    slots.number(slot.sum);
    slots.number(slot.keys);
    slots.number(static_cast<std::uint8_t>(slot.has_sum));
  }
  json["slots"] = to_base64url(slots.bytes());
  return json;
}

std::vector<SavedSlot> one_slot(std::uint64_t keys) {
  return {SavedSlot{0, static_cast<std::uint32_t>(keys), false}};
}

Part read_file_json(const Json& json) {
  Part part;
  json.at("bytes").get_to(part.bytes);
  part.checksum = std::stoull(json.at("checksum").get<std::string>(), nullptr, 16);
  part.gzip_bytes = json.value("gzip_bytes", std::uint64_t{0});
  if (!json.contains("slots")) part.slots = one_slot(json.at("keys").get<std::uint32_t>());
  const auto decoded = from_base64url(json.value("slots", std::string()));
  ByteReader in(decoded ? ByteView(*decoded) : ByteView());
  while (in.ok() && in.left() > 0) {
    SavedSlot& slot = part.slots.at(in.number<std::uint16_t>());
    slot = {in.number<std::uint64_t>(), in.number<std::uint32_t>(), in.number<std::uint8_t>() != 0};
  }
  expect(decoded && in.ok() && (part.bytes == 0) == (part.keys() == 0));
  return part;
}

Json part_json(const Part& part) {
  Json json = file_json(part);
  if (part.fences) json["fences"] = part.fences->count == 0 ? Json() : file_json(part.fence_file());
  return json;
}

Part read_part(const Json& json) {
  Part part = read_file_json(json);
  if (!json.contains("fences")) {
    part.fences.reset();
  } else if (!json.at("fences").is_null()) {
    part.set_fence_file(read_file_json(json.at("fences")));
  }
  return part;
}

Json saved_keyspace_json(const SavedKeyspace& keyspace) {
  Json parts = Json::array();
  for (const Part& part : keyspace.parts) parts.push_back(part_json(part));
  const client::KeyspaceSettings& settings = keyspace.settings;
  return {{"name", keyspace.name},
          {"id", keyspace.id},
          {"replication_factor", settings.replication_factor},
          {"conflict_rule", settings.conflict_rule},
          {"read_level", settings.read_level},
          {"write_level", settings.write_level},
          {"ttl_ms", settings.ttl_ms.value_or(0)},
          {"feed_bytes", settings.feed_bytes.value_or(0)},
          {"parts", std::move(parts)}};
}

// A restore turns no feed off, since somebody may be following it.
std::optional<std::uint64_t> feed_setting(std::uint64_t bytes) {
  return bytes == 0 ? std::nullopt : std::optional(bytes);
}

SavedKeyspace read_saved_keyspace(const Json& json) {
  SavedKeyspace out;
  json.at("name").get_to(out.name);
  json.at("id").get_to(out.id);
  json.at("replication_factor").get_to(out.settings.replication_factor);
  json.at("conflict_rule").get_to(out.settings.conflict_rule);
  json.at("read_level").get_to(out.settings.read_level);
  json.at("write_level").get_to(out.settings.write_level);
  out.settings.ttl_ms = json.at("ttl_ms").get<std::int64_t>();
  out.settings.feed_bytes = feed_setting(json.value("feed_bytes", std::uint64_t{0}));
  expect(is_name(out.name) && json.at("parts").size() == kParts);  // the name goes into paths
  out.parts.reserve(kParts);
  for (const Json& part : json.at("parts")) out.parts.push_back(read_part(part));
  return out;
}

}  // namespace

std::uint64_t Part::keys() const {
  std::uint64_t total = 0;
  for (const SavedSlot& slot : slots) total += slot.keys;
  return total;
}

Part Part::fence_file() const {
  const SavedFences file = fences.value_or(SavedFences{});
  return {one_slot(file.count), file.bytes, file.checksum, file.gzip_bytes};
}

void Part::set_fence_file(const Part& file) {
  fences = SavedFences{file.keys(), file.bytes, file.checksum, file.gzip_bytes};
}

const SavedKeyspace* Manifest::find(const std::string& name) const {
  const auto found = std::ranges::find(keyspaces, name, &SavedKeyspace::name);
  return found == keyspaces.end() ? nullptr : &*found;
}

std::uint64_t SavedKeyspace::keys() const {
  std::uint64_t total = 0;
  for (const Part& part : parts) total += part.keys();
  return total;
}

std::uint64_t Manifest::keys() const {
  std::uint64_t total = 0;
  for (const SavedKeyspace& keyspace : keyspaces) total += keyspace.keys();
  return total;
}

std::uint64_t Manifest::bytes() const {
  std::uint64_t total = 0;
  for (const auto& [name, size] : files()) total += size;
  return total;
}

std::map<std::string, std::uint64_t> Manifest::files() const {
  std::map<std::string, std::uint64_t> out;
  for (const SavedKeyspace& keyspace : keyspaces) {
    for (std::size_t i = 0; i < keyspace.parts.size(); ++i) {
      const Part& part = keyspace.parts[i];
      if (part.bytes > 0) out[part_name(keyspace.name, i, part)] = part.file_bytes();
      if (part.fences && part.fences->count > 0)
        out[fences_name(keyspace.name, i, part)] = part.fences->gzip_bytes;
    }
  }
  return out;
}

Manifest without_sums(Manifest manifest) {
  for (SavedKeyspace& keyspace : manifest.keyspaces) {
    for (Part& part : keyspace.parts) part.slots = one_slot(part.keys());
  }
  return manifest;
}

client::KeyspaceSettings settings_of(const client::KeyspaceInfo& keyspace) {
  return {keyspace.later_factor != 0 ? keyspace.later_factor : keyspace.replication_factor,
          keyspace.conflict_rule,
          keyspace.read_level,
          keyspace.write_level,
          keyspace.ttl_ms,
          feed_setting(keyspace.feed_bytes)};
}

std::string part_name(const std::string& keyspace, std::size_t number, const Part& part) {
  return fmt::format("{}.{:02}.{}.jsonl{}", keyspace, number, hex_number(part.checksum),
                     part.gzip_bytes != 0 ? ".gz" : "");
}

std::string fences_name(const std::string& keyspace, std::size_t number, const Part& part) {
  return fmt::format("{}.{:02}.{}.fences.gz", keyspace, number,
                     hex_number(part.fence_file().checksum));
}

bool is_part_name(std::string_view name) {
  if (name.ends_with(".gz")) name.remove_suffix(3);
  std::string pattern = "?*.[0-9][0-9].";
  for (int digit = 0; digit < 16; ++digit) pattern += "[0-9a-f]";
  return Glob(pattern + ".jsonl").matches(name) || Glob(pattern + ".fences").matches(name);
}

std::string encode_manifest(const Manifest& manifest) {
  Json keyspaces = Json::array();
  for (const SavedKeyspace& one : manifest.keyspaces) keyspaces.push_back(saved_keyspace_json(one));
  Json losses = Json::array();
  for (const Loss& one : manifest.losses)
    losses.push_back(
        {{"keyspace", one.keyspace}, {"generation", one.generation}, {"keys", one.keys}});
  return sealed({{"cluster_id", manifest.cluster_id},
                 {"cluster_name", manifest.cluster_name},
                 {"only_keyspace", manifest.only_keyspace},
                 {"began_at", manifest.began_at},
                 {"redis_compat", manifest.redis_compat},
                 {"generation", manifest.generation},
                 {"losses", std::move(losses)},
                 {"unread", manifest.unread},
                 {"keyspaces", std::move(keyspaces)}});
}

Result<Manifest> decode_manifest(std::string_view text) {
  return read_sealed<Manifest>(text, [](const Json& json) {
    Manifest out;
    json.at("cluster_id").get_to(out.cluster_id);
    json.at("cluster_name").get_to(out.cluster_name);
    json.at("only_keyspace").get_to(out.only_keyspace);
    json.at("began_at").get_to(out.began_at);
    json.at("redis_compat").get_to(out.redis_compat);
    for (const Json& one : json.at("keyspaces")) {
      SavedKeyspace keyspace = read_saved_keyspace(one);
      expect(out.find(keyspace.name) == nullptr);
      out.keyspaces.push_back(std::move(keyspace));
    }
    if (json.at(kFormatField) == 1) return out;
    json.at("generation").get_to(out.generation);
    json.at("unread").get_to(out.unread);
    for (const Json& one : json.at("losses")) {
      Loss& loss = out.losses.emplace_back();
      one.at("keyspace").get_to(loss.keyspace);
      one.at("generation").get_to(loss.generation);
      one.at("keys").get_to(loss.keys);
    }
    return out;
  });
}

std::string encode_note(const Part& part, const std::string& origin) {
  return sealed({{"origin", origin}, {"part", part_json(part)}});
}

Result<Part> decode_note(std::string_view text, const std::string& origin) {
  return read_sealed<Part>(text, [&origin](const Json& json) {
    expect(json.at("origin").get<std::string>() == origin && json.at("part").contains("slots"));
    return read_part(json.at("part"));
  });
}

}  // namespace parley::cli::backup
