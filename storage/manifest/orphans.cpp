#include "storage/manifest/orphans.h"

#include <algorithm>

#include "base/codec.h"
#include "storage/run/run_remains.h"
#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {
namespace {

// Most crashes under load leave a run without a head, and a start must not read gigabytes for it.
constexpr std::uint64_t kMaxHeadlessBytes = 16_MiB;

bool has_all_records(const RangeContents& contents, EntrySource& records) {
  std::vector<SourcePtr> sources;
  for (const RunPtr& run : contents.runs) sources.push_back(run_cursor(run));
  if (contents.base) sources.push_back(contents.base());
  std::vector<const RunEntry*> heads;
  const auto is_stored = [&](const RunEntry& entry) {
    for (std::size_t i = 0; i < sources.size(); ++i) {
      if (i == heads.size()) heads.push_back(sources[i]->next());
      const RunEntry*& head = heads[i];
      while (head != nullptr && head->key < entry.key) head = sources[i]->next();
      if (head != nullptr && head->key == entry.key && head->digest == entry.digest) return true;
    }
    return false;
  };
  while (const RunEntry* entry = records.next()) {
    if (entry->digest == 0 || std::ranges::binary_search(contents.journal, entry->digest)) continue;
    if (!is_stored(*entry)) return false;
  }
  return true;
}

bool continues_range(const RunLabel& label, const RangeContents& contents) {
  if (label.first_commit == 1 && contents.base) return true;
  return std::ranges::any_of(contents.runs, [&label](const RunPtr& under) {
    return under->head().label.last_commit + 1 == label.first_commit;
  });
}

// A crash leaves zeros or nothing in the place of the label. Other bytes there may be those of a
// renamed run, since checksums include the name.
bool has_unwritten_label(const RunFile& file) {
  Bytes bytes(std::min<std::uint64_t>(file.size(), kFirstExtent.page * kRunPageBytes), '\0');
  if (bytes.empty()) return true;
  file.read(0, bytes, Wait::Yes);
  if (bytes.front() != '\0' && !bytes.starts_with("SQLite")) return false;
  const std::size_t pages = bytes.size() / kRunPageBytes;
  return pages < 2 || !row_in_page(ByteView(bytes).substr((pages - 1) * kRunPageBytes));
}

bool is_orphan(RunFiles& files, const RunName& name, const ReplacedRuns& replaced,
               const RangeContents& contents) {
  RunPtr whole;
  reads_without_damage([&] { whole = Run::open(files, name); });
  if (const auto noted = replaced.by_id.find(name.id); noted != replaced.by_id.end()) {
    if (name.is_key_file) return !whole || whole->info().checksum == noted->second.key_file;
    return whole && whole->info().checksum == noted->second.run;
  }
  if (name.id < replaced.first_new_id) return false;
  if (name.is_key_file) return !whole || continues_range(whole->head().label, contents);
  bool is_copy = false;
  reads_without_damage([&] {
    const RunRemains remains(files, name, whole ? UINT64_MAX : kMaxHeadlessBytes);
    is_copy = (remains.label() || has_unwritten_label(*files.open(name))) &&
              has_all_records(contents, *remains.cursor());
  });
  return is_copy;
}

}  // namespace

void ReplacedRuns::save(const Connection& connection) const {
  ByteWriter out;
  out.number(first_new_id);
  for (const auto& [id, checksums] : by_id) {
    for (const std::uint64_t number : {id, checksums.run, checksums.key_file}) out.number(number);
  }
  put_named_row(connection, kName, out.bytes());
}

ReplacedRuns ReplacedRuns::decode(ByteView bytes) {
  ByteReader in(bytes);
  const auto number = [&in] { return in.number<std::uint64_t>(); };
  ReplacedRuns out{number()};
  while (in.ok() && in.left() > 0) out.by_id.insert({number(), {number(), number()}});
  return out;
}

std::vector<RunName> find_orphans(RunFiles& files, std::span<const RunName> names,
                                  const ReplacedRuns& replaced, RangeContents contents) {
  std::ranges::sort(contents.journal);
  std::vector<RunName> orphans;
  std::optional<RunName> keys_of_stray;
  for (const RunName& name : names) {
    if (name != keys_of_stray && is_orphan(files, name, replaced, contents)) {
      orphans.push_back(name);
    } else {
      keys_of_stray = name.key_file();
    }
  }
  return orphans;
}

}  // namespace parley::storage
