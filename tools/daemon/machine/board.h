// Board: a file in memory through which the processes of a machine share reports and metrics. Each
// entry has one writer. Nobody waits for anybody, so a process that hangs holds up no other.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "tools/daemon/machine/node_report.h"

namespace parley::daemon {

class Board {
 public:
  enum class Topic : std::uint8_t { Report, Metrics };
  static constexpr NodeNumber kSupervisor = 0;
  static constexpr std::size_t kMaxBytes = 4_MiB;

  // The descriptor stays open for the life of the process, and children inherit it.
  static Result<Board> create();
  explicit Board(int descriptor) : descriptor_(descriptor) {}
  int descriptor() const { return descriptor_; }

  // Contents over kMaxBytes leave the entry empty.
  void write(NodeNumber writer, Topic topic, ByteView contents) const;
  Bytes read(NodeNumber writer, Topic topic) const;

  // The time of reports, which is the same in all processes.
  static Instant now();

 private:
  int descriptor_;
};

}  // namespace parley::daemon
