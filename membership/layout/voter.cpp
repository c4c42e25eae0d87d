#include "membership/layout/voter.h"

#include "membership/node_address.h"
#include "membership/peer_calls.h"

namespace parley::membership {
namespace {

// Members whose layouts differ exchange them again and again, so this ends soon after one stops.
constexpr Duration kForkTimeout = 30s;

}  // namespace

Voter::Voter(const LayoutWorld& world, VoterState& state) : world_(world), state_(state) {
  handlers_.serve(kLayoutVote, [this](const runtime::RpcRequest& in, const VoteRequest& request,
                                      const auto& respond) {
    if (world_.view() != nullptr) hear(in.from, request.base);
    vote(request, respond);
  });
  handlers_.serve(kLayoutLearn, std::bind_front(&Voter::learn, this));
}

Status Voter::check_ready() const {
  const auto view = world_.view();
  if (view == nullptr) return takes_no_part();
  if (world_.loop.now() >= forked_until_) return Done{};
  const Member* other = view->find(forked_with_);
  return Error{ErrorCode::Refused,
               "nothing can change, as this node and " +
                   (other != nullptr ? node_address(other->record) : to_text(forked_with_)) +
                   " have different layouts of one number: stop the nodes that ran on old copies "
                   "of their disks, and replace them"};
}

std::optional<NodeId> Voter::forked_with() const {
  return world_.loop.now() < forked_until_ ? std::optional(forked_with_) : std::nullopt;
}

bool Voter::has_forgotten() const {
  const auto view = world_.view();
  return view != nullptr && !view->layout_names_disk;
}

bool Voter::is_undecided() const { return state_.last.instance == world_.newest().digest; }

void Voter::hear(const NodeId& member, const LayoutNews& theirs) {
  if (theirs.layout != nullptr) world_.learn(theirs.layout);
  if (!theirs.contradicts(world_.newest())) return;
  const LayoutMember* sender = world_.newest().layout->find(member);
  if (sender == nullptr || sender->record.ring.has_left()) return;
  const Instant now = world_.loop.now();
  if (now >= forked_until_)
    world_.log.error("layout.forked", {{"number", theirs.version.number}, {"node", member}});
  forked_with_ = member;
  forked_until_ = now + kForkTimeout;
}

void Voter::vote(const VoteRequest& request, const std::function<void(Result<VoteReply>)>& done) {
  if (const Status ready = check_ready(); !ready) return done(ready.error());
  VoteReply reply{world_.newest().for_holder_of(request.base)};
  reply.boot = world_.boot_of_member(world_.view()->self);
  if (reply.base.digest != request.base.digest) return done(reply);
  reply.is_granted = state_.last.cast(request.base.digest, request.ballot, request.value);
  reply.counts = !has_forgotten() && !world_.may_run_twice();
  reply.vote = state_.last;
  if (!reply.is_granted || request.value != nullptr) reply.vote.value = nullptr;
  if (!reply.is_granted) return done(reply);
  ++state_.votes;
  world_.save(true, lifetime_.guard([done, reply] { done(reply); }));
}

void Voter::learn(const runtime::RpcRequest& request, const LayoutNews& theirs,
                  const std::function<void(Status)>& respond) {
  if (!world_.may_send_layout(request.caller))
    return respond(Error{ErrorCode::NotReady, "the sender is not the member whose id it has", 100});
  if (world_.view() == nullptr) return respond(check_ready().error());
  hear(request.from, theirs);
  world_.save(false, [respond] { respond(Done{}); });
}

}  // namespace parley::membership
