#include "api/server/admin/stop_check.h"

#include "api/doctor/can_stop.h"
#include "api/server/admin/gather_facts.h"

namespace parley::api {
namespace {

constexpr Duration kMaxLinkRound = 3s;

using UnreachedByNode = PeerAnswers<std::vector<NodeId>>;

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

// The links come first, since they take longer, and hints and changes have to be the latest.
void check_stop(ClusterAdmin& admin, PeerRounds& rounds, LinkCheck& links,
                const membership::View& view, const client::StopQuestion& question,
                Duration timeout, const ClusterAdmin::Done<client::StopVerdict>& done) {
  const auto answers = std::make_shared<UnreachedByNode>();
  const auto judge = [&admin, answers, question, done](Result<doctor::Facts> facts) {
    if (!facts) return done(facts.error());
    done(doctor::judge_stop(stop_facts(admin, std::move(*facts), *answers), question));
  };
  const auto take = [&admin, answers, judge, timeout,
                     left = std::make_shared<int>(2)](UnreachedByNode more) {
    answers->merge(more);
    if (--*left == 0) gather_facts(admin, timeout / 2, nullptr, judge);
  };
  std::vector<NodeId> all;
  all.reserve(view.members.size());
  for (const membership::Member& member : view.members) all.push_back(member.record.node);
  const Duration round = std::min(timeout / 2, kMaxLinkRound);
  rounds.ask<std::vector<NodeId>>(view, runtime::Verb::PeerLinks, encode_node_ids(all), round,
                                  decode_node_ids, take);
  links.check(all, round / 2, [take, self = view.self](std::vector<NodeId> unreached) {
    take({{self, std::move(unreached)}});
  });
}

}  // namespace parley::api
