#include "membership/driver/record_sync.h"

#include <algorithm>
#include <utility>

#include "membership/layout/outdated.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kSyncTimeout = 1s;
constexpr std::ptrdiff_t kMaxSyncs = 4;

}  // namespace

RecordSync::RecordSync(const GossipWorld& world, const Swim& swim, RecordExchange& exchange,
                       CopyGuard& guard, const ViewPublisher& views, LayoutFollower& layouts,
                       MetricRegistry& metrics)
    : world_(world),
      swim_(swim),
      exchange_(exchange),
      guard_(guard),
      views_(views),
      layouts_(layouts),
      syncs_(metrics, "member_syncs_total", "Exchanges of member records begun.") {}

void RecordSync::serve() {
  world_.rpc.serve(kMemberSync, std::bind_front(&RecordSync::serve_sync, this));
}

void RecordSync::sync_with(const NodeId& node, const Endpoint& at) {
  const NodeId slot = world_.local.records.find(node) != nullptr ? node : NodeId{};
  std::erase_if(synced_at_, [this](const auto& last) {
    return world_.loop.now() - last.second >= world_.options.sync_interval();
  });
  if (can_sync_with(slot) && !synced_at_.contains(slot)) begin_sync(slot, at);
}

// Exchanges with other centres have a limit of their own, since in a cut they all time out.
bool RecordSync::can_sync_with(const NodeId& slot) const {
  const LocalMember& local = world_.local;
  const auto is_remote = [&local](const NodeId& node) {
    const NodeRecord* record = local.records.find(node);
    return record != nullptr && record->ring.dc != local.self.ring.dc;
  };
  return local.takes_part() && !syncing_.contains(slot) &&
         std::ranges::count(syncing_, is_remote(slot), is_remote) < kMaxSyncs;
}

void RecordSync::begin_sync(const NodeId& slot, const Endpoint& at) {
  const Instant now = world_.loop.now();
  synced_at_[slot] = now;
  syncing_.insert(slot);
  syncs_.add();
  world_.rpc.call(kMemberSync, {at, {}, kSyncTimeout}, exchange_.summary(guard_.is_accepted()),
                  [this, slot, at, now](const Result<MemberSync>& answer) {
                    syncing_.erase(slot);
                    tell_of_ring();
                    if (answer.ok()) on_answer(*answer, at, now);
                  });
}

void RecordSync::on_answer(const MemberSync& message, const Endpoint& from, Instant asked) {
  const LocalMember& local = world_.local;
  SwimOutbox out;
  take(message, from, out);
  const bool is_accepted = out.other_boots.empty() && message.sender != local.self.node;
  world_.carry_out(std::move(out));
  const bool wants_more = !message.nodes_wanted.empty() || !message.keyspaces_wanted.empty() ||
                          message.layout.version < local.records.layout_news().version;
  if (wants_more && !local.is_stopping && !guard_.is_in_doubt()) {
    world_.rpc.call(kMemberSync, {from, {}, kSyncTimeout}, exchange_.answer_to(message),
                    [](const auto&) {});
  }
  if (is_accepted) guard_.on_accepted_by(message.sender, asked);
}

void RecordSync::serve_sync(const runtime::RpcRequest& request, const MemberSync& message,
                            const std::function<void(Result<MemberSync>)>& respond) {
  const LocalMember& local = world_.local;
  if (!local.is_member) return respond(no_member_yet());
  for (const NodeRecord& record : message.node_records) {
    if (record.node == message.sender && !record.has(feature_to_read(*local.records.layout())))
      return respond(too_old_for_layout(*local.records.layout(), to_text(record.peer())));
  }
  SwimOutbox out;
  // The far end of a connection has a random port. The sender's own is in its record.
  const NodeRecord* sender = local.records.find(message.sender);
  const std::uint16_t port = sender != nullptr ? sender->peer_port : local.self.peer_port;
  // Records that were asked for come without the boot of their sender, so the connection tells it.
  if (message.asks || swim_.is_current(boot_of(request.caller)))
    take(message, {request.remote.address, port}, out);
  respond(exchange_.answer_to(message));
  world_.carry_out(std::move(out));
}

void RecordSync::announce() {
  for (const auto& [node, record] : world_.local.records.nodes()) {
    if (node != world_.local.self.node && !record.ring.has_left()) sync_with(node, record.peer());
  }
}

void RecordSync::announce_anew() {
  synced_at_.clear();
  announce();
}

// Requests fail between a member that knows the step and one that does not. Members that are down
// would hold up the rest, and find it by the digests when they are back.
void RecordSync::announce_ring() {
  const ViewPtr& view = views_.latest();
  for (const auto& [node, record] : world_.local.records.nodes()) {
    const bool is_down = view != nullptr && !view->is_up(node);
    if (node != world_.local.self.node && !record.ring.has_left() && !is_down)
      unaware_of_ring_.insert(node);
  }
  tell_of_ring();
}

void RecordSync::tell_of_ring() {
  std::erase_if(unaware_of_ring_, [this](const NodeId& node) {
    const NodeRecord* record = world_.local.records.find(node);
    if (record == nullptr || !world_.local.takes_part()) return true;
    if (!can_sync_with(node)) return false;  // the end of an exchange comes back to it
    begin_sync(node, record->peer());
    return true;
  });
}

void RecordSync::take(const MemberSync& message, const Endpoint& from, SwimOutbox& out) {
  if (!layouts_.hear_of_self(message.layout)) return;
  const RecordNews news = exchange_.take(world_.loop.now(), message, from, out);
  layouts_.follow(out);
  if (news.is_of_member) layouts_.compare(message.sender, message.layout);
  if (news.changed) world_.saver.save();
}

void RecordSync::take_waiting(SwimOutbox& out) {
  if (exchange_.has_waiting() && exchange_.take_waiting(world_.loop.now(), out).changed)
    world_.saver.save();
}

}  // namespace parley::membership
