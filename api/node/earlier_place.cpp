#include "api/node/earlier_place.h"

#include <algorithm>
#include <utility>

#include "api/node/ring_entry.h"
#include "membership/machine_majority.h"

namespace parley::api {

EarlierPlace::EarlierPlace(EarlierPlaceWorld world)
    : world_(std::move(world)), patience_(world_.loop) {}

void EarlierPlace::start() {
  world_.log.info("node.may_run_twice", {{"earlier", *world_.gossiper.earlier_place()},
                                         {"patience_ms", to_millis(world_.patience)}});
  // No comparison begins before the survey is over, however long it takes.
  world_.store.when_surveyed(lifetime_.guard([this] { wait_for_others(); }));
  world_.repair.when_compared(lifetime_.guard([this] { compare_again(); }));
}

// A replica that is lost for ever must not keep this node away.
void EarlierPlace::wait_for_others() {
  if (!world_.gossiper.may_run_twice()) return;
  patience_.after(world_.patience, [this] {
    world_.log.warn("node.serves_in_doubt", {{"state", state()}});
    end();
  });
}

// Each member has compared itself with this process, so it holds with this one. But those that were
// the first to do so may have got something since from one that still counted on the other process.
void EarlierPlace::compare_again() {
  if (world_.gossiper.may_run_twice()) {
    world_.repair.when_compared_anew(lifetime_.guard([this] { end(); }));
  }
}

void EarlierPlace::end() {
  patience_.cancel();
  if (world_.gossiper.may_run_twice()) world_.serves();
}

std::string EarlierPlace::state() const {
  return "a process may run with a copy of this disk at " +
         to_text(*world_.gossiper.earlier_place()) + ": " +
         describe(world_.repair.comparisons(), world_.gossiper.view());
}

std::optional<std::string> awaits_majority(const membership::Gossiper& gossiper, Duration uptime,
                                           Duration timeout) {
  if (uptime >= timeout || !gossiper.earlier_place()) return std::nullopt;
  auto rows = gossiper.gossip();
  const auto has_heard_most = [&rows] {
    membership::MachineMajority heard;
    for (const auto& row : rows) heard.add_voter(row.member.record, row.last_heard_ms >= 0);
    return heard.is_reached();
  };
  if (has_heard_most()) return std::nullopt;
  std::erase_if(rows, [view = gossiper.view()](const auto& row) {
    return view != nullptr && !view->is_local(row.member.record.node);
  });
  if (has_heard_most()) return std::nullopt;
  return "it has a new address, and looks for a majority of the members for up to " +
         duration_text(timeout);
}

}  // namespace parley::api
