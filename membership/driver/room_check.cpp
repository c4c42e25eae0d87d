#include "membership/driver/room_check.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace parley::membership {
namespace {

constexpr Duration kDiskUseTimeout = 500ms;

}  // namespace

RoomCheck::RoomCheck(const GossipWorld& world, runtime::Rpc& rpc)
    : world_(world), rpc_(rpc), calls_(world.loop, rpc) {
  if (!world_.start.disk_use) return;
  rpc_.serve(runtime::Verb::DiskUse, runtime::Admission::Strangers,
             [this](const runtime::RpcRequest&, const runtime::Responder& respond) {
               respond(world_.start.disk_use().encode());
             });
}

RoomCheck::~RoomCheck() {
  if (world_.start.disk_use)
    rpc_.serve(runtime::Verb::DiskUse, runtime::Admission::Strangers, nullptr);
}

void RoomCheck::ask(const std::map<NodeId, Endpoint>& members, Duration timeout,
                    std::function<void(const Disks&)> done) {
  struct Round {
    Disks disks;
    std::size_t waiting;
    std::function<void(const Disks&)> done;
  };
  const auto round = std::make_shared<Round>(
      Round{{{world_.local.self.node, world_.start.disk_use()}}, members.size(), std::move(done)});
  if (members.empty()) return round->done(round->disks);
  for (const auto& [node, peer] : members) {
    calls_.call(peer, runtime::Verb::DiskUse, {}, {.timeout = timeout},
                [round, id = node](const Result<Bytes>& answer) {
                  const auto disk = answer ? DiskUse::decode(*answer) : answer.error();
                  if (disk) round->disks[id] = *disk;
                  if (--round->waiting == 0) round->done(round->disks);
                });
  }
}

// What joins a change that is under way is not checked, since that may be waiting for it.
void RoomCheck::guard(const ViewPtr& view, Proposal proposal, std::function<void(Proposal)> then) {
  if (!is_on() || view == nullptr || view->change != nullptr) return then(std::move(proposal));
  std::map<NodeId, Endpoint> members;
  for (const Member& member : view->members) {
    if (member.record.node != view->self && member.serves() && member.record.has(Feature::Release5))
      members[member.record.node] = member.record.peer();
  }
  const Duration timeout = std::min(kDiskUseTimeout, proposal.timeout / 4);
  ask(members, timeout,
      [this, proposal = std::move(proposal), then = std::move(then),
       begun = world_.loop.now()](const Disks& disks) {
        Proposal guarded = proposal;
        guarded.timeout -= std::min(world_.loop.now() - begun, proposal.timeout / 2);
        guarded.edit = [edit = proposal.edit, disks](Layout& layout) -> Status {
          const Layout base = layout;
          if (Status edited = edit(layout); !edited || base.is_changing()) return edited;
          return check_room(base, layout, disks);
        };
        then(std::move(guarded));
      });
}

Status RoomCheck::check_growth(const Layout& layout,
                               const std::vector<Applicant>& applicants) const {
  if (!is_on()) return Done{};
  return check_room_to_join(layout, applicants,
                            {{world_.local.self.node, world_.start.disk_use()}});
}

void RoomCheck::check_join(const Endpoint& member, const NodeId& id, LayoutPtr layout,
                           std::vector<Applicant> applicants, std::function<void(Status)> done) {
  if (!is_on() || layout == nullptr) return done(Done{});
  ask({{id, member}}, kDiskUseTimeout,
      [layout = std::move(layout), applicants = std::move(applicants), done = std::move(done)](
          const Disks& disks) { done(check_room_to_join(*layout, applicants, disks)); });
}

}  // namespace parley::membership
