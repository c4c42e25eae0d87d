#include "storage/run/stream_writer.h"

namespace parley::storage {

StreamWriter::~StreamWriter() {
  rows_.reset();
  file_.reset();
  if (is_partial_) files_.remove(name_);
}

RowWriter& StreamWriter::rows() {
  if (rows_) return *rows_;
  is_partial_ = true;
  file_ = files_.create(name_);
  return rows_.emplace(files_, name_, *file_);
}

void StreamWriter::append(ByteView bytes) {
  position_ += bytes.size();
  while (row_.size() + bytes.size() >= kRowBytes) {
    const ByteView part = bytes.substr(0, kRowBytes - row_.size());
    rows().add(row_.empty() ? part : ByteView(row_ += part));
    row_.clear();
    bytes.remove_prefix(part.size());
  }
  row_ += bytes;
}

void StreamWriter::pad(std::size_t bytes) {
  static constexpr std::array<char, kRowBytes> kZeros{};
  append({kZeros.data(), bytes});
}

std::uint64_t StreamWriter::append_chunk(ChunkKind kind, ByteView contents) {
  const std::uint64_t at = position_;
  const ChunkHeader header = ChunkHeader::of(name_, kind, at, contents);
  checksums_ += header.checksum;
  append(header.view());
  append(contents);
  return at;
}

// The head ends with the last row, and its header follows it, so that it is found from the end. It
// tells the pages of all rows before its first one.
std::pair<std::unique_ptr<RunStream>, RunInfo> StreamWriter::finish(RunHead& head,
                                                                    const SlotChanges& slots) {
  head.contents = checksums_;
  head.extents = rows().extents();
  Bytes contents = encode_head(head, slots);
  if (!row_.empty() && contents.size() + kChunkHeaderBytes > rest_of_row(position_)) {
    pad(rest_of_row(position_));
    head.extents = rows().extents();
    contents = encode_head(head, slots);
  }
  head.extents = {};
  pad(rest_of_row(position_ + contents.size() + kChunkHeaderBytes) % kRowBytes);
  const ChunkHeader header = ChunkHeader::of(name_, ChunkKind::Head, position_, contents);
  append(contents);
  append(header.view());

  const RunInfo info = head.info(name_, rows_->commit(), header.checksum);
  std::vector<RowExtent> extents = rows_->extents();
  rows_.reset();
  file_->sync();
  ++files_.syncs;
  if (!name_.is_key_file) {
    files_.sync_folder();
    ++files_.syncs;
  }
  // XFS allocates ahead of a file that grows, and gives that back only when its writer closes it.
  file_.reset();
  files_.claim(name_, info.checksum);
  is_partial_ = false;
  return {std::make_unique<RunStream>(files_, name_, std::move(extents), position_ / kRowBytes,
                                      nullptr),
          info};
}

}  // namespace parley::storage
