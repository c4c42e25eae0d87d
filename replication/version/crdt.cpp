#include "replication/version/crdt.h"

#include <algorithm>

#include "base/hash.h"
#include "replication/version/crdt_expiry.h"
#include "replication/version/crdt_state.h"

namespace parley::replication {
namespace {

// Each life of a key with a TTL has new actors, so its deletes add entries until a purge comes.
// These take 1 MiB, which leaves room in a token.
constexpr std::size_t kMaxClearedEntries = 32'768;

Error too_much_cleared() {
  return {
      ErrorCode::TooLarge,
      "the key remembers too many deletes, until a purge shows that all replicas have them: run "
      "`parley purge` when all members are up, or use another key"};
}

// Several siblings get a version of their own, which changes with each of them.
Dot joined_version(const Dot& so_far, const Dot& next) {
  Dot version{{}, hash64(to_text(so_far) + to_text(next)) | 1U};
  version.actor.storage.octets.fill(0xfd);
  return version;
}

void join_type(std::vector<Sibling>& live, ValueType type, const Cleared& cleared) {
  CrdtState state;
  std::optional<Sibling> shown;
  for (const Sibling& one : live) {
    if (one.type() != type) continue;
    state.join(CrdtState(one));
    if (!shown) {
      shown = Sibling{one.dot, false, one.op, {}, one.stamp, one.items};
      continue;
    }
    shown->dot = joined_version(shown->dot, one.dot);
    const WallTime expires = expiry_item(*shown).expires;
    if (expires != kNoExpiry && is_live(one, expires)) shown->items = one.items;
  }
  if (!shown) return;
  state.remove(cleared);
  shown->value = state.shown(type, cleared);
  std::erase_if(live, [type](const Sibling& one) { return one.type() == type; });
  live.push_back(std::move(*shown));
}

// A dot covers all earlier ones of its actor. So beside expired values, new elements get an actor
// of which these have nothing that the update has not joined.
Actor actor_beside(const std::vector<Sibling>& expired, const VersionVector& joined, Actor actor,
                   std::uint64_t generation) {
  VersionVector of_expired;
  for (const Sibling& one : expired) of_expired.merge(seen_by_update(one));
  do {
    actor.epoch = hash64(std::to_string(actor.epoch), generation);
  } while (of_expired.counter(actor) > joined.counter(actor));
  return actor;
}

// A touch may still bring an expired value back, so the entries that concern it stay too.
void drop_needless(Cleared& cleared, const CrdtState& updated, const std::vector<Sibling>& expired,
                   WallTime horizon) {
  const auto is_old = [horizon](const Cleared::Entry& one) { return one.date <= horizon; };
  if (std::ranges::none_of(cleared.entries(), is_old)) return;
  std::vector<std::uint64_t> needed;
  updated.add_needed_names(cleared, needed);
  for (const Sibling& one : expired) CrdtState(one).add_needed_names(cleared, needed);
  cleared.drop_until(horizon, std::move(needed));
}

Error crdt_too_large(ValueType type, std::size_t max_bytes) {
  const std::string what = type == ValueType::CrdtSet ? "16 bytes for each member, the set"
                                                      : "28 bytes for each field, the map";
  return {ErrorCode::TooLarge, "with " + what + " would exceed " + std::to_string(max_bytes) +
                                   " bytes; spread it over several keys"};
}

}  // namespace

void join_crdts(std::vector<Sibling>& live, const VersionSet& set) {
  if (std::ranges::none_of(live, is_crdt, &Sibling::type)) return;
  const Cleared cleared(set);
  for (const ValueType type : {ValueType::Counter, ValueType::CrdtSet, ValueType::CrdtMap})
    join_type(live, type, cleared);
}

bool holds_crdt(const VersionSet& set, WallTime now) {
  return std::ranges::any_of(set.siblings(), [now](const Sibling& one) {
    return is_crdt(one.type()) && is_live(one, now);
  });
}

ClearedPtr cleared_by_replacing(const VersionSet& set, WallTime horizon) {
  if (set.stamp() != 0 || std::ranges::none_of(set.siblings(), has_crdt_part)) return nullptr;
  Cleared cleared(set);
  cleared.drop_until(horizon);
  if (std::ranges::any_of(set.siblings(), is_crdt, &Sibling::type)) {
    std::vector<Cleared::Entry> entries;
    for (const auto& [actor, counter] : set.context().entries())
      entries.push_back({Cleared::name_of(actor), counter});
    for (const Sibling& one : set.siblings()) {
      if (is_crdt_update(one)) CrdtState(one).add_entries(entries);
    }
    cleared.merge(Cleared(std::move(entries)));
  }
  return to_pointer(std::move(cleared));
}

Status store_crdt(VersionSet& set, const Dot& dot, const VersionSet& before,
                  std::vector<Sibling> expired, const values::KeyState& state,
                  const CrdtNode& node) {
  CrdtState known;
  for (const Sibling& one : before.siblings()) {
    if (is_live(one, state.now)) known.join(CrdtState(one));
  }
  for (const CrdtState::Element& one : known.elements()) known.seen.add(one.dot);  // those of puts
  Cleared cleared(before);
  known.remove(cleared);
  Sibling& stored = *std::ranges::find(set.siblings_to_edit(), dot, &Sibling::dot);
  const std::uint64_t generation = inherit_generation(stored, before, state.now);
  Dot made = dot;
  if (expired.empty()) {
    known.seen.merge(before.context());
  } else {
    made.actor = actor_beside(expired, known.seen, dot.actor, generation);
  }
  drop_needless(cleared, known, expired, node.horizon);
  if (cleared.entries().size() > kMaxClearedEntries) return too_much_cleared();
  Status edited = known.edit(state.edits, {made, state.now, node.first_counter}, cleared);
  if (!edited) return edited;
  Bytes value = known.encode(stored.type());
  const bool may_grow = stored.type() != ValueType::Counter &&
                        std::ranges::any_of(state.edits, [](const values::CrdtEdit& one) {
                          return one.kind != values::CrdtEdit::Kind::Remove;
                        });
  if (value.size() > node.max_bytes && may_grow)
    return crdt_too_large(stored.type(), node.max_bytes);
  stored.value = std::move(value);
  cleared.store_in(stored, node.date);
  set.put_back(std::move(expired));
  return Done{};
}

}  // namespace parley::replication
