#include "api/admin/hint_drop.h"

#include "api/admin/cluster_admin_rows.h"
#include "api/admin/peer_calls.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"

namespace parley::api {
namespace {

std::string drop_failure(const membership::Member& holder, const Error& error) {
  const std::string address = node_address(holder.record);
  if (error.code != ErrorCode::NoAnswer) return address + " failed: " + error.message;
  return address + " did not answer, and may still be dropping (repeat it with a longer timeout)";
}

void end_hint_target(HintDrop drop, const membership::Answers<std::uint64_t>& answers) {
  if (const auto& local = answers.at(drop.view->self); !local) return drop.done(local);
  std::string failures;
  for (const auto& [holder, dropped] : answers) {
    drop.dropped += dropped ? *dropped : 0;
    if (!dropped) failures += "; " + drop_failure(*drop.view->find(holder), dropped.error());
  }
  if (!failures.empty()) {
    return drop.done(Error{ErrorCode::Unknown, "at least " + std::to_string(drop.dropped) +
                                                   " hints dropped" + failures});
  }
  if (drop.targets.empty()) return drop.done(drop.dropped);
  drop_everywhere(std::move(drop));
}

}  // namespace

Result<HintTargets> find_hint_targets(const membership::View& view, const std::string& text) {
  const auto found = find_target(view, text);
  if (!found && text.ends_with(".1")) {
    if (const auto first = find_named(view, text.substr(0, text.size() - 2)))
      return HintTargets{first};
  }
  if (!found) return found.error();
  const std::optional<NodeId> node = *found;
  if (!node || text == to_text(*node) || parse_endpoint(text)) return HintTargets{node};
  const auto nodes = with_further_nodes(*view.layout, {*node});
  return HintTargets(nodes.begin(), nodes.end());
}

void drop_everywhere(HintDrop drop) {
  const std::optional<NodeId> target = drop.targets.back();
  drop.targets.pop_back();
  const Duration timeout = std::max<Duration>((drop.deadline - drop.loop.now()) / 2, 1ms);
  drop.peers.ask_all(*drop.view, kPeerDropHints, target,
                     {.timeout = timeout, .local = Local::AfterPeers},
                     std::bind_front(end_hint_target, drop));
}

}  // namespace parley::api
