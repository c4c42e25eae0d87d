#include "replication/replica/answer_window.h"

#include <utility>

#include "runtime/throttle.h"

namespace parley::replication {

bool AnswerWindow::has_room_for_large(const NodeId& peer, std::size_t bytes) const {
  const std::size_t unsent = rpc_.unsent_answer_bytes(peer);
  if (bytes <= runtime::Throttle::kSmallBytes) return unsent < 2 * kWindowBytes;
  return unsent < kWindowBytes && !peers_.contains(peer);
}

void AnswerWindow::wait(const NodeId& peer, std::size_t bytes, Instant deadline,
                        std::function<void(bool)> then) {
  peers_[peer].queue.push_back({bytes, deadline, std::move(then)});
  poll_later();
}

// A connection does not say when it has drained.
void AnswerWindow::poll_later() {
  if (!peers_.empty() && !timer_.pending()) timer_.after(1ms, [this] { poll(); });
}

void AnswerWindow::poll() {
  for (auto& [node, peer] : peers_) {
    // Answers to a peer that is gone vanish, and would all be made in this turn.
    std::size_t used = rpc_.unsent_answer_bytes(node) + peer.loading;
    while (!peer.queue.empty()) {
      const bool is_in_time = loop_.now() < peer.queue.front().deadline;
      if (is_in_time && used >= kWindowBytes) break;
      const Waiting next = std::move(peer.queue.front());
      peer.queue.pop_front();
      if (is_in_time) {
        peer.loading += next.bytes;
        used += next.bytes;
      }
      next.then(is_in_time);
    }
  }
  std::erase_if(
      peers_, [](const auto& one) { return one.second.queue.empty() && one.second.loading == 0; });
  poll_later();
}

}  // namespace parley::replication
