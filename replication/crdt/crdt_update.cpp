#include "replication/crdt/crdt_update.h"

#include "replication/serial/key_state_of.h"
#include "replication/time/timekeeper.h"
#include "replication/version/crdt.h"
#include "replication/version/write_context.h"
#include "values/table.h"

namespace parley::replication {

Result<MintDecision> decide_crdt_update(LocalState local, const MintRequest& request,
                                        const StorageId& own, EpochSource& epochs,
                                        const MintLimits& limits) {
  const bool is_refused =
      local.condition == storage::Condition::Damaged || local.set.serial() != nullptr;
  if (is_refused) return decide_mint(std::move(local), request, own, epochs, limits);
  CrdtUpdate& update = *request.update;
  VersionSet before = std::move(update.read);
  before.merge(local.set);
  if (!std::ranges::all_of(before.siblings(), &Sibling::is_understood))
    return Error{ErrorCode::Unsupported, "the value was written by a later version of Parley"};
  // By a late clock it would add to a value that has expired.
  if (!update.is_clock_checked && first_expiry(before) != kNoExpiry) {
    update.wants_clock_check = true;
    return Error{ErrorCode::ConditionFailed, {}};
  }
  // It might take a live value for expired.
  if (update.time.trust() == Trust::Refuted && first_expiry(before) != kNoExpiry)
    return unconfirmed_clock();
  // An owner with a slower clock must not join them with the generation that follows.
  const DropTime due = update.time.to_drop(Trust::Fresh);
  drop_expired_values(before, due);

  values::KeyState state = key_state_of(request.key.key, before, update.time.now());
  state.default_expiry = update.default_expiry;
  state.max_value_bytes = update.max_value_bytes;
  auto replies = values::run(update.commands, state);
  constexpr std::size_t kJoinWork = 16;  // for each byte
  update.work = state.work + kJoinWork * before.value_bytes();
  if (!replies) return replies.error();
  update.replies = std::move(*replies);
  if (state.change == values::KeyState::Change::None) {
    update.read = std::move(before);
    return Error{ErrorCode::ConditionFailed, {}};
  }

  ExpiredSiblings expired(before, update.time.now(), update.purged, limits.max_set_bytes);
  const bool may_drop = update.time.may_drop(Trust::Fresh);
  if (may_drop) {
    expired.drop_confirmed(due, update.reach, update.settled);
    expired.drop_fetched(due, update.fetched);
  }
  const Status room = expired.check_room(state.value ? state.value->size() : 0);
  // The read may wait in vain, so it is tried once for each generation while there is room.
  const bool may_read = may_drop && (state.versions.empty() || !room);
  const ReadReach wanted = expired.wanted_read(update.settled);
  if (may_read && update.reach < wanted && wanted <= update.max_reach) {
    update.wanted_read = wanted;
    return Error{ErrorCode::ConditionFailed, {}};
  }
  if (may_read) update.wanted_fetch = expired.wanted_fetch();
  if (!room) return room.error();

  MintRequest write = request;
  write.value = std::move(state.value);
  write.seen = whole_context(before);
  write.type = state.type;
  write.expires = expiry_of_update(state.expires, update.time.mark());
  auto decision = decide_mint(std::move(local), write, own, epochs, limits);
  if (!decision || decision->again) return decision;
  const Status stored =
      store_crdt(decision->set, decision->dot, before, expired.take(), state,
                 {limits.max_set_bytes, update.time.date(), update.purged, epochs.bounds().start});
  if (!stored) return stored.error();
  return decision;
}

}  // namespace parley::replication
