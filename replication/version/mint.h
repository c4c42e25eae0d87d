// Deciders of one key's local copy: minting a new version, and merging one that came from
// elsewhere. Pure; the Replica has the store run them on the newest record.
//
// A dot must never name two writes, and a new one says that all before it were seen. But others are
// told of a dot before it is durable here, and a record may be forgotten (lost, damaged, undone)
// and come back older by a merge (riak_kv issue 679). So (docs/internals/requests.md):
//  - Each life of the store has its own counters, also for the epochs of earlier lives.
//  - An epoch of an earlier life is continued only once all that the co-owners have was taken.
//  - What the store has undone (a full disk) ends all epochs that were drawn until then.
//  - A fleeting epoch mints the dots of Durability::Memory and of hints, and ends with this life:
//    it is ordinary that no owner knows such a write.
//  - Another merge that brings dots of the own storage id which the local record does not know
//    proves that it was forgotten: the floor rises above them first, durably, then the merge
//    happens.
//
// A damaged record may have held an acked write, so nothing is minted or merged onto it: a sound
// record that lacks the write would count in a majority again. Only what enough other owners hold
// together replaces it (repair/damage/damage_mending.h), or the word that nobody holds anything.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/expiry.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/retry_age.h"
#include "replication/replica/replica.h"
#include "replication/version/retry_log.h"
#include "replication/version/version.h"
#include "storage/store.h"

namespace parley::replication {

// An actor's epoch is a number drawn from the store's counter and, in the lowest bit, its kind.
inline constexpr std::uint64_t kEpochDrawMost = std::uint64_t{1} << 62;
inline constexpr std::uint64_t make_epoch(std::uint64_t draw, bool fleeting) {
  return draw << 1 | (fleeting ? 1U : 0U);
}
inline constexpr std::uint64_t draw_of(std::uint64_t epoch) { return epoch >> 1; }
inline constexpr bool is_fleeting(std::uint64_t epoch) { return (epoch & 1) != 0; }

// One life gives fewer to one key, and each begins so far above the one before.
inline constexpr std::uint64_t kCountersOfLife = std::uint64_t{1} << 32;

// What may be continued now. Draws below `floor` are dead. Those below `start` are of earlier
// lives: fleeting ones are dead, and the counters of others go on at `start`. At or above `next`
// none was drawn by this store. Below `continue_from` none is continued, for now: others may know
// dots that this store has forgotten.
struct EpochBounds {
  std::uint64_t floor = 0, start = 0, next = 0;
  std::uint64_t continue_from = 0;
};

class EpochSource {
 public:
  virtual ~EpochSource() = default;
  virtual EpochBounds bounds() const = 0;
  // The next draw, never given before in any life of this store; nullopt: none is leased yet.
  virtual std::optional<std::uint64_t> draw() = 0;
};

enum class Minter : std::uint8_t { Owner, Hint };

struct MintLimits {
  std::size_t max_siblings = 64;
  std::size_t max_set_bytes = 0;
  Minter minter = Minter::Owner;
};

// What may be done with a damaged record: nothing, or it counts as missing and is replaced.
enum class OnDamage : std::uint8_t { Refuse, Replace };

// The record as the store found it. Damaged also when its bytes are no version set.
struct LocalState {
  storage::Condition condition = storage::Condition::Missing;
  VersionSet set;         // Sound only
  bool replaced = false;  // Missing, since a damaged record is given up
};
LocalState local_state(const storage::Found& found, OnDamage on_damage = OnDamage::Refuse);

struct MintDecision {
  Dot dot;
  VersionSet set;              // to be stored unless `again`, and then for a retry, which is logged
  bool again = false;          // the write is or was here, as `dot`, and gets no other
  bool adds_only_dot = false;  // to the context of the record that it was minted onto
  VersionSet lost = {};        // as in Minted
  bool has_raised = false;     // with `again`: raise_expiry() has changed the set, so it is stored
};
// What an earlier attempt of the same write has left; nullptr: nothing.
Result<const Sibling*> earlier_attempt(const VersionSet& set, const MintRequest& request);
// The expiry time that a write would have got when it was first sent. A repeat without a retry age
// may be the first sending, for all that it can tell.
WallTime expiry_from_first_sending(const Expiry& expiry, WallTime now, const RetryAge& age);
// An earlier attempt may have been dated by a late clock. So each one that nobody has touched gets
// `min_expires` if that is later, and its value back if it was swept. Merges prefer the later
// expiry. The time of a leader or a confirmed retry stays. Returns whether the set has changed.
bool raise_expiry(VersionSet& set, const MintRequest& request);
// The attempts that the set has seen, by its retry log or else by the recent writes.
std::vector<LoggedAttempt> known_attempts(const VersionSet& set, const MintRequest& request);
bool is_in_context(const MintRequest& request, const Dot& dot);
// A caller that has seen an attempt, and sends the write again with that context, wants a new one.
bool caller_has_seen(const MintRequest& request, const Dot& attempt);
// Errors: SerialKey (of an owner), Damaged, InvalidArgument (another write's op-id), Expired (not
// if the write is there), SiblingCap, TooLarge (all before an epoch is drawn), NotReady (no epoch
// leased).
Result<MintDecision> decide_mint(LocalState local, const MintRequest& request, const StorageId& own,
                                 EpochSource& epochs, const MintLimits& limits);

// For a set that was minted onto a record equal to the one here, and added only its dot. True:
// decide_merge() would store it as it came, so the record need not be read. The new dot is that of
// a sibling, so a set without a sibling of `own` proves nothing forgotten.
bool may_replace_unread(const VersionSet& incoming, const StorageId& own);

struct MergeDecision {
  bool changed = false;
  bool discarded = false;   // as VersionSet::merge says
  bool as_it_came = false;  // the whole of what came is to be stored, and `set` is empty
  VersionSet set;           // otherwise to be stored if `changed`
  // Set: nothing may be stored before the floor is above this draw. Decide again then.
  std::optional<std::uint64_t> forgotten;
};
// Error: Damaged (the record is).
Result<MergeDecision> decide_merge(const LocalState& local, const VersionSet& incoming,
                                   const StorageId& own, const EpochBounds& bounds,
                                   const RecentWrites* recent = nullptr);
// The same where records up to `horizon` are erased on purpose. Such a record is not stored again.
// Own dots of one come back with old contexts all the time, so they do not raise the floor: the key
// gets a fresh epoch instead, and only the highest one is ever continued.
Result<MergeDecision> decide_merge_after_purge(const LocalState& local, const VersionSet& incoming,
                                               const StorageId& own, EpochSource& epochs,
                                               WallTime horizon,
                                               const RecentWrites* recent = nullptr);

}  // namespace parley::replication
