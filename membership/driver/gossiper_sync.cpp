// GossiperDriver: the exchange of records (record_exchange.h), and probes over streams.
#include <algorithm>

#include "membership/driver/gossiper_internal.h"
#include "membership/membership_codec.h"

namespace parley::membership {

namespace {

constexpr Duration kSyncTimeout = 1s;
constexpr std::size_t kSyncsAtOnce = 4;  // exchanges never storm
constexpr std::size_t kStreamAnswersMost = 3;
constexpr Duration kDatagramsLogInterval = 60s;

}  // namespace

void GossiperDriver::sync_with(const NodeId& node, const Endpoint& at) {
  // All that nobody knows share one turn: a forged sender costs nothing but the others' delay.
  const NodeId slot = records_.find(node) != nullptr ? node : NodeId{};
  std::erase_if(synced_at_, [&](const auto& last) {
    return loop_.now() - last.second >= options_.sync_interval();
  });
  if (can_sync_with(slot) && synced_at_.count(slot) == 0) begin_sync(slot, at);
}

bool GossiperDriver::can_sync_with(const NodeId& slot) const {
  return member_ && !leaving_ && syncing_.count(slot) == 0 && syncing_.size() < kSyncsAtOnce;
}

void GossiperDriver::begin_sync(const NodeId& slot, const Endpoint& at) {
  const Instant now = loop_.now();
  synced_at_[slot] = now;
  syncing_.insert(slot);
  metrics_.syncs.add();
  call(at, runtime::Verb::MemberSync, encode_member_sync(exchange_.summary(own_life_.serves())),
       kSyncTimeout, [this, slot, at, now](const Result<Bytes>& answer) {
         syncing_.erase(slot);
         tell_of_ring();
         if (!answer.ok()) return;
         const auto message = decode_member_sync(*answer);
         if (!message.ok()) return;
         SwimOutbox out;
         take(*message, at, out);
         const bool accepted = out.other_lives.empty() && message->sender != self_.node;
         carry_out(std::move(out));
         const bool wanted = !message->nodes_wanted.empty() || !message->keyspaces_wanted.empty() ||
                             message->layout.version < records_.layout_news().version;
         if (wanted && !leaving_ && !own_life_.doubted()) {
           call(at, runtime::Verb::MemberSync, encode_member_sync(exchange_.answer_to(*message)),
                kSyncTimeout, [](const Result<Bytes>&) {});
         }
         if (accepted) held_with_by(message->sender, now);
       });
}

// Tells the members that we are here (again); the digests find those that this misses.
void GossiperDriver::announce() {
  for (const auto& [node, record] : records_.nodes()) {
    if (node != self_.node && !record.ring.has_left()) sync_with(node, record.peer());
  }
}

// A new stand on the ring. Requests fail between a member that knows it and one that does not: so
// all others hear of it now, even if there was an exchange with them just before. Those that are
// down would hold up the rest, and find it by the digests when they are back.
void GossiperDriver::announce_ring() {
  for (const auto& [node, record] : records_.nodes()) {
    const bool is_down = view_ != nullptr && !view_->is_up(node);
    if (node != self_.node && !record.ring.has_left() && !is_down) unaware_of_ring_.insert(node);
  }
  tell_of_ring();
}

void GossiperDriver::tell_of_ring() {
  std::erase_if(unaware_of_ring_, [this](const NodeId& node) {
    const NodeRecord* record = records_.find(node);
    if (record == nullptr || !member_ || leaving_) return true;
    if (!can_sync_with(node)) return false;  // the end of an exchange comes back to it
    begin_sync(node, record->peer());
    return true;
  });
}

void GossiperDriver::begin_serving() {
  if (self_.serves || consent_.is_join_aborted()) return;
  lacks_data_ = lineage_.rebuilding = false;
  own_life_.set_lineage(lineage_);
  swim_.set_lineage(lineage_);
  self_.serves = true;
  const bool enters = consent_.end_join();
  ++self_.version;
  if (member_ || was_member_) records_.merge(self_);
  if (!member_) return;  // it is told with the rest
  save([] {});
  publish({});
  enters ? announce_ring() : announce();
}

void GossiperDriver::take(const MemberSync& message, const Endpoint& from, SwimOutbox& out) {
  if (!hear_of_self(message)) return;
  const RecordNews news = exchange_.take(loop_.now(), message, from, out);
  follow_layout(out);
  if (news.is_of_member) voter_.hear(message.sender, message.layout.brief());
  if (heed(news)) save([] {});
}

bool GossiperDriver::heed(const RecordNews& news) {
  for (const NodeId& node : news.written) {
    desk_.release(node);  // the others' writes see it
    if (records_.find(node)->ring.has_left()) clocks_.forget(node);
  }
  for (const NodeRecord& record : news.joined) {
    log_.info("member.joined", {{"node", record.node}, {"peer", record.peer()}});
  }
  return news.changed;
}

void GossiperDriver::probe_over_stream(const SwimOutbox::StreamProbe& probe) {
  const auto peer = swim_.peers().find(probe.node);
  if (peer == swim_.peers().end()) return;
  const Claim& known = peer->second.claim;
  call(probe.at, runtime::Verb::TcpProbe, encode_stream_probe(known), options_.probe_timeout(),
       [this, probe, life = known.generation](const Result<Bytes>& answer) {
         if (leaving_) return;
         SwimOutbox out;
         if (!answer.ok()) {
           if (answer.error().code == ErrorCode::WrongCluster) return greet_stranger(probe.at);
           // Another node has the address now: as good as a refused connection.
           if (answer.error().code != ErrorCode::NotFound) return;
           swim_.on_refused(loop_.now(), {probe.node, probe.at, life}, out);
           return carry_out(std::move(out));
         }
         const auto claim = decode_stream_probe(*answer);
         if (!claim.ok() || claim->node != probe.node) return;
         swim_.on_stream_answer(loop_.now(), probe.probe, *claim, out);
         carry_out(std::move(out));
         log_lost_datagrams();
       });
}

// Members that answer streams and never datagrams: all goes on, but every probe takes longer, and
// one that stands still is found late.
void GossiperDriver::log_lost_datagrams() {
  const Instant now = loop_.now();
  if (datagrams_logged_at_ && now - *datagrams_logged_at_ < kDatagramsLogInterval) return;
  std::string silent;
  for (const auto& [node, peer] : swim_.peers()) {
    if (peer.stream_answers < kStreamAnswersMost || !is_up(peer.claim.liveness)) continue;
    silent += (silent.empty() ? "" : ", ") + to_text(peer.endpoint);
  }
  if (silent.empty()) return;
  datagrams_logged_at_ = now;
  log_.warn("membership.datagrams_lost",
            {{"peers", silent},
             {"udp_port", self_.peer_port},
             {"reason", "they answer streams alone: does a firewall drop UDP?"}});
}

// Not by a call: its channel may answer from memory while it waits to dial again.
void GossiperDriver::dial(const SwimOutbox::Knock& knock) {
  const std::string from = bind_address();
  const bool any = from == "0.0.0.0" || from == "::";
  network_.connect(
      any ? std::string() : from, knock.at, options_.probe_timeout(),
      lifetime_.guard([this, knock](const Result<std::unique_ptr<runtime::Connection>>& outcome) {
        if (leaving_ || outcome.ok() || outcome.error().code != ErrorCode::Refused) return;
        SwimOutbox out;
        swim_.on_refused(loop_.now(), knock, out);
        carry_out(std::move(out));
      }));
}

}  // namespace parley::membership
