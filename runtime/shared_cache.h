// SharedCache: the newest values that any of several processes has stored, in a file in memory.
//
// It has no lock, so a process may hang or die anywhere. A writer claims its place in a ring of
// bytes and in a ring of index entries, and a reader takes only what has the right checksum.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/units.h"
#include "runtime/descriptor.h"

namespace parley::runtime {

class SharedCache {
 public:
  static constexpr std::size_t kMaxEntries = 4096, kMaxBytes = 8_MiB, kMaxValueBytes = 1_MiB;

  // Child processes inherit the file.
  static Result<Descriptor> create_file();
  // Null if the file cannot be mapped. It has to stay open.
  static std::unique_ptr<SharedCache> open(int file);
  SharedCache(const SharedCache&) = delete;
  SharedCache& operator=(const SharedCache&) = delete;
  ~SharedCache();

  // A key always has the same value. One over kMaxValueBytes is not stored.
  void put(ByteView key, ByteView value);
  std::optional<Bytes> get(ByteView key) const;
  void clear();
  // It changes with each clear().
  std::uint64_t generation() const;

 private:
  struct Index;
  SharedCache(int file, Index& index) : file_(file), index_(index) {}

  const int file_;
  Index& index_;
};

}  // namespace parley::runtime
