// StreamWriter: appends to the stream of a new run (run_stream.h). Unless it has finished, its end
// deletes the file.
#pragma once

#include "storage/sqlite/sqlite_row_writer.h"

namespace parley::storage {

class StreamWriter {
 public:
  StreamWriter(RunFiles& files, const RunName& name) : files_(files), name_(name) {}
  ~StreamWriter();

  std::uint64_t position() const { return position_; }
  void append(ByteView bytes);
  void pad(std::size_t bytes);  // at most a row
  // Gives its position.
  std::uint64_t append_chunk(ChunkKind kind, ByteView contents);
  // Appends the head, and syncs the file and its folder. A key file leaves the folder to its run.
  std::pair<std::unique_ptr<RunStream>, RunInfo> finish(RunHead& head, const SlotChanges& slots);

 private:
  RowWriter& rows();

  RunFiles& files_;
  const RunName name_;
  std::unique_ptr<RunFile> file_;
  std::optional<RowWriter> rows_;
  bool is_partial_ = false;
  Bytes row_;
  std::uint64_t position_ = 0, checksums_ = 0;
};

}  // namespace parley::storage
