#include "tools/cli/backup/manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <stdexcept>

#include "api/rows/json_rows.h"
#include "base/codec.h"
#include "base/glob.h"
#include "base/hash.h"
#include "base/text.h"
#include "tools/cli/backup/restore_dcs.h"

namespace parley::cli::backup {
namespace {

using api::Json;

// Format 2 is read like this one. It says only that no row has a map.
constexpr int kFormat = 3;
constexpr const char* kFormatField = "parley_backup";
constexpr std::size_t kMaxManifestValues = 4'000'000;
// In the order of FileKind.
constexpr std::array kFileSuffixes{".jsonl", ".fences", ".patch", ".sums"};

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

Json file_json(const SavedFile& file) {
  Json json = {{"lines", file.lines},
               {"bytes", file.bytes},
               {"gzip_bytes", file.gzip_bytes},
               {"checksum", hex_number(file.checksum)}};
  if (file.stamp != 0) json["stamp"] = hex_number(file.stamp);
  return json;
}

// `lines` is for format 1, which does not count them.
SavedFile read_file_json(const Json& json, FileKind kind, std::uint64_t lines = 0) {
  return {kind,
          json.value("lines", lines),
          json.at("bytes").get<std::uint64_t>(),
          std::stoull(json.at("checksum").get<std::string>(), nullptr, 16),
          json.value("gzip_bytes", std::uint64_t{0}),
          std::stoull(json.value("stamp", std::string("0")), nullptr, 16)};
}

Json patched_json(const SavedFiles& files, std::uint64_t keys) {
  Json json = file_json(files.empty() ? SavedFile{} : files.front());
  json["keys"] = keys;
  for (std::size_t i = 1; i < files.size(); ++i) json["patches"].push_back(file_json(files[i]));
  return json;
}

SavedFiles read_patched(const Json& json, FileKind kind, std::uint64_t keys) {
  SavedFiles files{read_file_json(json, kind, keys)};
  expect((files.front().bytes == 0) == (keys == 0));
  if (keys == 0) return {};
  for (const Json& patch : json.value("patches", Json::array()))
    files.push_back(read_file_json(patch, FileKind::Patch));
  expect(files.size() > 1 || files.front().lines == keys);
  return files;
}

std::vector<SavedSlot> one_slot(std::uint64_t keys, std::uint64_t fences) {
  return {
      SavedSlot{0, static_cast<std::uint32_t>(keys), false, static_cast<std::uint32_t>(fences)}};
}

// Each of these three fields has entries for some slots, which begin with the slot's number.
void write_slots(const Part& part, Json& json) {
  ByteWriter slots, fences, divided;
  const auto add = [](ByteWriter& out, std::size_t slot, auto... numbers) {
    out.number(static_cast<std::uint16_t>(slot));
    (out.number(numbers), ...);
  };
  for (std::size_t i = 0; i < part.slots.size(); ++i) {
    const SavedSlot& slot = part.slots[i];
    if (slot != SavedSlot{})
      add(slots, i, slot.sum, slot.keys, static_cast<std::uint8_t>(slot.has_sum));
    if (slot.fences != 0) add(fences, i, slot.fences);
  }
  for (const auto& [slot, line] : part.divided)
    add(divided, slot, line.file, line.offset, line.bytes, line.checksum);
  json["slots"] = to_base64url(slots.bytes());
  if (!fences.bytes().empty()) json["fences"]["slots"] = to_base64url(fences.bytes());
  if (!divided.bytes().empty()) json["divided"] = to_base64url(divided.bytes());
  for (const SavedFile& file : part.sums) json["sums"].push_back(file_json(file));
}

template <typename Read>
void read_entries(const Json& json, const char* field, const Read& read) {
  if (!json.contains(field)) return;
  const auto decoded = from_base64url(json.at(field).get<std::string>());
  ByteReader in(decoded ? ByteView(*decoded) : ByteView());
  while (in.ok() && in.left() > 0) {
    const auto slot = in.number<std::uint16_t>();
    expect(slot < kPartSlots);
    read(slot, in);
  }
  expect(decoded && in.ok());
}

void read_slots(const Json& json, const Json& fences, Part& part) {
  read_entries(json, "slots", [&](std::uint16_t slot, ByteReader& in) {
    part.slots[slot] = {in.number<std::uint64_t>(), in.number<std::uint32_t>(),
                        in.number<std::uint8_t>() != 0};
  });
  read_entries(fences, "slots", [&](std::uint16_t slot, ByteReader& in) {
    part.slots[slot].fences = in.number<std::uint32_t>();
  });
  for (const Json& file : json.value("sums", Json::array()))
    part.sums.push_back(read_file_json(file, FileKind::Sums));
  read_entries(json, "divided", [&](std::uint16_t slot, ByteReader& in) {
    const SumsLine line{in.number<std::uint8_t>(), in.number<std::uint64_t>(),
                        in.number<std::uint32_t>(), in.number<std::uint64_t>()};
    expect(line.offset + line.bytes <= part.sums.at(line.file).bytes);
    part.divided[slot] = line;
  });
}

Json part_json(const Part& part) {
  Json json = patched_json(part.rows, part.keys());
  if (part.has_fences)
    json["fences"] = part.fences.empty() ? Json() : patched_json(part.fences, part.fence_count());
  if (part.slots.size() != 1) write_slots(part, json);
  return json;
}

Part read_part(const Json& json) {
  Part part;
  part.has_fences = json.contains("fences");
  const Json fences = part.has_fences ? json.at("fences") : Json();
  const std::uint64_t fence_count = fences.is_null() ? 0 : fences.at("keys").get<std::uint32_t>();
  read_slots(json, fences, part);
  const std::uint64_t keys =
      json.contains("slots") ? part.keys() : json.at("keys").get<std::uint32_t>();
  if (!json.contains("slots") || part.fence_count() != fence_count)
    part.slots = one_slot(keys, fence_count);
  part.rows = read_patched(json, FileKind::Rows, keys);
  if (fence_count > 0) part.fences = read_patched(fences, FileKind::Fences, fence_count);
  return part;
}

Json saved_keyspace_json(const SavedKeyspace& keyspace) {
  Json parts = Json::array();
  for (const Part& part : keyspace.parts) parts.push_back(part_json(part));
  const client::KeyspaceSettings& settings = keyspace.settings;
  Json json = {{"name", keyspace.name},
               {"id", keyspace.id},
               {"replication_factor", settings.replication_factor},
               {"conflict_rule", settings.conflict_rule},
               {"read_level", settings.read_level},
               {"write_level", settings.write_level},
               {"ttl_ms", settings.ttl_ms.value_or(0)},
               {"feed_bytes", settings.feed_bytes.value_or(0)},
               {"separator", settings.separator}};
  for (const auto& [dc, factor] : settings.factors) json["factors"][dc] = factor;
  if (!settings.homes.empty()) json["homes"] = settings.homes;
  json["parts"] = std::move(parts);
  return json;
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
  out.settings.separator = json.value("separator", std::string());
  if (json.contains("factors")) {
    for (const auto& [dc, factor] : json.at("factors").get<std::map<std::string, std::uint32_t>>())
      out.settings.factors.push_back({dc, factor});
    json.at("homes").get_to(out.settings.homes);
  }
  expect(out.settings.separator.size() <= 1);
  expect(is_name(out.name) && json.at("parts").size() == kParts);  // the name goes into paths
  out.parts.reserve(kParts);
  for (const Json& part : json.at("parts")) out.parts.push_back(read_part(part));
  return out;
}

Json saved_users_json(const std::vector<client::SavedUser>& users) {
  Json json = Json::array();
  for (const auto& [user, hash] : users) {
    json.push_back({{"name", user.name},
                    {"password_sha256", to_base64url(hash)},
                    {"read", user.read},
                    {"write", user.write},
                    {"observe", user.observe},
                    {"admin", user.admin}});
  }
  return json;
}

std::vector<client::SavedUser> read_saved_users(const Json& json) {
  std::vector<client::SavedUser> users;
  for (const Json& one : json) {
    auto& [user, hash] = users.emplace_back();
    one.at("name").get_to(user.name);
    hash = from_base64url(one.at("password_sha256").get<std::string>()).value_or("");
    one.at("read").get_to(user.read);
    one.at("write").get_to(user.write);
    one.at("observe").get_to(user.observe);
    one.at("admin").get_to(user.admin);
    expect(is_name(user.name) && !hash.empty());
  }
  return users;
}

}  // namespace

std::uint64_t Part::keys() const {
  std::uint64_t total = 0;
  for (const SavedSlot& slot : slots) total += slot.keys;
  return total;
}

std::uint64_t Part::fence_count() const {
  std::uint64_t total = 0;
  for (const SavedSlot& slot : slots) total += slot.fences;
  return total;
}

SavedFiles Part::files() const {
  SavedFiles all;
  for (const SavedFiles* some : {&rows, &fences, &sums})
    all.insert(all.end(), some->begin(), some->end());
  return all;
}

void Part::forget_intervals() {
  sums.clear();
  divided.clear();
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
  for (const auto& [name, size] : files()) total += name.ends_with(".sums") ? 0 : size;
  return total;
}

std::map<std::string, std::uint64_t> Manifest::files() const {
  std::map<std::string, std::uint64_t> out;
  for (const SavedKeyspace& keyspace : keyspaces) {
    for (std::size_t i = 0; i < keyspace.parts.size(); ++i) {
      for (const SavedFile& file : keyspace.parts[i].files())
        out[part_name(keyspace.name, i, file)] =
            file.gzip_bytes != 0 ? file.gzip_bytes : file.bytes;
    }
  }
  return out;
}

Manifest without_sums(Manifest manifest) {
  for (SavedKeyspace& keyspace : manifest.keyspaces) {
    for (Part& part : keyspace.parts) {
      part = {
          one_slot(part.keys(), part.fence_count()), part.rows, part.fences, {}, part.has_fences};
      for (SavedFile& file : part.rows) file.stamp = 0;
      for (SavedFile& file : part.fences) file.stamp = 0;
    }
  }
  return manifest;
}

client::KeyspaceSettings settings_of(const client::KeyspaceInfo& keyspace) {
  const bool changes = keyspace.later_factor != 0;
  const std::uint32_t factor = changes ? keyspace.later_factor : keyspace.replication_factor;
  return with_sorted_dcs({keyspace.factors.empty() ? factor : 0, keyspace.conflict_rule,
                          keyspace.read_level, keyspace.write_level, keyspace.ttl_ms,
                          feed_setting(keyspace.feed_bytes), keyspace.separator,
                          changes ? keyspace.later_factors : keyspace.factors,
                          changes ? keyspace.later_homes : keyspace.homes});
}

std::string part_name(const std::string& keyspace, std::size_t number, const SavedFile& file) {
  return fmt::format("{}.{:02}.{}{}{}", keyspace, number, hex_number(file.checksum),
                     kFileSuffixes[static_cast<std::size_t>(file.kind)],
                     file.gzip_bytes != 0 ? ".gz" : "");
}

bool is_part_name(std::string_view name) {
  if (name.ends_with(".gz")) name.remove_suffix(3);
  std::string pattern = "?*.[0-9][0-9].";
  for (int digit = 0; digit < 16; ++digit) pattern += "[0-9a-f]";
  return std::ranges::any_of(
      kFileSuffixes, [&](const char* suffix) { return Glob(pattern + suffix).matches(name); });
}

std::string encode_manifest(const Manifest& manifest) {
  Json keyspaces = Json::array();
  for (const SavedKeyspace& one : manifest.keyspaces) keyspaces.push_back(saved_keyspace_json(one));
  Json losses = Json::array();
  for (const Loss& one : manifest.losses)
    losses.push_back(
        {{"keyspace", one.keyspace}, {"generation", one.generation}, {"keys", one.keys}});
  Json json({{"cluster_id", manifest.cluster_id},
             {"cluster_name", manifest.cluster_name},
             {"only_keyspace", manifest.only_keyspace},
             {"began_at", manifest.began_at},
             {"redis_compat", manifest.redis_compat},
             {"generation", manifest.generation},
             {"losses", std::move(losses)},
             {"unread", manifest.unread},
             {"level", manifest.level},
             {"dc", manifest.dc},
             {"keep", manifest.keep},
             {"keyspaces", std::move(keyspaces)}});
  if (manifest.users) json["users"] = saved_users_json(*manifest.users);
  return sealed(json);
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
    out.level = json.value("level", std::string());
    out.keep = json.value("keep", std::uint32_t{0});
    out.dc = json.value("dc", std::string());
    if (json.contains("users")) out.users = read_saved_users(json.at("users"));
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
  return sealed({{"origin", origin},
                 {"part", part_json(part)},
                 {"dropped_since", part.dropped_since},
                 {"dropped", part.dropped}});
}

Result<Part> decode_note(std::string_view text, const std::string& origin) {
  return read_sealed<Part>(text, [&origin](const Json& json) {
    expect(json.at("origin").get<std::string>() == origin);
    Part part = read_part(json.at("part"));
    expect(part.has_sums());
    part.dropped_since = json.value("dropped_since", std::uint64_t{0});
    part.dropped = json.value("dropped", std::uint64_t{0});
    return part;
  });
}

}  // namespace parley::cli::backup
