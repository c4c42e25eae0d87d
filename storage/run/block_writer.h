// BlockWriter: holds about a row of entries, and packs them into blocks (block.h).
//
// A block takes as many entries as fit into the rest of its row, so that a get reads one page.
// Values are compressed only if more of them fit then. A small gap behind them is padded. In a
// larger one the next value begins, and *spills* into the next row, so only its own gets read two
// pages. Where it cannot join the block, it makes one of its own.
#pragma once

#include "storage/run/block.h"
#include "storage/run/stream_writer.h"

namespace parley::storage {

class BlockWriter {
 public:
  struct Held {
    KeyspaceNumber keyspace;
    Token token;
    unsigned flags;
    std::size_t key_at, key_bytes, fields_end, values_end;
    IntervalSum change;
    DueTimes due;
  };
  struct Written {
    BlockPlace place;
    std::span<const Held> entries;
  };

  BlockWriter(StreamWriter& stream, const SqliteSettings& settings);

  void add(const RunEntry& entry, ByteView value, const DueTimes& due, const IntervalSum& change);
  bool is_empty() const { return held_.empty(); }
  bool has_full_block() const;
  KeyView key_of(const Held& held) const {
    return {held.keyspace, held.token, ByteView(fields_).substr(held.key_at, held.key_bytes)};
  }
  // Writes the first entries, which stay until drop().
  Written write(bool is_end_of_run);
  void drop(std::size_t count);

 private:
  struct Packing {
    std::size_t count;
    ByteView stored;
    bool spills = false;
  };
  void add_large(const KeyView& key, ByteView value);
  unsigned flags_of(std::size_t index) const;
  ByteView values_of(std::size_t count) const;
  std::size_t bytes_before_key(std::size_t index) const;
  std::size_t fitting(double ratio) const;
  std::size_t bytes_of_keys(std::size_t count) const;
  std::size_t max_padding() const;
  Packing pack_plain(std::size_t count) const;
  Packing pack();

  StreamWriter& stream_;
  const Summarize summarize_;
  const std::size_t max_entries_;
  std::vector<Held> held_;
  Bytes fields_, values_;        // of the held entries; their fields from the key on
  std::size_t large_bytes_ = 0;  // written since the last block
  std::uint64_t wide_padding_from_ = 0;
  std::uint32_t number_ = 0;
  double ratio_ = 1;      // of stored to plain bytes, lately
  int plain_blocks_ = 0;  // so many more are written without a try to compress
  Bytes chunk_, buffer_;
};

}  // namespace parley::storage
