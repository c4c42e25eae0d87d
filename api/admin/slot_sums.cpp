#include "api/admin/slot_sums.h"

#include <algorithm>
#include <set>

#include "api/admin/peer_calls.h"
#include "repair/anti_entropy/slot_index.h"
#include "replication/replica_plan.h"

namespace parley::api {
namespace {

constexpr std::size_t kMaxSummings = 8;

// Those from `first` on that the store takes in one call: they are in order, and in one slot.
std::vector<storage::KeyInterval> next_intervals(const SumsQuestion& question, std::size_t first,
                                                 storage::KeyspaceNumber keyspace) {
  std::vector<storage::KeyInterval> out;
  for (std::size_t i = first; i < question.size() && question.slot(i) == question.slot(first);
       ++i) {
    const client::KeyInterval& one = question.intervals[i];
    storage::KeyInterval next{{keyspace, one.after.token, one.after.key}, std::nullopt};
    if (!one.ends_ring()) next.last = storage::RecordKey{keyspace, one.last.token, one.last.key};
    if (!out.empty() && (!out.back().last || next.after < out.back().last)) break;
    out.push_back(std::move(next));
  }
  return out;
}

// Sums need majorities, whatever the level of the reads.
replication::Level majority_level(std::string_view text) {
  using Kind = replication::Level::Kind;
  const auto level = replication::parse_level(text);
  switch (level ? level->kind : Kind::Quorum) {
    case Kind::Quorum:
    case Kind::Serial: return {Kind::Quorum};
    case Kind::All:
    case Kind::EachQuorum: return {Kind::EachQuorum};
    default: return {Kind::LocalQuorum};
  }
}

struct SummedSlot {
  membership::Owners owners;
  membership::OwnerMask uncounted = 0;             // by the level
  std::optional<replication::Quorum> quorum = {};  // only with data centres
};

SummedSlot plan_sum(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                    Slot slot, const replication::Level& level) {
  SummedSlot out{owners_of(view, keyspace, slot)};
  if (!view.has_dcs()) return out;
  const auto plan = plan_slot(view, keyspace.id, slot, level);
  if (!plan || plan->refusal) return {};
  out.uncounted =
      replication::Quorum::where(plan->owners, [](const auto& one) { return !one.counts; });
  out.quorum = plan->quorum();
  return out;
}

struct SumsRound {
  membership::ViewPtr view;
  SumsQuestion question;
  std::vector<SummedSlot> slots = {};

  // Returns the owners whose sums count.
  std::set<NodeId> counted_owners() const {
    std::set<NodeId> nodes;
    for (const SummedSlot& slot : slots) {
      for (std::size_t i = 0; i < slot.owners.nodes.size(); ++i) {
        if ((slot.uncounted >> i & 1U) == 0) nodes.insert(slot.owners.nodes[i]);
      }
    }
    return nodes;
  }

  Result<client::SlotSums> result(const membership::Answers<NodeSums>& answers) const {
    client::SlotSums out{to_text(question.keyspace), std::vector<client::SlotSum>(slots.size())};
    for (std::size_t i = 0; i < slots.size(); ++i) {
      const Slot slot = question.slot(i);
      membership::OwnerMask lacking = slots[i].uncounted;
      for (std::size_t place = 0; place < slots[i].owners.nodes.size(); ++place) {
        if (membership::lacks_slot(*view, slots[i].owners.nodes[place], slot))
          lacking |= 1U << place;
      }
      out.slots[i] =
          agree_on_sum(slots[i].owners, lacking, answers, i, question.placement, slots[i].quorum);
    }
    if (question.intervals.empty() || std::ranges::any_of(out.slots, &client::SlotSum::is_agreed))
      return out;
    // The caller is to know when asking for smaller intervals would not help.
    for (const auto& [node, answer] : answers) {
      if (answer) continue;
      if (answer.error().code == ErrorCode::Overloaded) return answer.error();
      return Error{ErrorCode::Unavailable, "too few owners have sums: " + answer.error().message};
    }
    return out;
  }
};

}  // namespace

struct SlotSumService::Summing {
  SumsQuestion question;
  Instant deadline;
  Answered done;
  NodeSums sums = {};
};

SlotSumService::SlotSumService(World world)
    : world_(std::move(world)), peers_(world_.loop, world_.rpc) {
  for (const SumsCall& call : {kPeerSlotSums, kPeerIntervalSums})
    peers_.handlers().serve(call, std::bind_front(&SlotSumService::answer, this));
}

void SlotSumService::gather(const std::string& keyspace, std::uint32_t first, std::uint32_t count,
                            std::string_view level, Duration timeout, Gathered done) {
  const SumsQuestion question{{}, 0, first, count};
  if (!question.is_in_range()) {
    return done(invalid("ask for at most " + std::to_string(kMaxSummedSlots) + " slots below " +
                        std::to_string(kSlotCount)));
  }
  ask_owners(keyspace, kPeerSlotSums, question, level, timeout, std::move(done));
}

void SlotSumService::gather(const std::string& keyspace, std::vector<client::KeyInterval> intervals,
                            std::string_view level, Duration timeout, Gathered done) {
  if (!can_be_summed(intervals)) return done(wrong_intervals());
  ask_owners(keyspace, kPeerIntervalSums, {{}, 0, 0, 0, std::move(intervals)}, level, timeout,
             std::move(done));
}

void SlotSumService::ask_owners(const std::string& keyspace, const SumsCall& call,
                                SumsQuestion question, std::string_view level, Duration timeout,
                                Gathered done) {
  const auto view = world_.serving_view();
  if (view == nullptr) return done(Error{ErrorCode::NotReady, "this node does not serve now", 500});
  const auto* record = view->keyspace(keyspace.empty() ? "default" : keyspace);
  if (record == nullptr) return done(Error{ErrorCode::NotFound, "there is no such keyspace"});
  question.keyspace = record->id;
  question.placement = membership::placement_tag(*view);
  const auto round = std::make_shared<SumsRound>(SumsRound{view, question});
  const replication::Level majority = majority_level(level);
  round->slots.reserve(question.size());
  for (std::size_t i = 0; i < question.size(); ++i)
    round->slots.push_back(plan_sum(*view, *record, question.slot(i), majority));
  const auto counts = [owners = round->counted_owners()](const membership::Member& member) {
    return member.serves() && owners.contains(member.record.node);
  };
  peers_.ask_all(
      *view, call, question, {.timeout = timeout / 2, .local = Local::WithPeers, .only = counts},
      [round, done = std::move(done)](const auto& answers) { done(round->result(answers)); });
}

// A write that was acknowledged from memory is in the sums only after its commit.
void SlotSumService::answer(const SumsQuestion& question, Answered done) {
  if (question.intervals.empty()) {
    return world_.store.after_commits(
        lifetime_.guard([this, question, done = std::move(done)] { done(local_sums(question)); }));
  }
  if (summings_ >= kMaxSummings)
    return done(Error{ErrorCode::Overloaded, "too many backups are under way", 100});
  ++summings_;
  auto ended = [this, done = std::move(done)](Result<NodeSums> sums) {
    --summings_;
    done(std::move(sums));
  };
  const auto summing = std::make_shared<Summing>(
      Summing{question, world_.loop.now() + kPeerIntervalSums.max_timeout, std::move(ended)});
  world_.store.after_commits(lifetime_.guard([this, summing] { sum_next_slot(summing); }));
}

// The view is checked after the last slot too, since reading takes time and may meet damage.
void SlotSumService::sum_next_slot(const std::shared_ptr<Summing>& summing) {
  const SumsQuestion& question = summing->question;
  const auto view = view_for(question);
  if (!view) return summing->done(view.error());
  const std::size_t next = summing->sums.slots.size();
  if (next == question.size()) return summing->done(std::move(summing->sums));
  if (world_.loop.now() >= summing->deadline)
    return summing->done(Error{ErrorCode::Expired, "the disk is too slow"});
  world_.store.sum_intervals(
      next_intervals(question, next, (*view)->keyspace(question.keyspace)->number),
      lifetime_.guard([this, summing](const Result<std::vector<storage::IntervalSum>>& sums) {
        if (!sums) return summing->done(sums.error());
        for (const storage::IntervalSum& one : *sums) summing->sums.slots.push_back({one.sum, 0});
        sum_next_slot(summing);
      }));
}

Result<membership::ViewPtr> SlotSumService::view_for(const SumsQuestion& question) const {
  auto view = world_.serving_view();
  const auto* self = view == nullptr ? nullptr : view->find(view->self);
  if (self == nullptr || world_.repair.slot_index() == nullptr)
    return Error{ErrorCode::NotReady, "this node has no slot sums yet"};
  // A damaged record counts in no sum, as if its write had never come.
  if (world_.repair.has_damage()) return Error{ErrorCode::Damaged, "this node has damaged records"};
  const auto* keyspace = view->keyspace(question.keyspace);
  if (keyspace == nullptr || keyspace->is_dropped() ||
      membership::placement_tag(*view) != question.placement)
    return Error{ErrorCode::WrongRing, "the keyspace or its owners differ here"};
  return view;
}

Result<NodeSums> SlotSumService::local_sums(const SumsQuestion& question) const {
  const auto checked = view_for(question);
  if (!checked) return checked.error();
  const membership::View& view = **checked;
  const repair::SlotIndex& index = *world_.repair.slot_index();
  const storage::KeyspaceNumber keyspace = view.keyspace(question.keyspace)->number;
  NodeSums out{view.find(view.self)->record.generation,
               std::vector<NodeSums::Entry>(question.count)};
  for (std::uint32_t i = 0; i < question.count; ++i) {
    const Slot slot = question.slot(i);
    out.slots[i] = {index.sum(keyspace, slot), index.slot_changes(keyspace, slot)};
  }
  return out;
}

}  // namespace parley::api
