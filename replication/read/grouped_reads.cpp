#include "replication/read/grouped_reads.h"

#include <algorithm>
#include <utility>

#include "replication/read/read_reply.h"

namespace parley::replication {
namespace {

// What the reply to a group says to one of its gets.
Result<bool> answer_to(std::size_t get, const Result<ConfirmReply>& reply) {
  if (reply) return static_cast<bool>(reply->is_same[get]);
  if (ReadGrouping::is_owner_failure(reply.error())) return reply.error();
  return false;
}

}  // namespace

GroupedReads::Group::Group(Member& first, Instant now, const ReplicationWorld& world)
    : view(std::move(first.view)),
      plan(std::move(first.plan)),
      confirmer(first.confirmer),
      begun(now),
      work(world.rpc.fence().token()),
      hedge_timer(world.loop) {}

Stall GroupedReads::Group::stall(Instant now) const {
  return now - begun >= Stall::kMin ? Stall{now - begun, {to().node}} : Stall{};
}

OpenQuestion GroupedReads::Group::question_of(const Get& get, Instant now) const {
  return {to().node, plan.ring_digest, get.own.digest, stall(now)};
}

GroupedReads::GroupedReads(Coordination& parts, PassOn pass_on, std::function<void()> answered)
    : parts_(parts), pass_on_(std::move(pass_on)), answered_(std::move(answered)) {}

std::optional<GroupedReads::Member> GroupedReads::take(const ReadRequest& request, Instant now) {
  auto view = parts_.world.view();
  if (view == nullptr) return std::nullopt;
  const auto way = grouping_.choose(request, parts_.world.options.read_hedge(), now);
  if (way == ReadGrouping::Way::First) parts_.world.loop.post(alive_.guard([this] { end_turn(); }));
  if (way != ReadGrouping::Way::Group) return std::nullopt;
  auto member = prepare(request, std::move(view), now);
  member ? grouping_.grouped() : grouping_.declined(now);
  return member;
}

std::optional<GroupedReads::Member> GroupedReads::prepare(const ReadRequest& request,
                                                          membership::ViewPtr view, Instant now) {
  if (key_trouble(parts_.world.options, request.key)) return std::nullopt;
  auto plan = plan_read(*view, request.keyspace, request.key, request.level);
  if (!plan || !ReadGrouping::allows(*plan)) return std::nullopt;
  parts_.replica.expect(plan->key.token);
  const auto to = ReadGrouping::confirmer(*plan, parts_.slow_owners.reading_order(*plan, now));
  if (!to) return std::nullopt;
  parts_.replica.expect(plan->key.token);  // each call prefetches more
  auto own = parts_.peers.known_copy(*plan, Throttles::kUncountedBytes);
  if (!own || !*own || !ReadGrouping::allows(**own)) return std::nullopt;
  return Member{std::move(view), std::move(*plan), *to, std::move(**own)};
}

void GroupedReads::add(ReadRequest&& request, Member&& member, Done done, Instant now) {
  auto place = std::ranges::find_if(unsent_, [&](Place one) {
    const Group& group = groups_[one];
    return group.to().node == member.plan.owners[member.confirmer].node &&
           group.plan.keyspace == request.keyspace && group.view == member.view;
  });
  if (place == unsent_.end()) place = unsent_.insert(place, groups_.add(member, now, parts_.world));
  Group& group = groups_[*place];
  group.key_bytes += request.key.size();
  if (group.gets.empty()) group.gets.reserve(16);
  group.gets.push_back({std::move(request), std::move(member.own), std::move(done)});
  ++under_way_;
  if (group.gets.size() < kMaxConfirmKeys && group.key_bytes < kMaxKeyBytes) return;
  send(*place);
  unsent_.erase(place);
}

void GroupedReads::end_turn() {
  grouping_.end_turn();
  for (const Place place : unsent_) send(place);
  unsent_.clear();
}

void GroupedReads::send(Place place) {
  Group& group = groups_[place];
  ConfirmRequest request{group.plan.keyspace};
  request.copies.reserve(group.gets.size());
  Instant deadline{};
  for (const Get& get : group.gets) {
    request.copies.push_back({get.request.key, get.own.digest});
    deadline = std::max(deadline, get.request.deadline);
  }
  grouped_.add(group.gets.size());
  parts_.peers.confirm_copies(
      group.to(), group.plan, request, deadline,
      alive_.guard([this, place](const Result<ConfirmReply>& reply) { on_reply(place, reply); }));
  group.hedge_timer.at(group.begun + parts_.world.options.read_hedge(),
                       [this, &group] { on_late(group); });
}

// Each operation hedges by itself, and still takes the answer to the group if that comes first.
void GroupedReads::on_late(Group& group) {
  const Instant now = parts_.world.loop.now();
  for (Get& get : std::exchange(group.gets, {}))
    pass_on(get, true, &group.late.emplace_back(group.question_of(get, now)));
  group.work = nullptr;
}

// Whoever gets a reply may destroy the node, so each step first looks whether that has happened.
void GroupedReads::on_reply(Place place, const Result<ConfirmReply>& reply) {
  Group& group = groups_[place];
  const Instant now = parts_.world.loop.now();
  std::vector<Get> gets = std::move(group.gets);
  const std::vector<OpenQuestion> late = std::move(group.late);
  auto answer = alive_.guard([&](std::size_t i) {
    const Result<bool> is_same = answer_to(i, reply);
    if (is_same && !*is_same) {
      missed_.add();
      grouping_.missed(now);
    }
    if (late.empty()) return end_get(group, gets[i], is_same, now);
    if (late[i].on_answer) late[i].on_answer(is_same);
  });
  auto erase = alive_.guard([this, place] { groups_.erase(place); });
  for (std::size_t i = 0; i < gets.size() + late.size(); ++i) answer(i);
  erase();
}

void GroupedReads::end_get(const Group& group, Get& get, const Result<bool>& is_same, Instant now) {
  if (!is_same) {
    OpenQuestion question = group.question_of(get, now);
    pass_on(get, false, &question);
    if (question.on_answer) question.on_answer(is_same);
    return;
  }
  if (!*is_same) return pass_on(get, false, nullptr);
  auto reply = read_reply(*group.view, get.request, *get.own.set, {},
                          parts_.world.rpc.fence().numbers().horizon);
  if (!reply) return pass_on(get, false, nullptr);
  if (reply->values.size() > 1) parts_.metrics.sibling_reads.add();
  reply->level = get.request.level;
  reply->required = reply->asked = reply->answered = reply->agreed = 2;
  reply->stall = group.stall(now);
  --under_way_;
  answered_();
  get.done(std::move(*reply), get.request.key);
}

void GroupedReads::pass_on(Get& get, bool is_late, OpenQuestion* question) {
  --under_way_;
  auto then = [done = std::move(get.done), key = get.request.key](ReadReply&& reply) {
    done(std::move(reply), key);
  };
  pass_on_(std::move(get.request), std::move(then), is_late, question);
}

}  // namespace parley::replication
