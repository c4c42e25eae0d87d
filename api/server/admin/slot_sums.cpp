#include "api/server/admin/slot_sums.h"

#include <set>

#include "repair/anti_entropy/slot_index.h"

namespace parley::api {
namespace {

// A slower owner is left out. At worst its slots are then read again.
constexpr Duration kMaxSumsWait = 500ms;

struct SumsRound {
  membership::ViewPtr view;
  SumsQuestion question;
  std::vector<membership::Owners> owners = {};  // of each slot
  PeerAnswers<NodeSums> answers = {};

  // A view with only the members that are to be asked.
  membership::View asked() const {
    std::set<NodeId> nodes;
    for (const auto& slot : owners) nodes.insert(slot.nodes.begin(), slot.nodes.end());
    membership::View out;
    out.self = view->self;
    for (const membership::Member& member : view->members) {
      if (member.serves() && nodes.contains(member.record.node)) out.members.push_back(member);
    }
    return out;
  }

  client::SlotSums result() const {
    client::SlotSums out{to_text(question.keyspace), std::vector<client::SlotSum>(owners.size())};
    // Without a layout, the owners in a change include nodes that do not count yet.
    if (view->layout == nullptr && view->change != nullptr) return out;
    for (std::size_t i = 0; i < owners.size(); ++i) {
      const auto slot = static_cast<Slot>(question.first + i);
      membership::OwnerMask lacking = 0;
      for (std::size_t place = 0; place < owners[i].nodes.size(); ++place) {
        if (membership::lacks_slot(*view, owners[i].nodes[place], slot)) lacking |= 1U << place;
      }
      out.slots[i] = agree_on_sum(owners[i], lacking, answers, i, question.placement);
    }
    return out;
  }
};

}  // namespace

SlotSumService::SlotSumService(World world)
    : world_(std::move(world)), rounds_(world_.loop, world_.rpc) {
  world_.rpc.serve(
      runtime::Verb::PeerSlotSums, runtime::Admission::Members,
      lifetime_.guard([this](const runtime::RpcRequest& in, const runtime::Responder& respond) {
        const auto question = decode_sums_question(in.body);
        if (!question) return respond(question.error());
        answer(*question, [respond](const Result<NodeSums>& sums) {
          respond(sums ? Result<Bytes>(encode_node_sums(*sums)) : sums.error());
        });
      }));
}

SlotSumService::~SlotSumService() {
  world_.rpc.serve(runtime::Verb::PeerSlotSums, runtime::Admission::Members, nullptr);
}

void SlotSumService::gather(const std::string& keyspace, std::uint32_t first, std::uint32_t count,
                            Duration timeout, std::function<void(Result<client::SlotSums>)> done) {
  const auto view = world_.serving_view();
  if (view == nullptr || view->ring == nullptr)
    return done(Error{ErrorCode::NotReady, "this node does not serve now", 500});
  const auto* record = view->keyspace(keyspace.empty() ? "default" : keyspace);
  if (record == nullptr) return done(Error{ErrorCode::NotFound, "there is no such keyspace"});
  const SumsQuestion question{record->id, membership::placement_tag(*view), first, count};
  if (!question.is_in_range()) {
    return done(invalid("ask for at most " + std::to_string(kMaxSummedSlots) + " slots below " +
                        std::to_string(kSlotCount)));
  }
  const auto round = std::make_shared<SumsRound>(SumsRound{view, question});
  round->owners.reserve(count);
  for (std::uint32_t i = 0; i < count; ++i)
    round->owners.push_back(membership::owners_of(*view, *record, static_cast<Slot>(first + i)));
  rounds_.ask<NodeSums>(round->asked(), runtime::Verb::PeerSlotSums, encode_sums_question(question),
                        std::min<Duration>(kMaxSumsWait, timeout / 2), decode_node_sums,
                        [this, round, done = std::move(done)](PeerAnswers<NodeSums> answers) {
                          round->answers = std::move(answers);
                          answer(round->question, [round, done](Result<NodeSums> own) {
                            round->answers.emplace(round->view->self, std::move(own));
                            done(round->result());
                          });
                        });
}

// A write that was acknowledged from memory is in the sums only after its commit.
void SlotSumService::answer(const SumsQuestion& question,
                            std::function<void(Result<NodeSums>)> done) {
  world_.store.after_commits(
      lifetime_.guard([this, question, done = std::move(done)] { done(own_sums(question)); }));
}

Result<NodeSums> SlotSumService::own_sums(const SumsQuestion& question) const {
  const auto view = world_.serving_view();
  const auto* self = view == nullptr ? nullptr : view->find(view->self);
  const repair::SlotIndex* index = world_.repair.slot_index();
  if (self == nullptr || view->ring == nullptr || index == nullptr)
    return Error{ErrorCode::NotReady, "this node has no slot sums yet"};
  // A damaged record counts in no sum, as if its write had never come.
  if (world_.repair.has_damage()) return Error{ErrorCode::Damaged, "this node has damaged records"};
  const auto* keyspace = view->keyspace(question.keyspace);
  if (keyspace == nullptr || keyspace->is_dropped() ||
      membership::placement_tag(*view) != question.placement)
    return Error{ErrorCode::WrongRing, "the keyspace or its owners differ here"};
  NodeSums out{self->record.generation, std::vector<NodeSums::Entry>(question.count)};
  for (std::uint32_t i = 0; i < question.count; ++i) {
    const auto slot = static_cast<Slot>(question.first + i);
    out.slots[i] = {index->sum(keyspace->number, slot),
                    index->slot_changes(keyspace->number, slot)};
  }
  return out;
}

}  // namespace parley::api
