#include "tools/cli/backup/restore_mark.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::cli::backup {
namespace {

std::string mark_name(std::uint64_t hash) { return fmt::format("restore-{:016x}", hash); }

std::optional<RestoreMark> decode_mark(const std::filesystem::path& path, ByteView bytes) {
  ByteReader in(bytes);
  RestoreMark mark{path, Bytes(in.sized()), in.number<std::uint32_t>()};
  mark.is_format_1 = in.left() == sizeof(std::uint64_t);
  if (!mark.is_format_1) {
    mark.generation = in.number<std::uint64_t>();
    for (auto* text :
         {&mark.cluster_id, &mark.source, &mark.target, &mark.keyspace_id, &mark.prefix})
      *text = in.sized();
    for (bool* flag : {&mark.missing, &mark.replace}) *flag = in.number<std::uint8_t>() != 0;
  }
  const std::uint64_t checksum = hash64(bytes.substr(0, bytes.size() - in.left()));
  if (in.number<std::uint64_t>() != checksum || !in.ok()) return std::nullopt;
  return mark;
}

}  // namespace

Status RestoreMark::save() const {
  ByteWriter out;
  out.sized(restore_id);
  out.number(parts_done);
  out.number(generation);
  for (const auto* text : {&cluster_id, &source, &target, &keyspace_id, &prefix}) out.sized(*text);
  for (const bool flag : {missing, replace}) out.number(static_cast<std::uint8_t>(flag));
  out.number(hash64(out.bytes()));
  return write_whole(path, out.bytes());
}

void RestoreMark::remove() const {
  std::error_code ignored;
  std::filesystem::remove(path, ignored);
}

Result<std::vector<RestoreMark>> read_marks(const Directory& directory) {
  const auto names = names_in(directory.path());
  if (!names) return names.error();
  std::vector<RestoreMark> out;
  for (const std::string& name : *names) {
    if (!name.starts_with("restore-") || name.size() != mark_name(0).size()) continue;
    const auto bytes = read_whole(directory.path() / name);
    auto mark = bytes ? decode_mark(directory.path() / name, *bytes) : std::nullopt;
    if (mark && directory.generations().contains(mark->generation)) out.push_back(std::move(*mark));
  }
  return out;
}

OwnMarks::OwnMarks(const Directory& directory, const RestoreArgs& args, std::string cluster_id,
                   const client::KeyspaceList& present, std::vector<RestoreMark> all)
    : directory_(directory),
      args_(args),
      cluster_id_(std::move(cluster_id)),
      marks_(std::move(all)) {
  for (const client::KeyspaceInfo& one : present.keyspaces) keyspace_ids_[one.name] = one.id;
  for (RestoreMark& mark : marks_) {
    if (mark.is_format_1) complete_format_1(mark);
  }
  std::erase_if(marks_, [this](const RestoreMark& mark) {
    return mark.cluster_id != cluster_id_ || mark.prefix != args_.prefix ||
           mark.target != args_.target_of(mark.source) ||
           (!args_.keyspace.empty() && mark.source != args_.keyspace);
  });
}

RestoreMark OwnMarks::new_mark(const std::string& source, std::uint64_t generation) const {
  const std::string target = args_.target_of(source);
  const std::string terms = fmt::format("{} {} {} {}", cluster_id_, source, target, args_.prefix);
  const auto id = keyspace_ids_.find(target);
  return {.path = directory_.path() / mark_name(hash64(terms)),
          .generation = generation,
          .cluster_id = cluster_id_,
          .source = source,
          .target = target,
          .keyspace_id = id == keyspace_ids_.end() ? "" : id->second,
          .prefix = args_.prefix,
          .missing = args_.missing,
          .replace = args_.replace};
}

void OwnMarks::complete_format_1(RestoreMark& mark) const {
  for (const SavedKeyspace& saved : directory_.generations().at(1).keyspaces) {
    RestoreMark whole = new_mark(saved.name, 1);
    const std::string terms = fmt::format("{} {} {} {} {}", cluster_id_, whole.keyspace_id,
                                          args_.missing, args_.replace, args_.prefix);
    std::uint64_t hash = 0;
    for (const Part& part : saved.parts)
      hash = hash64(terms, hash + (part.rows.empty() ? 0 : part.rows.front().checksum));
    if (mark.path.filename() != mark_name(hash)) continue;
    whole.path = mark.path;
    whole.restore_id = mark.restore_id;
    whole.parts_done = mark.parts_done;
    whole.is_format_1 = true;
    mark = std::move(whole);
    return;
  }
}

// A truncation gives the keyspace another id, so the restore then begins anew.
bool OwnMarks::is_current(const RestoreMark& mark) const {
  return mark.keyspace_id.empty() || mark.keyspace_id == new_mark(mark.source, 0).keyspace_id;
}

Result<std::uint64_t> OwnMarks::generation() const {
  const std::uint64_t newest = directory_.next_generation() - 1;
  const auto older = std::ranges::find_if(marks_, [&](const RestoreMark& mark) {
    return mark.generation != newest && is_current(mark);
  });
  if (older == marks_.end()) return newest;
  // A restore that was given up long ago must not choose old data for one that does more.
  const Manifest& manifest = directory_.generations().at(older->generation);
  const auto is_part_of_it = [&](const SavedKeyspace& saved) {
    if (!args_.keyspace.empty() && saved.name != args_.keyspace) return true;
    const RestoreMark* mark = find(saved.name);
    if (mark == nullptr) return older->is_format_1;  // these were made one after the other
    return mark->generation == older->generation && (mark->replace || !args_.replace);
  };
  if (std::ranges::all_of(manifest.keyspaces, is_part_of_it)) return older->generation;
  return invalid(fmt::format(
      "a restore of {} with other options is unfinished: say --generation {}, or {} for the newest",
      generation_text(manifest), older->generation, newest));
}

const RestoreMark* OwnMarks::find(const std::string& source) const {
  const auto found = std::ranges::find(marks_, source, &RestoreMark::source);
  return found == marks_.end() ? nullptr : &*found;
}

RestoreMark OwnMarks::mark_for(const std::string& source, std::uint64_t generation) const {
  RestoreMark fresh = new_mark(source, generation);
  const RestoreMark* found = find(source);
  if (found == nullptr) return fresh;
  fresh.path = found->path;
  const bool goes_on = is_current(*found) && found->generation == generation &&
                       found->missing == args_.missing && found->replace == args_.replace;
  return goes_on ? *found : fresh;
}

}  // namespace parley::cli::backup
