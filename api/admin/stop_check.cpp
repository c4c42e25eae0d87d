#include "api/admin/stop_check.h"

#include <set>

#include "api/admin/gather_facts.h"
#include "api/doctor/can_stop.h"
#include "membership/peer_calls.h"

namespace parley::api {
namespace {

constexpr Duration kMaxLinkRound = 3s;

using UnreachedByNode = membership::Answers<std::vector<NodeId>>;

doctor::StopFacts stop_facts(ClusterAdmin& admin, doctor::Facts known,
                             const UnreachedByNode& answers) {
  doctor::StopFacts facts{std::move(known)};
  if (auto log = admin.keyspace(std::string(membership::kSystemKeyspace)))
    facts.live_keyspaces.push_back(std::move(*log));
  for (const auto& [node, unreached] : answers) {
    if (!unreached) continue;
    facts.reports.push_back({to_text(node)});
    for (const NodeId& other : *unreached) facts.reports.back().unreached.push_back(to_text(other));
  }
  return facts;
}

}  // namespace

StopCheck::StopCheck(runtime::Loop& loop, runtime::Rpc& rpc,
                     std::function<membership::ViewPtr()> view)
    : loop_(loop), view_(std::move(view)), peers_(loop, rpc) {
  peers_.handlers().serve(membership::kPeerLinks, std::bind_front(&StopCheck::check_links, this));
}

// The links come first, since they take longer, and hints and changes have to be the latest.
void StopCheck::check(ClusterAdmin& admin, const membership::View& view,
                      const client::StopQuestion& question, Duration timeout,
                      const ClusterAdmin::Done<client::StopVerdict>& done) {
  const auto judge = [&admin, question, timeout, done](const UnreachedByNode& answers) {
    gather_facts(admin, timeout / 2, nullptr, [&admin, answers, question, done](auto facts) {
      if (!facts) return done(facts.error());
      done(doctor::judge_stop(stop_facts(admin, std::move(*facts), answers), question));
    });
  };
  std::vector<NodeId> all;
  all.reserve(view.members.size());
  for (const membership::Member& member : view.members) all.push_back(member.record.node);
  peers_.ask_all(
      view, membership::kPeerLinks, all,
      {.timeout = std::min(timeout / 2, kMaxLinkRound), .local = membership::Local::WithPeers},
      judge);
}

// The reply names those of `nodes` that are silent, or that are not serving members.
void StopCheck::check_links(const runtime::RpcRequest& in, const std::vector<NodeId>& nodes,
                            const ClusterAdmin::Done<std::vector<NodeId>>& done) {
  std::set<NodeId> unreached(nodes.begin(), nodes.end());
  const membership::ViewPtr view = view_();
  if (view == nullptr) return done(std::vector(unreached.begin(), unreached.end()));
  unreached.erase(view->self);
  const auto is_named = [&unreached](const membership::Member& member) {
    return member.serves() && unreached.contains(member.record.node);
  };
  const auto report = [unreached, done](const membership::Answers<Done>& answers) mutable {
    for (const auto& [node, answer] : answers) {
      if (answer) unreached.erase(node);
    }
    done(std::vector(unreached.begin(), unreached.end()));
  };
  peers_.ask_all(*view, membership::kClock, {},
                 {.timeout = (in.deadline - loop_.now()) / 2, .only = is_named}, report);
}

}  // namespace parley::api
