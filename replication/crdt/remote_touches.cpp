#include "replication/crdt/remote_touches.h"

#include "base/hash.h"

namespace parley::replication {
namespace {

constexpr std::size_t kMaxTouchFetches = 256, kMaxFetchedKeys = 1 << 17;
constexpr Duration kTouchFetchTimeout = 5s;

std::uint64_t fetch_hash(const ReplicaPlan& plan) {
  return hash64(plan.keyspace.view(), hash64(plan.key.key) + plan.ring_digest);
}

}  // namespace

void RemoteTouches::fetch(const ReplicaPlan& plan, WallTime until) {
  const std::uint64_t hash = fetch_hash(plan);
  if (!plan.self || fetches_.size() >= kMaxTouchFetches || fetches_.contains(hash)) return;
  const auto it =
      fetches_.emplace(hash, Fetch{plan, until, parts_.world.rpc.fence().token()}).first;
  ReadRequest request{plan.keyspace, plan.key.key, Level{Level::Kind::EachQuorum, 0},
                      parts_.world.loop.now() + kTouchFetchTimeout};
  it->second.read = std::make_unique<ReadOperation>(
      parts_, std::move(request), false,
      [this, it](ReadReply&& read) { read.error || read.is_serial ? end(it) : store(it); }, [] {});
  it->second.read->start();
}

WallTime RemoteTouches::fetched_until(const ReplicaPlan& plan) const {
  if (fetched_.empty()) return {};
  const std::uint64_t hash = fetch_hash(plan);
  const Fetched& found = fetched_[hash % kMaxFetchedKeys];
  return found.hash == hash ? found.until : WallTime{};
}

// The read has repaired majorities, which need not include this node.
void RemoteTouches::store(Fetches::iterator it) {
  const ReplicaPlan& plan = it->second.plan;
  const VersionSet& merged = it->second.read->merged();
  if (merged.empty()) return end(it);
  const Bytes set = merged.encode();
  OutgoingCopy copy(plan, set, storage::Durability::Fsync);
  const auto then = [this, it](const Status& stored) {
    if (stored) {
      fetched_.resize(kMaxFetchedKeys);
      fetched_[it->first % kMaxFetchedKeys] = {it->first, it->second.until};
    }
    end(it);
  };
  parts_.peers.store_copy(plan.owners[plan.self.value_or(0)], copy,
                          parts_.world.loop.now() + kTouchFetchTimeout, alive_.guard(then));
}

void RemoteTouches::end(Fetches::iterator it) {
  parts_.world.loop.post(alive_.guard([this, it] { fetches_.erase(it); }));
}

}  // namespace parley::replication
