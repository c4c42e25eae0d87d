#include "tools/daemon/machine/board.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::daemon {
namespace {

// Each entry is written twice, with a checksum. So one copy is whole wherever its writer stops.
constexpr std::size_t kCopies = 2, kTopics = 2, kMaxReads = 8;
constexpr std::size_t kHeaderBytes = sizeof(std::uint64_t) + sizeof(std::uint32_t);

off_t offset_of(NodeNumber writer, Board::Topic topic, std::size_t copy) {
  const std::size_t entry = writer * kTopics + static_cast<std::size_t>(topic);
  return static_cast<off_t>((entry * kCopies + copy) * (kHeaderBytes + Board::kMaxBytes));
}

Bytes read_at(int descriptor, off_t offset, std::size_t size) {
  Bytes bytes(size, '\0');
  return pread(descriptor, bytes.data(), size, offset) < 0 ? Bytes() : bytes;
}

}  // namespace

// The file is sparse, so only what is written takes memory.
Result<Board> Board::create() {
  const int descriptor = memfd_create("parleyd-board", 0);
  if (descriptor >= 0 && ftruncate(descriptor, offset_of(kMaxNodes + 1, Topic::Report, 0)) == 0)
    return Board(descriptor);
  return Error{ErrorCode::Internal, std::string("the nodes of this machine cannot share memory: ") +
                                        std::strerror(errno)};
}

void Board::write(NodeNumber writer, Topic topic, ByteView contents) const {
  if (contents.size() > kMaxBytes) contents = {};
  ByteWriter entry;
  entry.number(hash64(contents));
  entry.sized(contents);
  for (std::size_t copy = 0; copy < kCopies; ++copy) {
    const ByteView bytes = entry.bytes();
    if (pwrite(descriptor_, bytes.data(), bytes.size(), offset_of(writer, topic, copy)) < 0) return;
  }
}

Bytes Board::read(NodeNumber writer, Topic topic) const {
  for (std::size_t attempt = 0; attempt < kMaxReads; ++attempt) {
    const off_t offset = offset_of(writer, topic, attempt % kCopies);
    const Bytes header = read_at(descriptor_, offset, kHeaderBytes);
    ByteReader in(header);
    const auto checksum = in.number<std::uint64_t>();
    const auto size = in.number<std::uint32_t>();
    if (checksum == 0) break;  // it was never written
    if (size > kMaxBytes) continue;
    Bytes contents = read_at(descriptor_, offset + off_t{kHeaderBytes}, size);
    if (hash64(contents) == checksum) return contents;
  }
  return {};
}

Instant Board::now() { return Instant{} + std::chrono::steady_clock::now().time_since_epoch(); }

}  // namespace parley::daemon
