#include "membership/driver/joiner.h"

#include <utility>

#include "membership/driver/dismissal.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

constexpr Duration kJoinAskTimeout = 1s;
constexpr Duration kWaitingLogInterval = 10s;

}  // namespace

Joiner::Joiner(const GossipWorld& world, CopyGuard& guard, Founder& founder, Admissions& admissions,
               RoomCheck& room, std::function<void()> rearm)
    : world_(world),
      guard_(guard),
      founder_(founder),
      admissions_(admissions),
      room_(room),
      rearm_(std::move(rearm)) {}

void Joiner::start(bool gave_up) {
  const LocalMember& local = world_.local;
  JoinOptions options;
  options.self = local.self.node;
  options.self_at = local.self.peer();
  options.cluster_name = world_.start.cluster_name;
  options.seeds = world_.seeds();
  options.found = world_.start.found;
  options.replaces = world_.start.replaces;
  options.name = world_.start.name;
  options.dc = local.self.dc;
  options.seat = world_.start.seat;
  options.machine = world_.start.machine;
  options.copies = local.lacks_data;
  options.gave_up = gave_up;
  options.retry = world_.options.join_retry();
  options.takeover_timeout = world_.options.takeover_timeout();
  options.own_address = exclusive_address(world_.start);
  options.exclusion = world_.start.exclusion;
  if (!local.cluster.id.is_nil()) {
    // An earlier boot began this join. Whoever was a member then is as good as a seed.
    options.known = local.cluster.id;
    for (const auto& [node, record] : local.records.nodes()) {
      if (!record.ring.has_left()) options.members.push_back(record.peer());
    }
  }
  join_.emplace(std::move(options));
  JoinOutbox out;
  join_->on_tick(world_.loop.now(), out);
  carry_out(out);
}

void Joiner::tick() {
  if (!join_) return;
  JoinOutbox out;
  join_->set_seeds(world_.seeds());
  join_->on_tick(world_.loop.now(), out);
  carry_out(out);
}

void Joiner::carry_out(const JoinOutbox& out) {
  for (const Endpoint& seed : out.asks)
    ask(seed, join_->goes_by_names() ? "" : world_.start.replaces, &Join::on_ask_answer);
  for (const Endpoint& member : out.place_asks) ask(member, out.place_of, &Join::on_place_answer);
  if (out.exclusion) world_.start.save_exclusion(*out.exclusion, [] {});
  if (out.applies_to) apply_to(*out.applies_to);
  if (out.found) founder_.found();
  if (out.allocate) take_slots();
  if (out.member) {
    world_.local.is_member = true;
    if (resumes_) guard_.await_acceptance();
    world_.saver.save();
    world_.become_member();
  }
  if (out.refused) return world_.refuse({*out.refused});
  if (out.place) return take_place(*out.place);
  if (out.copies_first) return copy_first();
  log_waiting();
  rearm_();
}

void Joiner::ask(const Endpoint& node, const std::string& replaces,
                 decltype(&Join::on_ask_answer) on_answer) {
  const GossiperStart& start = world_.start;
  const NodeRecord& self = world_.local.self;
  JoinAsk question{self.node, start.cluster_name, join_->would_found(), to_text(self.peer()),
                   replaces,  start.features,     join_->waiting_for()};
  if (join_->goes_by_names()) question.name = start.name;
  world_.rpc.call(kJoinAsk, {node, {}, kJoinAskTimeout}, question,
                  [this, node, on_answer](const Result<JoinAskReply>& answer) {
                    JoinOutbox out;
                    std::invoke(on_answer, *join_, world_.loop.now(), node, answer, out);
                    carry_out(out);
                  });
}

Result<std::vector<Applicant>> Joiner::gather_further_nodes() {
  const GossiperStart& start = world_.start;
  if (start.machine.nodes < 2 || !join_->begins_machine()) return std::vector<Applicant>();
  if (!std::exchange(gathers_, true) && start.gathers)
    start.gathers(ring::machine_begun_by(start.self.node));
  return admissions_.gather(*join_->shown().layout.layout);
}

void Joiner::apply_to(const Endpoint& member) {
  const LocalMember& local = world_.local;
  const auto further = gather_further_nodes();
  if (JoinOutbox unused; !further)
    return join_->on_admission(world_.loop.now(), further.error(), unused);
  const NodeRecord self = with_seat(local.self, world_.start.seat);
  const JoinRequest request{join_->shown().cluster,
                            {with_name(self, world_.start.name),
                             static_cast<std::uint32_t>(world_.start.vnodes), local.voter.disk},
                            *further};
  const auto answered = [this](const Status& admitted) {
    JoinOutbox out;
    join_->on_admission(world_.loop.now(), admitted, out);
    carry_out(out);
  };
  const auto apply = [this, member, request, answered](const Status& has_room) {
    if (!has_room) return answered(has_room);
    world_.rpc.call(kLayoutJoin, {member}, request, answered);
  };
  // The first node of a machine knows best whether that has room for further ones.
  if (local.self.serves || !join_->begins_machine()) return apply(Done{});
  std::vector<Applicant> all = request.further;
  all.insert(all.begin(), request.applicant);
  room_.check_join(member, join_->shown().node, join_->shown().layout.layout, std::move(all),
                   apply);
}

void Joiner::take_slots() {
  LocalMember& local = world_.local;
  const JoinAskReply& shown = join_->shown();
  local.cluster.id = shown.cluster;
  if (!shown.cluster_key.empty()) local.cluster_key = shown.cluster_key;
  local.records.merge(shown.layout.layout);
  const NodeRecord* own = nullptr;
  for (const NodeRecord& record : shown.nodes) {
    if (record.node == local.self.node) {
      own = &record;
    } else {
      local.records.merge(record);
    }
  }
  for (const HeldKeyspace& keyspace : shown.keyspaces) local.records.merge(keyspace);
  const LayoutMember* named = local.records.layout()->find(local.self.node);
  if (own == nullptr || named == nullptr || own->ring.has_left())
    return rejoin_under_new_id(world_);
  resumes_ = named->disk != local.nonce;
  // Only the layout has the centre and the machine.
  local.self.ring = named->record.ring;
  local.keep_rack();
  if (!guard_.resume_from(*own, shown.node)) return;
  local.records.merge(local.self);
  world_.saver.save([this] {
    world_.rpc.update_identity();
    JoinOutbox out;
    join_->on_saved(out);
    carry_out(out);
  });
}

void Joiner::take_place(const JoinOutbox::Place& place) {
  const std::string at = to_text(place.member.peer());
  world_.log.info("join.takes_place", {{"of", place.member.node}, {"at", at}});
  if (place.member.peer() != world_.local.self.peer()) {
    world_.log.warn(
        "join.old_node_may_run",
        {{"at", at},
         {"advice",
          "that node must be stopped: if it is only cut off, it can go on serving by itself"}});
  }
  if (!place.further_seats.empty() && world_.start.replaces_machine)
    world_.start.replaces_machine(ring::machine_begun_by(place.member.node), place.further_seats);
  Refusal refusal{{ErrorCode::NotReady,
                   "this node is empty, and takes the place of the member that was at " + at}};
  refusal.later = place.generation;
  refusal.becomes = place.member.node;
  world_.refuse(refusal);
}

// The next boot keeps this one's id, and owns nothing before it has its share.
void Joiner::copy_first() {
  Refusal refusal{{ErrorCode::NotReady,
                   "the cluster holds data: this node copies its share before it takes part"}};
  refusal.later = world_.local.self.generation;
  refusal.becomes = world_.local.self.node;
  world_.refuse(refusal);
}

void Joiner::log_waiting() {
  const std::string& reason = join_->waiting_for();
  if (world_.local.is_member || reason.empty()) return;
  if (!logged_.is_due(reason, world_.loop.now(), kWaitingLogInterval)) return;
  world_.log.info("join.waiting", {{"for", reason}});
}

}  // namespace parley::membership
