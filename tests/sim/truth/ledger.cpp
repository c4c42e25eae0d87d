#include "tests/sim/truth/ledger.h"

#include <algorithm>

#include "tests/fake/fake_world.h"
#include "tests/sim/history/levels.h"

namespace parley::sim {
namespace {

// Ages are measured to within what clocks drift and quick trips differ in two minutes, and what is
// begun in time may wait for the processor (docs/internals/protocol.md).
constexpr Duration kAgedMost = 1500ms;
constexpr Duration kHearsayMost = 5s;      // what was true when another node asked for it
constexpr Duration kClocksApartMost = 4s;  // that are taken for right
// A write that was begun before may still be under way.
constexpr Duration kClockKnownOffMost = 10s;
constexpr Duration kClockSamplesLast = 60s;  // that nodes have of each other

// They are as many as the key has replicas in this centre, or else in all.
bool may_be_all_owners(const DcCounts& nodes, const Replicas& replicas, std::size_t dc) {
  const auto fills_dc = [&](const Spread& one) {
    return one.copies[dc] > 0 && nodes[dc] >= one.copies[dc];
  };
  return Spread{nodes}.total() >= replicas.min ||
         (replicas.spreads != nullptr && std::ranges::any_of(replicas.spreads->all(), fills_dc));
}

}  // namespace

void Ledger::judge(const Change& change, Instant now) {
  last_change_ = now;
  if (on_record) on_record(change.key, change.after);
  // A record is only ever merged into or written onto: what it has seen, it has seen for good.
  if (!change.after.context().covers(change.before.context())) {
    history_.fail("forgets", change.key, change.node + " stores a version set that has seen less");
  }
  judge_stamps({change.node, change.key, change.before, change.after, &change.own});
  history_.note_attempts(change.node, change.after, now);
  for (const auto& sibling : change.after.siblings()) {
    first_stored_.try_emplace(sibling.dot, now);
    if (!sibling.tombstone) value_sizes_[change.key][sibling.dot] = sibling.value.size();
    if (change.recent != nullptr && !change.before.context().covers(sibling.dot))
      change.recent->emplace(sibling.op, sibling.dot);
    const bool own = sibling.dot.actor.storage == change.own;
    if (!own || change.before.context().covers(sibling.dot)) continue;
    // What was lost here, or minted for a hint, comes back, and is no mint.
    if (!own_dots_.insert({change.node, sibling.dot}).second) continue;
    if (hinted_.contains(sibling.dot)) continue;
    last_mint_ = now;
    judge_mint(change, sibling, now);
  }
}

void Ledger::judge_session(const Change& change, const repair::PurgeState& state, Instant now) {
  last_change_ = last_mint_ = now;
  if (on_session) on_session(change.key, change.after);
  const bool is_cleanup = change.after.empty() && purge_time(change.before) > state.numbers.horizon;
  if (is_serial_key(change.key) && !is_cleanup) on_serial_key(change.key, change.after);
  if (on_record && !is_cleanup) on_record(change.key, change.after);
  if (change.after.empty()) return purges.erased(change.key, change.before, state);
  const std::string version = purges.resurrected(change.key, change.after, state);
  if (version.empty()) return;
  history_.fail("resurrected", change.key,
                change.node + " stores " + version + ", which a purged record replaces");
}

// Where the last writer wins: what is held is the last write that it has seen. Else no stamps.
void Ledger::judge_stamps(const Held& held) {
  const auto wrong = [&](const char* rule, const std::string& what) {
    history_.fail(rule, held.key, held.node + " " + what);
  };
  for (const auto& sibling : held.after.siblings()) {
    if ((sibling.stamp != 0) != history_.is_lww(held.key)) {
      return wrong("stamp", "stores a write whose stamp is " + std::to_string(sibling.stamp));
    }
    if (!history_.is_lww(held.key)) continue;
    if (!history_.stamps.knows(held.key, sibling.dot)) judge_first_stamp(held, sibling);
    if (history_.stamps.add(held.key, sibling, held.mints(sibling.dot))) continue;
    wrong("dot", "has " + to_text(sibling.dot) + " with another stamp than others");
  }
  if (!history_.is_lww(held.key)) return;
  history_.stamps.add_confirmed(held.key, held.after.context());
  if (held.after.stamp() < held.before.stamp() &&
      held.after.stamp() < history_.stamps.lowest(held.key, held.before.context()).stamp)
    wrong("stamp", "stores an earlier write");
  if (history_.stamps.shows_latest(held.key, held.after)) return;
  const auto* latest = history_.stamps.latest(held.key, held.after.context());
  wrong("latest", "does not hold the last write that it has seen, " +
                      (latest == nullptr ? std::string("none") : to_text(*latest)));
}

// docs/internals/versions.md: later than all that its minter held and that its client had seen. (A
// hint may be minted by one node and kept by another one.)
void Ledger::judge_first_stamp(const Held& held, const replication::Sibling& minted) {
  const auto number = history_.write_with(minted.op);
  const replication::Stamp least = std::max<replication::Stamp>(
      held.mints(minted.dot) ? held.before.stamp() : 0,
      number ? history_.stamps.lowest(held.key, history_.write(*number).seen).stamp : 0);
  if (minted.stamp > least) return;
  history_.fail("stamp", held.key,
                held.node + " has " + to_text(minted.dot) + " minted at " +
                    std::to_string(minted.stamp) + ", after a write at " + std::to_string(least));
}

// While all clocks are right a stamp is of the time between the call's begin and now: then of two
// writes the one that began after the other's end is the last one, whoever minted it.
void Ledger::judge_time(const Change& change, const replication::Sibling& minted,
                        const WriteRecord& write, Instant now) {
  if (!history_.is_lww(change.key) || !history_.clocks_were_wrong) return;
  const auto at = replication::wall_of(minted.stamp).millis;
  const auto slack = to_millis(kClocksApartMost);
  const auto begun = fake::wall_at(write.begun).millis, ends = fake::wall_at(now).millis;
  if (at >= begun - slack && at <= ends + slack) return;
  const bool follows_clock = history_.clocks_were_wrong() &&
                             (at < begun ? wrong_clock_at_ >= write.begun - kClockSamplesLast
                                         : at <= ends + slack + to_millis(max_clock_lead_));
  if (history_.excuses.use_if("stamp_of_wrong_clock", follows_clock)) return;
  history_.fail("time", change.key,
                change.node + " stamps " + to_text(minted.dot) + " " + std::to_string(at - begun) +
                    " ms after its call began, and it is " + std::to_string(ends - begun));
}

// No run has enough writes to fill a replica's list of recent ones. A replica that has acknowledged
// a write has received it, even if it stored nothing because what replaces the write came first.
bool Ledger::remembers(const Change& change, const WriteRecord& write) const {
  if (change.recent == nullptr || history_.losses().has(change.node)) return false;
  const replication::VersionVector& known = change.before.context();
  const auto [first, last] = change.recent->equal_range(write.op);
  if (std::any_of(first, last, [&](const auto& one) { return known.covers(one.second); }))
    return true;
  // A repeat that is recognised sends the record on, which may no longer hold the write.
  if (!write.was_ok_at_once || write.begun < change.started) return false;
  const auto dot = parse_dot(write.result.version);
  const auto is_own_ack = [&](const client::ReplicaReceipt& one) {
    return one.address == change.node && one.state == "durable";
  };
  return dot && known.covers(*dot) && std::ranges::any_of(write.result.replicas, is_own_ack);
}

void Ledger::judge_mint(const Change& change, const replication::Sibling& minted, Instant now) {
  const auto number = history_.write_with(minted.op);
  if (!number) return;
  const WriteRecord& write = history_.write(*number);
  judge_time(change, minted, write, now);
  // docs/internals/versions.md: whose clock is off stamps nothing.
  if (history_.is_lww(change.key) && clock_off_for &&
      clock_off_for(change.node) > kClockKnownOffMost) {
    history_.fail("clock", change.key,
                  change.node + " stamps " + name_of(*number) + " and has known for " +
                      std::to_string(to_millis(clock_off_for(change.node))) +
                      " ms that its clock is off");
  }
  // docs/internals/versions.md: an owner that holds or remembers a write mints nothing for its
  // retry.
  const auto& held = change.before.siblings();
  const bool again = std::any_of(held.begin(), held.end(), [&](const auto& one) {
    return one.op == minted.op && one.dot.actor.storage == change.own;
  });
  const Excuses& excuses = history_.excuses;
  if ((again || remembers(change, write)) && !excuses.use_if("memory_mint", write.memory)) {
    history_.fail("twice", change.key,
                  change.node + " has had " + name_of(*number) + " and mints it again");
  }
  for (const replication::Dot& dot : write.own_dots) {
    if (std::ranges::count(change.after.siblings(), dot, &replication::Sibling::dot) == 0) continue;
    history_.fail("resurrected", change.key,
                  change.node + " keeps " + to_text(dot) + ", which the context of " +
                      name_of(*number) + " names");
  }
  // Whoever was stopped does not do what was given up meanwhile.
  if (now > write.deadline + kAgedMost && has_known_age &&
      !excuses.use_if("minted_by_copy", copied_nodes.contains(change.node) &&
                                            history_.losses().reach(change.node, write.begun)) &&
      !excuses.use_if("unknown_age", !has_known_age(write, change.node)) &&
      !excuses.use_if("memory_mint", write.memory)) {
    history_.fail("late", change.key,
                  change.node + " mints " + name_of(*number) + " " +
                      std::to_string(to_millis(now - write.deadline)) +
                      " ms after the write's deadline");
  }
}

void Ledger::judge_hint(const std::string& holder, const storage::HintKey& key,
                        const replication::VersionSet& before,
                        const replication::VersionSet& after) {
  if (is_serial_key(key.record.key)) on_serial_key(key.record.key, after);
  if (is_purgeable(key.record.key)) return;
  judge_stamps({holder, key.record.key, before, after});
  for (const auto& sibling : after.siblings()) {
    hinted_.insert(sibling.dot);
    if (!sibling.tombstone) value_sizes_[key.record.key][sibling.dot] = sibling.value.size();
  }
  if (after.context().covers(before.context())) return;
  history_.fail("forgets", key.record.key, holder + " keeps a hint that has seen less");
}

// docs/operate/options.md, replication.max_hint_bytes: for each target. Those that are being
// written when the last room is given away are not counted yet.
void Ledger::hint_begun(const std::string& holder, const storage::HintKey& key, std::uint64_t kept,
                        std::uint64_t most) {
  if (kept <= most) return;
  history_.fail("bounds", key.record.key,
                holder + " takes one more hint for " + address_of(key.target) + ", for which " +
                    std::to_string(kept) + " bytes are kept");
}

void Ledger::stored(const std::string& node, const std::string& key,
                    const replication::VersionVector& context, Instant now) {
  stored_[{node, key}].merge(context);
  history_.holds(node, key, context, now);
}

void Ledger::judge_erased(const std::string& node, const std::string& key,
                          const replication::VersionSet& set, Instant now) {
  for (const auto& [actor, counter] : set.context().entries()) {
    const replication::Dot last{actor, counter};
    DcCounts others{};
    for (const auto& [place, context] : there_) {
      if (place.second == key && place.first != node && context.covers(last))
        ++others[history_.dc_of(place.first)];
    }
    const auto are_enough = [&] {
      return may_be_all_owners(others, history_.replicas_of(key), history_.dc_of(node));
    };
    if (are_enough()) continue;
    for (const auto& [place, what] : just_lost_) {
      const bool counts = place.second == key && place.first != node && !there_.contains(place);
      if (counts && now - what.second < kHearsayMost && what.first.covers(last))
        ++others[history_.dc_of(place.first)];
    }
    if (history_.excuses.use_if("just_lost", are_enough())) continue;
    history_.fail("erased", key,
                  node + " erases " + to_text(last) + ", which not all owners have had");
  }
}

void Ledger::erased(const std::string& node, const std::string& key, Instant now) {
  there_.erase({node, key});
  history_.erased(node, key, now);
  if (on_erased) on_erased(node, key);
}

void Ledger::hint_kept(const std::string& holder, const storage::HintKey& key,
                       const replication::VersionSet& set) {
  // What it minted onto a hint comes to its record, if it does, when the hint is delivered.
  for (const auto& sibling : set.siblings()) own_dots_.insert({holder, sibling.dot});
  hints_[{holder, key}] = set.context();
  if (on_commit) {
    on_commit(holder, hint_name(address_of(key.target), key.record.key), set.context());
  }
}

bool Ledger::have_owners_had(const std::string& key, const replication::Dot& dot,
                             std::size_t dc) const {
  DcCounts had{};
  for (const auto& [node, address] : addresses_) {
    const auto found = stored_.find({address, key});
    if (found != stored_.end() && found->second.covers(dot)) ++had[history_.dc_of(address)];
  }
  return may_be_all_owners(had, history_.replicas_of(key), dc);
}

// docs/internals/repair.md: a delivered hint is erased only if its stored version is the one that
// was acked. Where somebody joined and the target owns the key no more, all who do have had it
// instead: as many others as a key has replicas, while a target that is one of them leaves fewer.
void Ledger::hint_erased(const std::string& holder, const storage::HintKey& key) {
  const auto hint = hints_.extract({holder, key});
  if (on_hint_gone) on_hint_gone(holder, hint_name(address_of(key.target), key.record.key));
  const auto target = addresses_.find(key.target);
  if (hint.empty() || is_purgeable(key.record.key) || target == addresses_.end()) return;
  const auto& there = stored_[{target->second, key.record.key}];
  for (const auto& [actor, counter] : hint.mapped().entries()) {
    const replication::Dot last{actor, counter};
    if (there.covers(last) || have_owners_had(key.record.key, last, history_.dc_of(target->second)))
      continue;
    if (history_.excuses.use_if("lost_disk", history_.losses().is_away(target->second))) continue;
    // A leaver waits for no particular owner (repair/hints/hint_route.h), but another node must
    // have it.
    const auto has_it = [&](const auto& node) {
      return node.second != holder && stored_[{node.second, key.record.key}].covers(last);
    };
    if (leavers.contains(holder) &&
        history_.excuses.use_if("leaving_holder", std::ranges::any_of(addresses_, has_it)))
      continue;
    history_.fail(
        "hint", key.record.key,
        holder + " erases a hint of which " + target->second + " has not had " + to_text(last));
  }
}

}  // namespace parley::sim
