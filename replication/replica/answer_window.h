// AnswerWindow: keeps a replica from answering a peer's reads faster than that peer takes the
// answers. A read of a large record waits, in order and without that record, while the window of
// its peer is full. So small answers are not far behind large ones either. A driver.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "runtime/rpc/rpc.h"

namespace parley::replication {

class AnswerWindow {
 public:
  AnswerWindow(runtime::Loop& loop, runtime::Rpc& rpc) : loop_(loop), rpc_(rpc), timer_(loop) {}

  bool is_idle() const { return peers_.empty(); }
  bool has_room(const NodeId& peer, std::size_t bytes) const {
    return bytes <= kUncountedBytes || has_room_for_large(peer, bytes);
  }
  // `then` comes in a later turn: with true when there is room, or with false after the deadline.
  // After true, the bytes count until answered() is called.
  void wait(const NodeId& peer, std::size_t bytes, Instant deadline,
            std::function<void(bool)> then);
  void answered(const NodeId& peer, std::size_t bytes) { peers_.at(peer).loading -= bytes; }

 private:
  static constexpr std::size_t kUncountedBytes = 1_KiB, kWindowBytes = 4_MiB;

  struct Waiting {
    std::size_t bytes;
    Instant deadline;
    std::function<void(bool)> then;
  };
  struct Peer {
    std::deque<Waiting> queue;
    std::size_t loading = 0;  // bytes
  };

  bool has_room_for_large(const NodeId& peer, std::size_t bytes) const;
  void poll_later();
  void poll();

  runtime::Loop& loop_;
  runtime::Rpc& rpc_;
  std::map<NodeId, Peer> peers_;
  runtime::Timer timer_;
};

}  // namespace parley::replication
