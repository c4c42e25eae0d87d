#include "repair/anti_entropy/descent_run.h"

#include <algorithm>
#include <utility>

#include "repair/store_questions.h"

namespace parley::repair {
namespace {

using Intervals = std::vector<storage::KeyInterval>;
using IntervalSums = std::vector<storage::IntervalSum>;

// Those that came with a sum, as the store takes them.
std::vector<Intervals> summed_by_slot(const IntervalRequest& request) {
  std::vector<Intervals> slots;
  for (const AskedInterval& one : request.intervals) {
    if (!one.sum) continue;
    const Slot slot = slot_of(one.interval.after.token);
    if (slots.empty() || slot_of(slots.back().back().after.token) != slot) slots.emplace_back();
    slots.back().push_back(one.interval);
  }
  return slots;
}

}  // namespace

void answer_intervals(storage::Store& store, const Lifetime& alive, TokenOf token_of,
                      IntervalRequest request, storage::Completion<IntervalReply> done) {
  std::vector<Intervals> summed = summed_by_slot(request);
  const auto sum = [&store](const Intervals& intervals, storage::Completion<IntervalSums> then) {
    store.sum_intervals(intervals, std::move(then));
  };
  auto list = [&store, &alive, token_of = std::move(token_of), request = std::move(request),
               done = std::move(done)](const Result<std::vector<IntervalSums>>& by_slot) {
    if (!by_slot) return done(by_slot.error());
    std::vector<std::uint64_t> sums;
    for (const IntervalSums& of_slot : *by_slot)
      std::ranges::transform(of_slot, std::back_inserter(sums), &storage::IntervalSum::sum);
    auto verdicts = judge_intervals(request.intervals, sums);
    IntervalOrder order{{}, token_of, request.max_keys, request.max_bytes};
    for (std::size_t i = 0; i < verdicts.size(); ++i) {
      if (verdicts[i] == IntervalVerdict::Listed)
        order.intervals.push_back(request.intervals[i].interval);
    }
    list_intervals(store, alive, std::move(order),
                   [verdicts = std::move(verdicts), done](Result<ListReply> page) {
                     page ? done(IntervalReply{verdicts, std::move(*page)}) : done(page.error());
                   });
  };
  ask_all<IntervalSums>(alive, std::move(summed), sum, std::move(list));
}

DescentRun::DescentRun(storage::Store& store, SlotIndex& index, storage::KeyspaceNumber keyspace,
                       const Descent::Settings& settings, AskPeer ask_peer)
    : store_(store),
      index_(index),
      keyspace_(keyspace),
      settings_(settings),
      ask_peer_(std::move(ask_peer)),
      descent_(settings) {}

void DescentRun::start(std::vector<Slot> slots, const std::vector<Slot>& on_both,
                       storage::Completion<bool> done) {
  const auto count = [this](Slot slot, storage::Completion<IntervalSums> then) {
    store_.sum_intervals({storage::KeyInterval::of_slot(keyspace_, slot)}, std::move(then));
  };
  auto add = [this, slots = std::move(slots), on_both,
              done = std::move(done)](const Result<std::vector<IntervalSums>>& counts) {
    if (!counts) return done(counts.error());
    const auto is_large = [this](const auto& one) { return descent_.is_large(one[0].records); };
    if (std::ranges::none_of(*counts, is_large)) return done(false);
    std::size_t at = 0;
    for (const Slot slot : slots) {
      const bool is_counted = at < on_both.size() && on_both[at] == slot;
      descent_.add(storage::KeyInterval::of_slot(keyspace_, slot),
                   is_counted ? (*counts)[at++][0].records : 0);
      changes_.emplace_back(slot, index_.slot_changes(keyspace_, slot));
    }
    done(true);
  };
  ask_all<IntervalSums>(alive_, on_both, count, std::move(add));
}

void DescentRun::next(storage::Completion<std::vector<KeyDifference>> done) {
  done_ = std::move(done);
  if (!unlisted_.empty()) return list_mine();
  ask_all<Descent::Parts>(alive_, descent_.splits(), std::bind_front(&DescentRun::split, this),
                          [this](Result<std::vector<Descent::Parts>> parts) {
                            if (!parts) return give(parts.error());
                            descent_.on_split(std::move(*parts));
                            ask_peer_(descent_.request(),
                                      alive_.guard(std::bind_front(&DescentRun::on_reply, this)));
                          });
}

void DescentRun::split(const Descent::Split& order, storage::Completion<Descent::Parts> done) {
  auto sum = [this, whole = order.interval,
              done = std::move(done)](const Result<std::vector<storage::RecordKey>>& cuts) {
    if (!cuts) return done(cuts.error());
    Intervals parts{whole};
    for (const storage::RecordKey& cut : *cuts) {
      parts.back().last = cut;
      parts.push_back({cut, whole.last});
    }
    store_.sum_intervals(parts, [parts, done](Result<IntervalSums> sums) {
      sums ? done(Descent::Parts{parts, std::move(*sums)}) : done(sums.error());
    });
  };
  store_.split_interval(order.interval, order.parts, alive_.guard(std::move(sum)));
}

void DescentRun::on_reply(const Result<IntervalReply>& reply) {
  if (!reply) return give(reply.error());
  auto listed = descent_.on_reply(*reply);
  if (!listed) return give(listed.error());
  unlisted_ = std::move(*listed);
  join_ = KeyJoin(settings_.token_of);
  const Status added = join_.add_theirs(reply->page.keys, true);
  added ? list_mine() : give(added.error());
}

void DescentRun::list_mine() {
  list_intervals(store_, alive_,
                 {unlisted_, settings_.token_of, settings_.max_keys, settings_.max_bytes},
                 std::bind_front(&DescentRun::on_listed, this));
}

void DescentRun::on_listed(const Result<ListReply>& mine) {
  if (!mine) return give(mine.error());
  if (mine->last) {
    unlisted_.clear();
  } else {
    const Bytes& key = mine->keys.back().key;
    drop_through(unlisted_, {keyspace_, settings_.token_of(key), key});
  }
  const Status added = join_.add_mine(mine->keys, unlisted_.empty());
  if (!added) return give(added.error());
  std::vector<KeyDifference> differences = join_.take();
  descent_.on_listed(mine->keys, differences.size());
  if (ended()) {
    for (const auto& [slot, changes] : changes_)
      index_.recount(keyspace_, slot, descent_.counted(slot), changes);
  }
  give(std::move(differences));
}

void DescentRun::give(Result<std::vector<KeyDifference>> differences) {
  std::exchange(done_, nullptr)(std::move(differences));
}

}  // namespace parley::repair
