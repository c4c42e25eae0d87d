#include "storage/run/due_list.h"

#include "storage/run/stream_writer.h"
#include "storage/run/varint.h"

namespace parley::storage {

std::vector<DueBlock> read_due_chunk(StreamReader& reader, const DueChunk& chunk) {
  std::vector<DueBlock> blocks;
  std::int64_t time = 0;
  for (VarintReader in(*reader.chunk(ChunkKind::Due, chunk.at)); in.has_more();) {
    time += in.time();
    blocks.push_back({time, in.varint()});
  }
  return blocks;
}

void DueListWriter::add(const DueTimes& times, std::uint64_t block_at) {
  for (std::size_t kind = 0; kind < lists_.size(); ++kind) {
    const DueBlock due{times.*kDueKinds[kind], block_at};
    std::vector<DueBlock>& list = lists_[kind];
    if (due.time != DueTimes::kNever && (list.empty() || list.back() != due)) list.push_back(due);
  }
}

void DueListWriter::write(StreamWriter& stream, std::size_t chunk_times,
                          std::vector<DueChunk>& chunks) {
  for (std::uint32_t kind = 0; kind < lists_.size(); ++kind) {
    std::vector<DueBlock>& list = lists_[kind];
    std::ranges::sort(list);
    for (std::size_t first = 0; first < list.size(); first += chunk_times) {
      Bytes out;
      std::int64_t last = 0;
      for (std::size_t i = first; i < std::min(list.size(), first + chunk_times); ++i) {
        put_varint(out,
                   static_cast<std::uint64_t>(list[i].time - std::exchange(last, list[i].time)));
        put_varint(out, list[i].at);
      }
      chunks.push_back(
          {group_, kind, list[first].time, last, stream.append_chunk(ChunkKind::Due, out)});
    }
    list.clear();
  }
  ++group_;
}

}  // namespace parley::storage
