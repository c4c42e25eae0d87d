#include "api/pubsub/forwarder.h"

#include <algorithm>

#include "api/pubsub/peer_calls.h"
#include "base/codec.h"

namespace parley::api::pubsub {
namespace {

constexpr std::size_t kParcelBytes = 1_MiB;  // its last message may end beyond this

bool takes_messages(const membership::Member* member) {
  return member != nullptr && member->is_up();
}

}  // namespace

Forwarder::Forwarder(runtime::Loop& loop, runtime::Rpc& rpc,
                     std::function<membership::ViewPtr()> view, MetricRegistry& metrics,
                     std::size_t max_queue_bytes)
    : loop_(loop),
      max_queue_bytes_(max_queue_bytes),
      rpc_(rpc),
      view_(std::move(view)),
      failed_(metrics, "pubsub_forwards_failed_total",
              "Messages that a peer may have missed although it was thought to be up.") {}

Forwarder::Entry Forwarder::Peer::pop() {
  Entry entry = std::move(queue.front());
  queue.pop_front();
  bytes -= entry.message->size();
  return entry;
}

void Forwarder::Peer::stop_waiting() {
  if (std::exchange(is_late, true)) return;
  for (TallyPtr& tally : sent) {
    if (tally) std::exchange(tally, nullptr)->add(0);
  }
  for (Entry& entry : queue) {
    if (entry.tally) std::exchange(entry.tally, nullptr)->add(0);
  }
}

bool Forwarder::has_room(const Message& message) const {
  return std::ranges::all_of(peers_, [&](const auto& one) {
    return one.second.is_late || one.second.bytes + message.size() <= max_queue_bytes_;
  });
}

void Forwarder::forward(const MessagePtr& message, const TallyPtr& tally) {
  const auto view = view_();
  if (view == nullptr) return;
  std::erase_if(peers_, [&view](const auto& one) {
    const membership::Member* member = view->find(one.first);
    return !one.second.call &&
           (!takes_messages(member) || member->record.generation != one.second.generation);
  });
  for (const membership::Member& member : view->members) {
    const NodeId& node = member.record.node;
    if (node == view->self || !takes_messages(&member)) continue;
    Peer& peer = peers_.try_emplace(node, loop_).first->second;
    if (!view->is_local(node)) peer.is_late = peer.is_remote = true;
    peer.queue.push_back({message, peer.is_late ? nullptr : tally});
    peer.bytes += message->size();
    if (!peer.is_late) ++tally->nodes_left;
    while (peer.is_late && peer.bytes > max_queue_bytes_) {
      peer.pop();
      failed_.add();
    }
    if (!peer.call) send(node, peer);
  }
}

void Forwarder::send(const NodeId& node, Peer& peer) {
  const auto view = view_();
  const membership::Member* self = view ? view->find(view->self) : nullptr;
  const membership::Member* member = view ? view->find(node) : nullptr;
  if (self == nullptr || !takes_messages(member)) {
    peer.stop_waiting();
    failed_.add(peer.queue.size());
    peers_.erase(node);
    return;
  }
  Parcel parcel{self->record.generation, ++sequence_};
  const std::size_t before = peer.bytes;
  while (!peer.queue.empty() && before - peer.bytes < kParcelBytes &&
         peer.sent.size() < kMaxParcelMessages) {
    Entry entry = peer.pop();
    parcel.messages.push_back(std::move(entry.message));
    peer.sent.push_back(std::move(entry.tally));
  }
  peer.generation = member->record.generation;
  peer.timer.after(kMaxWait, [&peer] { peer.stop_waiting(); });
  peer.call =
      kPeerPublish.send(rpc_, {member->record.peer(), node}, parcel,
                        [this, node](const Result<Bytes>& answer) { answered(node, answer); });
}

void Forwarder::answered(const NodeId& node, const Result<Bytes>& answer) {
  Peer& peer = peers_.at(node);
  const runtime::CallHandle ended = std::move(peer.call);
  if (answer) {
    ByteReader matches(*answer);
    for (const TallyPtr& tally : peer.sent) {
      const auto count = matches.number<std::uint32_t>();
      if (tally) tally->add(count);
    }
    if (peer.timer.pending() && peer.bytes < max_queue_bytes_ / 2) peer.is_late = peer.is_remote;
  } else {
    peer.stop_waiting();
    failed_.add(peer.sent.size());
  }
  peer.timer.cancel();
  peer.sent.clear();
  if (!peer.queue.empty()) send(node, peer);
}

}  // namespace parley::api::pubsub
