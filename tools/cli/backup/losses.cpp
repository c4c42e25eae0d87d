#include "tools/cli/backup/losses.h"

#include <algorithm>

#include "base/hash.h"
#include "tools/cli/backup/patches.h"

namespace parley::cli::backup {
namespace {

// A row begins with the name of its key's field and the key, so that ends at the fourth quote.
ByteView key_field_of(ByteView line) {
  std::size_t end = 0;
  for (int quotes = 0; end < line.size() && quotes < 4; ++end) {
    if (line[end] == '"') ++quotes;
    if (line[end] == '\\') ++end;
  }
  return line.substr(0, end);
}

// Sorted. Of a damaged file, those before the damage.
std::vector<std::uint64_t> key_hashes(const Directory& directory, const SavedKeyspace& keyspace,
                                      std::size_t number) {
  PatchReader in(directory.paths(keyspace.name, number), keyspace.parts[number].rows);
  std::vector<std::uint64_t> out;
  for (ByteView line = in.next().row; !line.empty(); line = in.next().row)
    out.push_back(hash64(key_field_of(line)));
  std::ranges::sort(out);
  return out;
}

std::uint64_t keys_in_changed_slots(const Part& before, const Part& now) {
  if (std::ranges::equal(before.rows, now.rows, {}, &SavedFile::checksum, &SavedFile::checksum))
    return 0;
  if (!before.has_sums() || !now.has_sums()) return before.keys();
  std::uint64_t keys = 0;
  for (std::size_t i = 0; i < kPartSlots; ++i) {
    if (!before.slots[i].has_sum || before.slots[i] != now.slots[i]) keys += before.slots[i].keys;
  }
  return keys;
}

// Files are read only while the counts leave the answer open.
bool lacks_many_keys(const Directory& directory, const SavedKeyspace& before,
                     const SavedKeyspace& now) {
  const std::uint64_t keys = before.keys();
  if (is_large_loss(keys - std::min(keys, now.keys()), keys)) return true;
  const auto max_lost = [&](std::size_t i) {
    const Part& part = now.parts[i];
    const bool is_counted = part.dropped_since == directory.finished().generation;
    return std::min(keys_in_changed_slots(before.parts[i], part), is_counted ? part.dropped : keys);
  };
  std::uint64_t lost = 0, open = 0;
  for (std::size_t i = 0; i < kParts; ++i) open += max_lost(i);
  for (std::size_t i = 0; !is_large_loss(lost, keys); ++i) {
    if (!is_large_loss(lost + open, keys)) return false;
    const std::uint64_t changed = max_lost(i);
    if (changed == 0) continue;
    open -= changed;
    const auto present = key_hashes(directory, now, i);
    for (const std::uint64_t key : key_hashes(directory, before, i)) {
      if (!std::ranges::binary_search(present, key)) ++lost;
    }
  }
  return true;
}

}  // namespace

std::vector<Loss> find_losses(const Directory& directory, const Manifest& next) {
  std::vector<Loss> out;
  for (const SavedKeyspace& before : directory.finished().keyspaces) {
    const SavedKeyspace* now = next.find(before.name);
    if (now == nullptr || lacks_many_keys(directory, before, *now))
      out.push_back({before.name, directory.finished().generation, before.keys()});
  }
  return out;
}

}  // namespace parley::cli::backup
