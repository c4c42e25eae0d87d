#include "tests/sim/restore/restore_cluster.h"

#include "api/schema/client_codec.h"
#include "base/check.h"
#include "membership/layout/dc_edits.h"
#include "membership/layout/keyspace_edits.h"
#include "tests/sim/run/option_draw.h"

namespace parley::sim {
namespace {

constexpr Duration kRestoreSettleTimeout = 240s, kSnapshotTimeout = 10s;
// The members then hear of a snapshot at times that differ by more than a batch takes.
constexpr std::uint64_t kMaxRestoreDelayMs = 120;

// These runs are about the pairs of few features, so each is drawn often.
bool draw_often(const Scene& scene, const RunOptions& run, Feature feature, std::uint64_t of_four) {
  const auto given = run.features.find(feature);
  if (given != run.features.end()) return given->second;
  return scene.draw("restore has " + to_text(std::set{feature})).below(4) < of_four;
}

}  // namespace

RestoreCluster::RestoreCluster(Scene& scene, const RunOptions& run)
    : scene_(scene),
      random_(scene.draw("cluster to restore")),
      has_dcs_(draw_often(scene, run, Feature::Dcs, 2)),
      has_purges_(draw_often(scene, run, Feature::Purges, 3)),
      has_delays_(draw_often(scene, run, Feature::Delays, 3)),
      racks_(draw_often(scene, run, Feature::Racks, 2) ? 2 + random_.below(2) : 0),
      east_nodes_(run.nodes.value_or(3 + random_.below(has_dcs_ ? 2 : 4))) {}

SimProcess& RestoreCluster::add_node(bool is_west) {
  const std::string address = "127.0.0." + std::to_string(nodes_.size() + 1);
  const std::vector<Endpoint> seeds{{"127.0.0.1", 7401}, {"127.0.0.2", 7401}, {"127.0.0.3", 7401}};
  SimProcess& node = *nodes_.emplace_back(std::make_unique<SimProcess>(
      scene_.world, scene_.kj, scene_.vfs, address, seeds, scene_.draw(address), scene_.log()));
  node::NodeConfig& config = node.config();
  PARLEY_CHECK(config.storage.memory_bytes.set(10_KiB).ok());
  turn_purges(config, has_purges_);
  config.conflict_rule = scene_.rule();
  if (has_dcs_) config.dc = is_west ? "west" : "east";
  if (has_racks()) config.rack = "r" + std::to_string(nodes_.size() % racks_);
  node.disk().has_hard_links = true;
  node.disk_delay = [delay = 1ms * random_.below(8)] { return Duration(delay); };
  for (const SimProcess* other : has_delays_ ? members_ : Nodes()) {
    for (const auto& [from, to] :
         {std::pair(address, other->address()), {other->address(), address}}) {
      const auto delay = random_.below(3) == 0 ? random_.below(kMaxRestoreDelayMs) : 0;
      scene_.world.sites().set_link_delay(from, to, 1ms * delay);
    }
  }
  tell("start " + address + " " + config.dc + " " + config.rack);
  scene_.report.nodes = nodes_.size();
  return *members_.emplace_back(&node);
}

bool RestoreCluster::form() {
  while (members_.size() < east_nodes_) add_node(false);
  if (!must_settle("at its founding")) return false;
  if (!has_dcs_) return true;
  if (!must_choose([](auto& layout) { return add_dc(layout, "west", "east"); })) return false;
  for (auto left = 2 + random_.below(2); left > 0; --left) add_node(true);
  const membership::KeyspaceSettings spread{.factors = {{"east", 3}, {"west", 3}},
                                            .homes = std::vector<std::string>{"east"}};
  return must_settle("with its second centre") &&
         must_choose([spread](auto& layout) { return alter_keyspace(layout, "default", spread); });
}

bool RestoreCluster::add_member() {
  add_node(has_dcs_ && random_.below(2) == 0);
  return must_settle("with a later member");
}

bool RestoreCluster::must_choose(const membership::LayoutEdit& edit) {
  const auto is_chosen = std::make_shared<bool>(false);
  members_.front()->propose(edit, [is_chosen](const auto& layout) { *is_chosen = layout.ok(); });
  if (comes_true([&] { return *is_chosen; }, 30s)) return must_settle("after an order");
  scene_.fail("restore-serves", "", "an order was not carried out");
  return false;
}

bool RestoreCluster::must_settle(const std::string& when) {
  const auto is_unsettled = [this](const SimProcess* node) {
    const auto own = node->layout(), first = members_.front()->layout();
    return !node->ready() || !own || !first || node->not_ready() ||
           own->version != first->version || own->is_changing() ||
           !std::ranges::all_of(node->view()->members, &membership::Member::serves);
  };
  // A restored node may serve until it hears of the others, so the state has to last.
  Instant since = scene_.world.now();
  const SimProcess* last = nullptr;
  const auto has_settled = [&] {
    if (const auto at = std::ranges::find_if(members_, is_unsettled); at != members_.end()) {
      since = scene_.world.now();
      if (last == nullptr || !(*at)->ready()) last = *at;
    }
    return scene_.world.now() - since > 3s;
  };
  if (comes_true(has_settled, kRestoreSettleTimeout)) return true;
  const std::string why = last->running() ? last->not_ready().value_or("it serves") : "it is down";
  scene_.fail("restore-serves", "",
              "the cluster does not settle " + when + "; " + last->name() + ": " + why);
  return false;
}

void RestoreCluster::pass(Duration span) {
  comes_true([] { return false; }, span);
}

bool RestoreCluster::comes_true(const std::function<bool()>& test, Duration limit) {
  for (const Instant end = scene_.world.now() + limit; !test();) {
    if (scene_.world.now() >= end) return false;
    for (SimProcess* node : members_) {
      if (node->failed()) tell(node->name() + " ended: " + node->failed()->message);
      if (node->failed() && node->running()) node->die(Death::Kill);
      if (!node->running() && !stopped_.contains(node)) node->start();
    }
    scene_.world.run_for(std::min<Duration>(50ms, end - scene_.world.now()));
  }
  return true;
}

void RestoreCluster::take_snapshot(SimProcess& at, const std::string& name,
                                   std::function<void(Status)> done) {
  const auto fill = [name](auto& out) { out.setName(client::text_for(name)); };
  const auto read = [](auto) { return Done{}; };
  scene_.door(at).core().run(
      client::admin_call(client::admin_ask(&client::AdminClient::takeSnapshotRequest, fill, read),
                         kSnapshotTimeout, false, std::move(done)));
}

DiskImage RestoreCluster::archive(SimProcess& node, const std::string& name) {
  const std::string folder = "snapshots/" + name + "/";
  DiskImage files;
  for (const auto& [path, bytes] : node.disk().durable_image(folder))
    files[path.substr(folder.size())] = bytes;
  return files;
}

void RestoreCluster::stop(SimProcess& node) {
  stopped_.insert(&node);
  if (node.running()) node.die(Death::Kill);
}

void RestoreCluster::forget(SimProcess& node) {
  stop(node);
  std::erase(members_, &node);
}

RestoreCluster::Nodes RestoreCluster::owners(const std::string& key) const {
  const membership::ViewPtr view = members_.front()->view();
  const ring::Factors factors = view->keyspace("default")->factors();
  Nodes owners;
  for (const NodeId& id : view->ring->preference_list(slot_of(kWholeKeys.token_of(key)), factors))
    owners.push_back(
        *std::ranges::find(members_, view->find(id)->record.address, &SimProcess::name));
  return owners;
}

}  // namespace parley::sim
