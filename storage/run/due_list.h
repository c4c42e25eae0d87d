// A run's index by time: for each kind of due time, lists of (time, block) in the order of the
// times. A list covers a group of blocks, which bounds the memory to sort it. It is cut into
// pieces, so a search reads only times near those it wants. The head names only the *directory* of
// each list, a chunk that has the last time and the position of each piece.
#pragma once

#include "storage/run/run_stream.h"

namespace parley::storage {

struct DueBlock {
  std::int64_t time = 0;
  std::uint64_t at = 0;
  auto operator<=>(const DueBlock&) const = default;
};

std::vector<DueBlock> read_due_chunk(StreamReader& reader, std::uint64_t at);

class StreamWriter;

class DueListWriter {
 public:
  void add(const DueTimes& times, std::uint64_t block_at);
  std::size_t size() const { return lists_[0].size() + lists_[1].size() + lists_[2].size(); }
  // Ends the group.
  void write(StreamWriter& stream, std::size_t chunk_times, std::vector<DueChunk>& chunks);

 private:
  std::array<std::vector<DueBlock>, kDueKinds.size()> lists_;
  std::uint32_t group_ = 0;
};

}  // namespace parley::storage
