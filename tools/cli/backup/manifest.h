// What a generation of a backup consists of, and the JSON that says so. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/client.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/units.h"

namespace parley::cli::backup {

inline constexpr std::uint32_t kPartSlots = 1024;
inline constexpr std::uint32_t kParts = kSlotCount / kPartSlots;

// What is saved of a slot, or of an interval within one.
struct SavedSlot {
  std::uint64_t sum = 0;
  std::uint32_t keys = 0;
  bool has_sum = true;  // the rows are those of the records with that sum (reuse.h)
  std::uint32_t fences = 0;
  bool operator==(const SavedSlot&) const = default;
  SavedSlot& operator+=(const SavedSlot& other);
};

enum class FileKind : std::uint8_t { Rows, Fences, Patch, Sums };

struct SavedFile {
  FileKind kind = FileKind::Rows;
  std::uint64_t lines = 0;
  std::uint64_t bytes = 0;       // of the lines
  std::uint64_t checksum = 0;    // hash64 of each line, seeded with the result of the line before
  std::uint64_t gzip_bytes = 0;  // 0: the file has sums or is of format 1, and is not compressed
  std::uint64_t stamp = 0;       // as of its last check (file_stamp.h)
  bool operator==(const SavedFile&) const = default;
};
using SavedFiles = std::vector<SavedFile>;  // from old to new; none is empty

// Where the line with the intervals of a slot is (sum_files.h).
struct SumsLine {
  std::uint8_t file = 0;  // in Part::sums
  std::uint64_t offset = 0;
  std::uint32_t bytes = 0;
  std::uint64_t checksum = 0;
  bool operator==(const SumsLine&) const = default;
};

// A part has a line for each key, and apart from these one for each fence, in the order of token
// and key. Either kind is kept as a file and its patches (patches.h). Fences have their own
// files because they outlive their values. They are part of their records, so sums vouch for them.
struct Part {
  // Only the newest generation has the sums. In the others, one slot stands for all.
  std::vector<SavedSlot> slots = std::vector<SavedSlot>(kPartSlots);
  SavedFiles rows = {}, fences = {}, sums = {};
  bool has_fences = true;                          // false: an earlier version left them out
  std::map<std::uint32_t, SumsLine> divided = {};  // by slot within the part
  // The part has all rows of the generation `dropped_since` but at most `dropped`. Only notes store
  // these two.
  std::uint64_t dropped_since = 0, dropped = 0;
  bool operator==(const Part&) const = default;

  std::uint64_t keys() const;
  std::uint64_t fence_count() const;
  bool has_sums() const { return slots.size() == kPartSlots; }
  SavedFiles files() const;
  void forget_intervals();
};

struct SavedKeyspace {
  std::string name, id;
  client::KeyspaceSettings settings;
  std::vector<Part> parts = {};
  bool operator==(const SavedKeyspace&) const = default;

  std::uint64_t keys() const;
};

// The generation after `generation` lacked this keyspace, or a tenth of its `keys`.
struct Loss {
  std::string keyspace;
  std::uint64_t generation = 0, keys = 0;
  bool operator==(const Loss&) const = default;
};

struct Manifest {
  std::string cluster_id, cluster_name;
  std::string only_keyspace;  // empty: the backup is of all
  std::string began_at;       // RFC 3339, for people
  bool redis_compat = false;
  std::vector<SavedKeyspace> keyspaces = {};
  std::uint64_t generation = 1;
  std::vector<Loss> losses = {};  // up to this generation, oldest first
  // The keyspaces that could not be read, each with `began_at` of the older copy that this
  // generation has instead, or with nothing.
  std::map<std::string, std::string> unread = {};
  std::string level = {}, dc = {};  // how and where the keys were read; empty without centres
  std::uint32_t keep = 0;  // the last --keep of a run; 0: an earlier version has not noted it
  std::optional<std::vector<client::SavedUser>> users = {};  // nullopt: they were left out
  bool operator==(const Manifest&) const = default;

  const SavedKeyspace* find(const std::string& name) const;
  std::uint64_t keys() const;
  std::uint64_t bytes() const;  // of the files, without those of sums
  // The size of each by its name.
  std::map<std::string, std::uint64_t> files() const;
};

Manifest without_sums(Manifest manifest);

// A factor that is changing counts as changed. With centres, `replication_factor` is 0.
client::KeyspaceSettings settings_of(const client::KeyspaceInfo& keyspace);

// "carts.07.0123456789abcdef.jsonl.gz". Other contents get another name, so no backup overwrites
// what the one before it needs.
std::string part_name(const std::string& keyspace, std::size_t number, const SavedFile& file);
// Of any kind.
bool is_part_name(std::string_view name);

// The errors are InvalidArgument, or Unsupported for a later format. Their messages go on from the
// name of the file.
std::string encode_manifest(const Manifest& manifest);
Result<Manifest> decode_manifest(std::string_view text);
// A note keeps a part of an unfinished backup. It is valid only for the same `origin`.
std::string encode_note(const Part& part, const std::string& origin);
Result<Part> decode_note(std::string_view text, const std::string& origin);

}  // namespace parley::cli::backup
