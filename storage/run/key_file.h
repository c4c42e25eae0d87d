// A run that hides older records has a *key file* beside it, with a hash of each such key. If the
// run is lost, that tells the salvage which older records must not show. No get and no start reads
// it. It is a stream like a run's, whose head has the run's label and a segment for each chunk of
// hashes (docs/internals/formats.md#key-files). Calls throw as run_files.h says.
#pragma once

#include "storage/run/run.h"
#include "storage/run/stream_writer.h"

namespace parley::storage {

class KeyFileWriter {
 public:
  KeyFileWriter(RunFiles& files, const RunName& run) : stream_(files, run.key_file()) {}

  void add(const KeyView& key);  // keys must rise
  std::uint64_t position() const { return stream_.position(); }
  // Syncs the file and notes it in the run's head. Without a key there is no file.
  void finish(RunHead& of_run);

 private:
  void write_chunk();

  StreamWriter stream_;
  RunHead head_;
  Bytes hashes_;
};

class KeyFile {
 public:
  // `checksum`: as the manifest or the run has it, if either is left.
  KeyFile(RunFiles& files, const RunName& run, std::optional<std::uint64_t> checksum);

  const RunLabel& label() const { return file_->head().label; }
  // nullopt: that part of the file is damaged. It holds one chunk, so keys should come in order.
  std::optional<bool> contains(const KeyView& key);

  // The scrub's check of a run's key file, spread over the run's parts. Damage is not thrown.
  static bool is_sound(const Run& run, std::size_t part, std::size_t parts);

 private:
  const RunPtr file_;
  std::size_t chunk_ = SIZE_MAX;
  std::vector<std::uint64_t> hashes_;  // of that chunk, sorted; empty: it is damaged
};

}  // namespace parley::storage
