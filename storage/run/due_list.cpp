#include "storage/run/due_list.h"

#include "storage/run/stream_writer.h"
#include "storage/run/varint.h"

namespace parley::storage {
namespace {

std::uint64_t write_due_chunk(StreamWriter& stream, std::span<const DueBlock> blocks) {
  Bytes out;
  std::uint64_t last = 0;
  for (const auto& [time, at] : blocks) {
    const auto next = static_cast<std::uint64_t>(time);
    put_varint(out, next - std::exchange(last, next));
    put_varint(out, at);
  }
  return stream.append_chunk(ChunkKind::Due, out);
}

}  // namespace

std::vector<DueBlock> read_due_chunk(StreamReader& reader, std::uint64_t at) {
  std::vector<DueBlock> blocks;
  std::uint64_t time = 0;
  for (VarintReader in(*reader.chunk(ChunkKind::Due, at)); in.has_more();) {
    time += in.varint();
    blocks.push_back({static_cast<std::int64_t>(time), in.varint()});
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
    if (list.empty()) continue;
    std::ranges::sort(list);
    std::vector<DueBlock> directory;
    for (std::size_t first = 0; first < list.size(); first += chunk_times) {
      const auto piece = std::span(list).subspan(first, std::min(chunk_times, list.size() - first));
      directory.push_back({piece.back().time, write_due_chunk(stream, piece)});
    }
    chunks.push_back(
        {group_, kind, list.front().time, list.back().time, write_due_chunk(stream, directory)});
    list.clear();
  }
  ++group_;
}

}  // namespace parley::storage
