#include "membership/driver/room_check.h"

#include <algorithm>
#include <utility>

#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

// The option counts only on the node that checks, which need not be the one that lacks the room.
Status naming_option(Status room, const std::string& checker) {
  if (room) return room;
  Error refusal = room.error();
  refusal.message += "; to begin anyway, set membership.check_room to false on " + checker;
  return refusal;
}

}  // namespace

RoomCheck::RoomCheck(const GossipWorld& world, runtime::Rpc& rpc)
    : world_(world), peers_(world.loop, rpc) {
  if (world_.start.disk_use)
    peers_.handlers().serve(kDiskUse, [this](Done) { return world_.start.disk_use(); });
}

// What joins a change that is under way is not checked, since that may be waiting for it.
void RoomCheck::guard(const ViewPtr& view, Proposal proposal, std::function<void(Proposal)> then) {
  if (!is_on() || view == nullptr || view->change != nullptr) return then(std::move(proposal));
  const AskOptions options{
      .timeout = proposal.timeout / 4, .local = Local::WithPeers, .only = &Member::serves};
  peers_.ask_all(*view, kDiskUse, {}, options,
                 [this, proposal = std::move(proposal), then = std::move(then),
                  begun = world_.loop.now()](const Answers<DiskUse>& answers) {
                   Disks disks;
                   for (const auto& [node, disk] : answers) {
                     if (disk) disks[node] = *disk;
                   }
                   Proposal guarded = proposal;
                   guarded.timeout -= std::min(world_.loop.now() - begun, proposal.timeout / 2);
                   guarded.edit = [edit = proposal.edit, disks,
                                   self = world_.local.self.address](Layout& layout) -> Status {
                     const Layout base = layout;
                     if (Status edited = edit(layout); !edited || base.is_changing()) return edited;
                     return naming_option(check_room(base, layout, disks), self);
                   };
                   then(std::move(guarded));
                 });
}

Status RoomCheck::check_growth(const Layout& layout,
                               const std::vector<Applicant>& applicants) const {
  if (!is_on()) return Done{};
  const Disks disks{{world_.local.self.node, world_.start.disk_use()}};
  return naming_option(check_room_to_join(layout, applicants, disks), world_.local.self.address);
}

void RoomCheck::check_join(const Endpoint& member, const NodeId& id, LayoutPtr layout,
                           std::vector<Applicant> applicants, std::function<void(Status)> done) {
  if (!is_on()) return done(Done{});
  auto check = [id, self = world_.local.self.address,
                disks = Disks{{world_.local.self.node, world_.start.disk_use()}},
                layout = std::move(layout), applicants = std::move(applicants),
                done = std::move(done)](const Result<DiskUse>& disk) mutable {
    if (disk) disks[id] = *disk;
    done(naming_option(check_room_to_join(*layout, applicants, disks), self));
  };
  peers_.calls().call(kDiskUse, {member}, {}, std::move(check));
}

}  // namespace parley::membership
