// The file of a run, read as docs/internals/formats.md describes it. It shares no decoding with the
// store that is judged.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/store.h"

namespace parley::sim {

using SlotSums = std::map<std::pair<storage::KeyspaceNumber, Slot>, std::uint64_t>;

std::uint64_t checksum_of(ByteView key, ByteView value);
// Damaged if the value does not fit the digest, which it keeps even then.
storage::Found checked_copy(ByteView key, std::uint64_t digest, ByteView value);
inline bool is_hint(const storage::RecordKey& key) { return key.keyspace >> 31 != 0; }

class DecodedRun {
 public:
  struct Entry {
    storage::RecordKey key;
    std::size_t key_end = 0;  // in the stream
    bool is_damage_mark = false;
    std::uint64_t digest = 0, replaced = 0;
    // Its value is a part of some plain bytes, which the stream may have in compressed form.
    std::size_t stored_at = 0, stored_bytes = 0, plain_bytes = 0, value_at = 0, value_bytes = 0;
  };

  // `name`: such as "runs/07-12.db". nullopt: it is no run, or not all of its keys can be read.
  static std::optional<DecodedRun> of(const std::string& name, ByteView file);

  storage::Found copy_of(const Entry& entry) const;
  // Where the file has the byte at this position of the stream.
  std::size_t offset_of(std::size_t position) const;

  std::uint64_t id = 0, checksum = 0, key_file_bytes = 0;
  std::vector<Entry> entries;
  SlotSums sums;  // their changes, as the head has them

 private:
  ByteView part(std::size_t at, std::size_t bytes) const;
  ByteView chunk(char kind, std::size_t at);
  void read_head(ByteView head);
  void read_segment(std::size_t index_at);
  void read_block(std::size_t at);

  std::uint64_t range_ = 0;
  Bytes stream_;
  std::vector<std::size_t> rows_;  // where each begins in the file
  bool is_sound_ = true;
};

// What to search for the bytes of a value: of a run its plain values, and of other files all.
Bytes searchable(const std::string& name, const Bytes& file);

}  // namespace parley::sim
