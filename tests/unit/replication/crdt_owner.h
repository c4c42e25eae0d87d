// One owner of a key with a CRDT, without a store or a network.
#pragma once

#include <set>

#include "base/random.h"
#include "replication/crdt/crdt_update.h"
#include "replication/expiry/touch.h"
#include "replication/read/read_reply.h"
#include "replication/version/write_context.h"
#include "tests/fake/fixed_time.h"

namespace parley::replication::test {

struct CrdtOwner final : EpochSource {
  EpochBounds bounds() const override { return {floor, start, next}; }
  std::optional<std::uint64_t> draw() override { return next++; }
  bool run(const Command& command, WallTime now = {1}, Expiry ttl = {}) {
    return run_all({command}, now, ttl).ok();
  }
  // Returns the context of its reply.
  Result<CausalContext> run_all(std::vector<Command> commands, WallTime now = {1},
                                Expiry ttl = {}) {
    MintRequest request;
    request.update = std::make_shared<CrdtUpdate>(
        CrdtUpdate{std::move(commands), {}, fake::fresh_time(now, mark), ttl});
    request.update->reach = reach;
    request.update->purged = horizon;
    const auto minted =
        decide_crdt_update({storage::Condition::Sound, set}, request, id, *this, {64, 4_MiB});
    if (!minted) return minted.error();
    set = *VersionSet::decode(minted->set.encode());
    return context_after_write({}, minted->dot, set);
  }
  CausalContext read() const { return token_of_read(set, horizon); }
  // A delete or a put. Returns the context of its reply.
  CausalContext write(const CausalContext& seen, std::optional<Bytes> value = {},
                      ValueType type = ValueType::String, WallTime now = {1}) {
    MintRequest request{{}, std::move(value), seen.vector, {}};
    request.own_dots = seen.own_dots;
    request.type = type;
    request.cleared = seen.cleared;
    request.cleared_at = now;
    const auto minted =
        decide_mint({storage::Condition::Sound, set}, request, id, *this, {64, 4_MiB});
    set = *VersionSet::decode(minted->set.encode());
    return context_after_write(seen, minted->dot, set);
  }
  void touch(Expiry expiry, WallTime now, TouchRule rule = TouchRule::Confirmed) {
    set.merge(decide_touch(set, Touch::Yes, expiry, *fake::fresh_time(now).to_write(), rule).set);
  }
  void touch_alone(Expiry expiry, WallTime now) { touch(expiry, now, TouchRule::Yielding); }
  std::string shown(WallTime now) const {
    const auto values = read_values(set, now);
    return values.empty() ? "nothing" : values.front().value;
  }

  StorageId id;
  std::uint64_t floor = 0, start = 0, next = 1;
  ReadReach reach = ReadReach::Minority;
  VersionSet set;
  WallTime mark, horizon;
  std::set<int> additions, removals;  // that it has seen, by the step of the addition
};

inline std::vector<CrdtOwner> crdt_owners(Random random) {
  std::vector<CrdtOwner> owners(3);
  for (CrdtOwner& owner : owners) owner.id = random.id<StorageId>();
  return owners;
}

}  // namespace parley::replication::test
