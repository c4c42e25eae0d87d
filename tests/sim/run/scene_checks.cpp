// What a scene looks at while time passes: the stores, clocks and bounds of its nodes.
#include <algorithm>
#include <cmath>

#include "tests/sim/run/scene.h"
#include "tests/sim/truth/ledger_tap.h"
#include "tests/sim/truth/node_metrics.h"
#include "tests/sim/truth/store_audit.h"
#include "tests/sim/truth/verdicts.h"
#include "tests/sim/world/store_tap.h"

namespace parley::sim {
namespace {

constexpr Duration kStopSlack = 1s;  // beyond serve.drain

}  // namespace

void Scene::listen(SimProcess& node) {
  node.tap = [this, &node](std::unique_ptr<storage::Store> store) {
    const auto contents = truth.contents(node.name());
    if (contents) history.excuses.end("unseen_rot", node.name(), world.now());
    const auto is_damaged = [](const auto& record) {
      return record.second.condition == storage::Condition::Damaged;
    };
    history.excuses.use_if("unaudited_sums",
                           !contents || std::ranges::any_of(contents->records, is_damaged));
    const auto wrong = [this, &node](const std::string& what) {
      fail("sums", "", "at a start of " + node.name() + ", " + what);
    };
    store = audit_store(std::move(store),
                        {contents ? std::optional(sums_of(contents->records)) : std::nullopt, wrong,
                         node.metrics(), report.counts});
    const auto& given = node.config().replication;
    const SiblingLedger::Limits limits{given.max_siblings(), given.max_set_bytes()};
    store =
        keep_ledger(std::move(store),
                    {node.name(), [this] { return world.now(); }, [&node] { return node.wall(); },
                     given.max_hint_age(), given.max_hint_bytes(), limits},
                    ledger);
    if (!options.watch) return store;
    return tap_store(std::move(store), node.name(), *options.watch,
                     [this](const std::string& line) {
                       changes.push_back({world.now(), line});
                     });
  };
}

bool Scene::has_one_view() const {
  const membership::LayoutPtr newest = layouts->ledger().newest();
  const auto goes = [](const auto& member) { return member.record.ring.goes(); };
  std::optional<std::uint64_t> digest;
  for (const auto& node : nodes) {
    if (is_lost(*node) || (injector && injector->supervisor().is_held_back(*node))) continue;
    const membership::ViewPtr view = node->ready() ? node->view() : nullptr;
    if (!view || view->change || std::ranges::any_of(view->members, goes)) return false;
    if (newest && view->layout->version != newest->version) return false;
    if (digest && *digest != view->view_digest) return false;
    digest = view->view_digest;
  }
  return !newest || is_settled(*newest);
}

// Further than clocks drift.
bool Scene::clocks_were_wrong() {
  const WallTime right = world.node("kj").loop().wall();
  for (const auto& node : nodes) {
    if (is_clock_sound(node->wall(), {right}, 1)) continue;
    clocks_were_wrong_ = true;
    ledger.note_wrong_clock(1ms * (node->wall().millis - right.millis), world.now());
  }
  return clocks_were_wrong_;
}

void Scene::look_at_clocks() {
  for (const auto& node : nodes) {
    const auto off = node->ready() ? node->metrics().total("membership_clock_off_milliseconds")
                                   : std::optional<double>();
    // Not at the very edge, where it may be right between two looks.
    const Duration most = node->config().membership.max_clock_offset() + 100ms;
    if (!off || std::abs(*off) <= static_cast<double>(to_millis(most))) {
      clock_off_.erase(node->name());
      continue;
    }
    ClockOff& known = clock_off_[node->name()];
    if (known.life != node->lives()) known = {node->lives(), world.now()};
  }
}

void Scene::check_bounds(SimProcess& node) {
  const auto since = node.stopping();
  const Duration most = node.config().serve.drain() + kStopSlack;
  if (since && world.now() > *since + most &&
      !history.excuses.use_if("paused_stop", node.host().paused_since(world.now() - most))) {
    fail("stop", "",
         node.address() + " is still stopping, " + std::to_string(to_millis(world.now() - *since)) +
             " ms after the signal");
  }
  if (!node.ready()) return;  // its floors may not be built yet
  for (const auto& line : past_bounds(node.metrics(), node.config(), nodes.size())) {
    fail("bounds", "", node.address() + ": " + line);
  }
}

}  // namespace parley::sim
