#include "replication/write/relay.h"

#include <algorithm>
#include <utility>

#include "replication/dc_levels.h"
#include "replication/version/purgeable.h"

namespace parley::replication {
namespace {

// Hints share a flush, or each write of a lone client would wait for the hint of its last one.
constexpr Duration kRelayHintDelay = 50ms;
// The transfers to one centre may hold this part of replication.max_write_bytes.
constexpr std::size_t kRelayBytesDivisor = 16;
constexpr std::size_t kTransferOverhead = 2_KiB;

std::vector<std::size_t> receivers_in(const ReplicaPlan& plan, Quorum::Mask owners, ring::DcId dc) {
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    if ((owners & Quorum::bit(i)) != 0 && plan.owners[i].dc == dc) order.push_back(i);
  }
  std::ranges::stable_sort(order, {}, [&plan](std::size_t i) {
    const PlannedOwner& owner = plan.owners[i];
    return std::pair(!owner.up, owner.suspect || owner.gains);
  });
  return order;
}

// Whether the record has replaced a write of the copy, and the copy may still be passed on. It may
// not once a purge up to `mark` concerns the record, which a co-owner could have erased by then.
bool hides_write_of(ByteView record_bytes, ByteView copy_bytes, WallTime mark) {
  const auto record = VersionSet::decode(record_bytes), copy = VersionSet::decode(copy_bytes);
  if (!record || !copy || record->serial() != nullptr || copy->serial() != nullptr) return false;
  const auto is_purged = [mark](const Sibling& one) { return purge_time(one) <= mark; };
  const auto is_replaced = [&record](const Sibling& one) {
    return !std::ranges::binary_search(record->siblings(), one.dot, {}, &Sibling::dot);
  };
  return record->context().covers(copy->context()) &&
         std::ranges::none_of(record->siblings(), is_purged) &&
         std::ranges::any_of(copy->siblings(), is_replaced);
}

}  // namespace

std::size_t Relay::Transfer::bytes() const {
  return source->relayed.set.size() + source->plan.key.key.size() + kTransferOverhead;
}

Relay::Relay(Coordination& parts) : parts_(parts), hint_timer_(parts.world.loop) {}

void Relay::send(const ReplicaPlan& plan, Quorum::Mask owners, RelayedSet relayed) {
  ring::DcSet dcs;
  for (std::size_t i = 0; i < plan.owners.size(); ++i) {
    if ((owners & Quorum::bit(i)) != 0) dcs.add(plan.owners[i].dc);
  }
  const auto source = std::make_shared<const Source>(
      Source{plan, std::move(relayed), runtime::Verb::RelayCopy, parts_.world.rpc.fence().token()});
  for (const ring::DcId dc : dcs) begin(source, receivers_in(plan, owners, dc));
}

void Relay::pass_on(Committed committed) {
  const storage::RecordKey key = committed.key;
  auto then = [this, copy = std::move(committed),
               work = parts_.world.rpc.fence().token()](Result<StoredCopy> own) mutable {
    const auto view = parts_.world.view();
    if (view == nullptr) return;
    const auto plan = plan_replicas(*view, copy.keyspace, copy.key.key, {Level::Kind::All, 0});
    if (!plan || (own && own->set.empty())) return;
    std::vector<SourcePtr> sources;
    const auto add = [&](RelayedSet set) {
      sources.push_back(std::make_shared<const Source>(
          Source{*plan, std::move(set), runtime::Verb::StoreCopy, work}));
    };
    if (own) {
      const bool is_same = own->digest == copy.digest;
      const bool sends_copy =
          !is_same && hides_write_of(own->set, copy.set, parts_.world.rpc.fence().numbers().mark);
      add({std::move(own->set), is_same ? copy.onto : 0, copy.is_urgent});
      if (sends_copy) add({.set = std::move(copy.set), .needs_hint = false});
    }
    for (std::size_t i = 0; i < plan->owners.size(); ++i) {
      const PlannedOwner& owner = plan->owners[i];
      if (owner.self || owner.is_remote) continue;
      if (!own) parts_.hint_dropped(owner.node, copy.key);
      for (const SourcePtr& source : sources) begin(source, {i});
    }
  };
  parts_.replica.read_stored(key, 0, false, alive_.guard(std::move(then)));
}

void Relay::begin(SourcePtr source, std::vector<std::size_t> owners) {
  const auto it = transfers_.emplace(transfers_.end(), parts_);
  it->source = std::move(source);
  it->owners = std::move(owners);
  std::size_t& held = bytes_.at(it->owner(0).dc);
  const bool has_room = held < parts_.world.options.max_write_bytes() / kRelayBytesDivisor;
  held += it->bytes();
  has_room ? ask_next(it) : keep_hint(it);
}

void Relay::ask_next(Transfers::iterator it) {
  if (!it->has_next()) return queue_hint(it);
  const Source& source = *it->source;
  // Whatever the client's durability: nobody waits, and only what is committed may be passed on.
  OutgoingCopy copy(source.plan, source.relayed.set, storage::Durability::Fsync,
                    source.relayed.onto);
  copy.set_urgent(source.relayed.is_urgent);
  const Duration timeout = 2 * parts_.world.options.replica_timeout() + kMaxWanRoundTrip;
  auto then = [this, it](const Result<StoreCopyReply>& reply) {
    reply ? end(it) : on_failed(it, reply.error().code);
  };
  parts_.peers.send_copy(it->owner(it->asked++), copy, parts_.world.loop.now() + timeout,
                         alive_.guard(then), source.verb);
}

// Silence and overload may be the link's, which a second copy would only burden more.
void Relay::on_failed(Transfers::iterator it, ErrorCode code) {
  const bool is_of_receiver = code == ErrorCode::Unreachable || code == ErrorCode::NotReady ||
                              code == ErrorCode::DiskFull || code == ErrorCode::Damaged;
  is_of_receiver ? ask_next(it) : queue_hint(it);
}

void Relay::queue_hint(Transfers::iterator it) {
  queued_hints_.push_back(it);
  if (hint_timer_.pending()) return;
  hint_timer_.after(kRelayHintDelay, [this] {
    for (const auto queued : std::exchange(queued_hints_, {})) keep_hint(queued);
  });
}

void Relay::keep_hint(Transfers::iterator it) {
  const SourcePtr source = it->source;
  if (!source->relayed.needs_hint) return end(it);
  auto then = [this, it](const Status& kept) {
    for (std::size_t i = 0; !kept && i < it->owners.size(); ++i)
      parts_.hint_dropped(it->owner(i).node, it->source->plan.key);
    end(it);
  };
  parts_.hints.add(it->owner(it->has_next() ? it->asked : 0).node, source->plan.key,
                   source->relayed.set, false, alive_.guard(then));
}

void Relay::end(Transfers::iterator it) {
  bytes_.at(it->owner(0).dc) -= it->bytes();
  transfers_.erase(it);
}

}  // namespace parley::replication
