#include "tests/sim/run/scene.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/check.h"
#include "base/hash.h"

#include "tests/sim/dcs/dcs.h"
#include "tests/sim/faults/data_loss_faults.h"
#include "tests/sim/faults/fault_sets.h"
#include "tests/sim/history/levels.h"

namespace parley::sim {
namespace {

constexpr Duration kFormMost = 60s;
constexpr Duration kLateStartMost = 1s;
constexpr Duration kNewsMost = 2s;
constexpr Duration kJoinedMost = 180s;
constexpr int kSceneAsksMost = 50;
constexpr Duration kFarLeast = 20ms, kFarMost = 80ms;
constexpr Duration kFoundingMost = 10s;  // of trouble in it
constexpr Duration kBoundsPause = 1s;
constexpr Duration kSceneAskPause = 2s;
constexpr double kListings = 0.03;  // of what clients do, where they do it
constexpr std::size_t kListedLeast = 20, kListedMost = 80;
constexpr std::uint64_t kTruthSampling = 32;  // one reply in so many is held against the disks

// Lines with virtual time.
class TimedLog final : public LogSink {
 public:
  TimedLog(const fake::World& world, LogLevel least) : world_(world), least_(least) {}
  bool wants(LogLevel level) const override { return level >= least_; }
  void write(LogLevel, std::string_view floor, std::string_view event,
             const std::vector<LogField>& fields) override {
    std::string line;
    for (const auto& field : fields) line += " " + std::string(field.name) + "=" + field.value;
    std::fprintf(stderr, "%10.3f %.*s %.*s%s\n", to_seconds(world_.now().time_since_epoch()) - 1000,
                 static_cast<int>(floor.size()), floor.data(), static_cast<int>(event.size()),
                 event.data(), line.c_str());
  }

 private:
  const fake::World& world_;
  const LogLevel least_;
};

// Mostly five: one failed, one cut off, and still a majority. At times more, so that most nodes own
// nothing of a key.
std::size_t draw_nodes(Random random) {
  return random.below(8) == 0 ? 6 + random.below(2) : 3 + random.below(3);
}

membership::ConflictRule draw_rule(Random random) {
  return random.below(6) == 0 ? membership::ConflictRule::LastWriterWins
                              : membership::ConflictRule::Siblings;
}

// docs/internals/versions.md: the tolerance, a purge's mark, and the quickest trips of two links.
Duration max_dating_error(const Scene& scene) {
  return (scene.has(Feature::Purges) ? 350ms : 150ms) + (scene.has(Fault::Slow) ? 300ms : 0ms) +
         (scene.has(Fault::ClientLink) ? 400ms : 0ms) + (scene.dcs ? scene.dcs->max_delay() : 0ms) +
         (scene.has(Feature::Delays) ? Scene::kMaxLinkDelay : 0ms);
}

// Amid faults nobody could tell who should have joined.
bool may_be_early(const std::vector<Fault>& faults) {
  return std::none_of(std::begin(kWholeRunFaults), std::end(kWholeRunFaults), [&](Fault fault) {
    return std::count(faults.begin(), faults.end(), fault) > 0;
  });
}

}  // namespace

Scene::Scene(const RunOptions& run)
    : options(run),
      features(draw_features(run.seed, run.features)),
      faults(run.faults ? *run.faults : draw_faults()),
      world(draw("world").next()),
      rule_(run.rule.value_or(draw_rule(draw("conflict rule")))),
      log_(run.log == LogLevel::Off ? nullptr : new TimedLog(world, run.log)),
      kj(world.node("kj").loop()),
      vfs(draw("vfs").next(), [this] { return world.node("kj").loop().wall(); }),
      truth(vfs, history, draw("truth"), kTruthSampling),
      early_(draw("early clients").below(6) == 0 && may_be_early(faults) && !has(Feature::Dcs) &&
             !has(Feature::Machines)) {
  report.seed = run.seed;
  report.faults = faults;
  report.nodes = run.nodes.value_or(draw_nodes(draw("nodes")));
  if (changes_ring()) report.nodes = std::max(report.nodes, kReplicas + 1);
  if (has(Fault::Absent) && !run.nodes) report.nodes = 5 + draw("nodes").below(3);
  if (has(Feature::Dcs) && !run.nodes) report.nodes = Dcs::draw_nodes(*this);
  if (has(Fault::Recover))
    report.nodes = std::max(report.nodes, 2 * kReplicas);  // half of them are lost
  history.owners_changed = early_ || changes_ring();
  history.last_writer_wins = rule_ == membership::ConflictRule::LastWriterWins;
  world.shuffle_ties(draw("ties").next());
  if (has(Feature::Secured)) security = std::make_unique<Security>(*this);
  layouts = std::make_unique<Layouts>(*this);
  if (has(Feature::Dcs)) dcs = std::make_unique<Dcs>(*this);
  history.max_dating_error = max_dating_error(*this);
  if (has(Fault::Keyspaces)) scratch = std::make_unique<Scratch>(*this);
  ledger.on_commit = [this](const auto& node, const auto& key, const auto& context) {
    truth.committed(node, key, context);
  };
  history.clocks_were_wrong = [this] { return clocks_were_wrong(); };
  history.may_lack_dc = std::bind_front(&FaultPeriods::may_lack_dc, &periods);
  history.may_refuse_stamp = std::bind_front(&FaultPeriods::may_refuse_stamp, &periods);
  history.may_be_dated = std::bind_front(&FaultPeriods::may_be_dated, &periods);
  history.asked_so_far = [this](const WriteRecord& write) {
    return write.client < clients.size() ? clients[write.client]->asked_since(write.begun)
                                         : Addresses();
  };
  ledger.on_erased = [this](const auto& node, const auto& key) { truth.hint_gone(node, key); };
  ledger.on_hint_gone = [this](const auto& holder, const auto& name) {
    truth.hint_gone(holder, name);
  };
  truth.address_of = [this](const NodeId& node) { return ledger.address_of(node); };
}

Scene::~Scene() {
  // Whoever ends may still decide what waits for its store.
  history.max_dating_error.reset();
  ledger.clock_off_for = nullptr;
  ledger.has_known_age = nullptr;
  ledger.on_membership = nullptr;
  scratch.reset();
  doors_.clear();
  level_setter.reset();
  clients.clear();
  injector.reset();
  strangers.reset();
  copies.reset();
  for (const auto& node : nodes) truth.forget(node->name());  // it has their disks open
  nodes.clear();
}

Random Scene::draw(const std::string& concern) const {
  return Random(hash64(concern, options.seed));
}

std::vector<Fault> Scene::draw_faults() const {
  auto on = draw_basic_faults(draw("faults"));
  if (has(Feature::Changes)) {
    on = add_layout_faults(std::move(on), draw("faults of layouts"));
    on = add_harder_faults(std::move(on), draw("harder faults"));
  }
  if (has(Feature::Purges) && draw("clocks back").below(3) == 0) on.push_back(Fault::ClockBack);
  if (!has(Feature::Dcs)) return on;
  return add_dc_faults(std::move(on), has(Feature::Changes), draw("faults of centres"));
}

bool Scene::settle_strangers() {
  if (std::count(faults.begin(), faults.end(), Fault::Stranger) == 0) return true;
  strangers = std::make_unique<Strangers>(*this);
  if (strangers->settle()) return true;
  fail("forming", "", "the other cluster did not form");
  return false;
}

void Scene::start_nodes() {
  for (std::size_t i = 0; injector && i < nodes.size(); ++i) {
    if (dc_of(*nodes[i]) != 0 || nodes[i]->is_further())
      injector->supervisor().defer_start(*nodes[i]);
  }
  if (injector && injector->has(Fault::Founding)) {
    injector->start_founding();
    pass(Duration(static_cast<std::int64_t>(
        draw("founding").below(static_cast<std::uint64_t>(kFoundingMost.count())))));
    injector->heal();
    return;
  }
  if (joins() || dcs) {
    for (std::size_t i = 0; i < report.nodes; ++i) {
      if (is_founder(i)) {
        nodes[i]->start();
      } else if (injector && joins() && (!dcs || dcs->is_spare(i))) {
        injector->supervisor().hold_back(*nodes[i]);
      }
    }
    return;
  }
  // Far from each other, so that joining takes long enough for calls to come amid it.
  if (early_) world.set_latency(kFarLeast, kFarMost);
  for (std::size_t i = 0; i < report.nodes; ++i) {
    SimProcess& node = *nodes[i];
    const auto most = static_cast<std::uint64_t>(kLateStartMost.count());
    const bool late = early_ && i >= kReplicas;
    if (!late) {
      node.start();
      continue;
    }
    const auto pause = draw("late start of " + node.address()).below(most);
    world.node("operator")
        .loop()
        .start_timer(world.now() + Duration(static_cast<std::int64_t>(pause)),
                     [&node] { node.start(); });
  }
}

bool Scene::enough_nodes() {
  const auto ready = [this] {
    return static_cast<std::size_t>(
        std::count_if(nodes.begin(), nodes.end(), [](const auto& node) { return node->ready(); }));
  };
  if (!world.run_until([&] { return ready() >= kReplicas; }, kFormMost)) return fail_to_form();
  const auto most = static_cast<std::uint64_t>(kLateStartMost.count());
  world.run_for(Duration(static_cast<std::int64_t>(draw("early start").below(most))));
  return true;
}

bool Scene::form() {
  const auto all_ready = [this] {
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (is_founder(i) && !nodes[i]->ready()) return false;
    }
    return true;
  };
  // Further nodes are started only in pass(), and a first node waits for them.
  const Instant limit = world.now() + kFormMost;
  while (has(Feature::Machines) && !all_ready() && world.now() < limit) pass(100ms);
  if (!world.run_until(all_ready, limit - world.now())) return fail_to_form();
  if (!fill_machines() || !provide_keyspaces()) return false;
  if (dcs) return dcs->set_up();
  if (!early_) return true;
  world.run_for(kNewsMost);  // of the last one
  const fake::LinkRules usual;
  world.set_latency(usual.latency_least, usual.latency_most);
  learn_owners();
  return true;
}

bool Scene::provide_keyspaces() {
  return layouts->must_choose([this](auto& layout) { return layouts->provide(layout); });
}

std::vector<std::string> Scene::all_keys() const {
  std::vector<std::string> keys = workload.keys;
  keys.insert(keys.end(), workload.sets.begin(), workload.sets.end());
  keys.insert(keys.end(), listings.others().begin(), listings.others().end());
  return keys;
}

bool Scene::joins() const { return has(Fault::Join) || has(Fault::Leave) || has(Fault::Absent); }

bool Scene::changes_ring() const {
  return joins() || has(Fault::Shift) || has(Fault::Recover) || has(Fault::Factor) ||
         has(Fault::DcChanges) || has(Fault::DcLoss);
}

void Scene::finish_joining() {
  if (!changes_ring()) return;
  const Instant limit = world.now() + kJoinedMost;
  const auto out = [this] {
    return std::find_if(nodes.begin(), nodes.end(),
                        [](auto& node) { return !node->ready() || node->is_moving(); });
  };
  // One may have been asked to leave just before everything was healed, and begin with it now.
  for (Instant since = world.now(); world.now() - since < kNewsMost; pass(200ms)) {
    const auto node = out();
    if (node == nodes.end()) continue;
    since = world.now();
    if (since < limit) continue;
    const std::string leaves = (*node)->leaves();
    const auto waits_for = leaves.empty() ? door(**node).readiness() : Result(leaves);
    return fail("joining", "",
                (*node)->name() + " is not in the cluster long after everything was healed: " +
                    (waits_for.ok() ? *waits_for : waits_for.error().message));
  }
  if (layouts->must_settle()) learn_owners();
}

bool Scene::fail_to_form() {
  const auto unready =
      std::find_if(nodes.begin(), nodes.end(), [](const auto& node) { return !node->ready(); });
  fail("forming", "", "the cluster did not form: " + (*unready)->address() + " is not in it");
  return false;
}

// Of the keys and sets that were drawn, so many.
void Scene::limit_keys(std::size_t count) {
  workload.keys = draw_key_names(draw("keys"), count);
  workload.sets.clear();
  workload.weights[static_cast<std::size_t>(Act::Add)] = 0;
}

void Scene::make_clients() {
  Random random = draw("clients");
  const std::size_t drawn = 2 + random.below(4);
  Random work = draw("workload");
  workload = draw_workload(work, draw("keys"), drawn);
  workload.cut_batches = draw("cut batches").below(6) == 0;
  if (draw("do clients list").below(4) == 0) {
    workload.list = kListings;
    // Many, so that new ones go on coming: a key that a replica has never had is missed most
    // easily.
    const std::size_t keys = draw("listed keys").below(2 * kListedMost);
    if (keys < kListedMost) workload.keys = draw_key_names(draw("keys"), kListedLeast + keys);
  }
  if (options.keys) limit_keys(*options.keys);
  if (has(Feature::Partitions)) workload.use_partitions();
  if (has(Feature::ManyGets)) workload.use_many_gets();
  if (has(Feature::Sizes)) workload.use_all_sizes(draw("sizes"));
  if (has(Feature::Chains)) workload.use_chains(draw("chains"), !has(Feature::Purges));
  if (has(Feature::Purges)) workload.weights[static_cast<std::size_t>(Act::Delete)] = 0;
  report.keys = workload.keys.size() + workload.sets.size();  // as --keys counts them
  workload.use_keyspaces(layouts->keyspaces(), draw("keys of keyspaces"));
  if (dcs) workload.use_dcs();
  if (options.levels) workload.levels = *options.levels;
  report.clients = options.clients.value_or(drawn);
  while (clients.size() < report.clients) add_client();
  if (!early_ && !changes_ring()) learn_owners();
  if (draw("level setter").below(4) == 0) {
    level_setter =
        std::make_unique<LevelSetter>(world, endpoints_, draw("level setter's own"),
                                      draw("half levels").below(2) == 0, history.defaults, login());
    if (dcs) level_setter->use_dcs();
  }
  ledger.clock_off_for = [this](const std::string& node) {
    look_at_clocks();  // it may have come right a moment ago
    const auto off = clock_off_.find(node);
    return off == clock_off_.end() ? Duration{0} : world.now() - off->second.since;
  };
  ledger.has_known_age = [this](const auto& write, const auto& node) {
    return has_known_age(write, node);
  };
  truth.first_stored = [this](const auto& dot) { return ledger.first_stored(dot); };
  history.on_write = [this](const auto& write, const auto& said) {
    truth.judge(write, said);
    ledger.siblings.judge_reply(write, said, !ledger.copied_nodes.empty());
    layouts->judge(write, said);
  };
  history.on_read = [this](const auto& read) { truth.judge(read); };
}

// When nobody joins any more.
void Scene::learn_owners() {
  std::vector<std::string> keys = workload.keys;
  keys.insert(keys.end(), workload.sets.begin(), workload.sets.end());
  for (const std::string& key : keys) {
    std::vector<std::string> owners;
    auto result = door(*nodes[0]).inspect(key);
    // Clients that are early may have filled what few places the options leave.
    for (int i = 0; i < kSceneAsksMost && !result.ok(); ++i) {
      world.run_for(100ms);
      result = door(*nodes[0]).inspect(key);
    }
    for (std::size_t i = 0; result.ok() && i < result->replicas.size(); ++i) {
      owners.push_back(result->replicas[i].address);
    }
    const Replicas replicas = history.replicas_of(key);
    if (owners.size() < replicas.min || owners.size() > replicas.max)
      fail("forming", key, "its owners are not known");
    history.set_owners(key, std::move(owners));
  }
}

bool Scene::has_known_age(const WriteRecord& write, const std::string& minter) const {
  const SimClient* client = write.client < clients.size() ? clients[write.client].get() : nullptr;
  if (client != nullptr && client->host().paused_since(write.begun)) return false;
  const auto may_ask = [client](const std::string& address) {
    return client == nullptr || client->may_ask(address);
  };
  for (const RequestDelay& delay : injector->delays()) {
    if (delay.lasts_until(write.begun) && (delay.node == minter || may_ask(delay.address)))
      return false;
  }
  return std::ranges::all_of(nodes, [&](const auto& node) {
    // A machine that stood still cannot tell how long a request has waited for it. That
    // excuses the length of the standstill, and no more.
    const Duration excused = node->host().frozen_for(write.begun);
    if (node->name() == minter && world.now() <= write.deadline + excused + 1500ms) return false;
    const fake::Node& host = node->host();
    if (!may_ask(node->address()) || !host.paused_since(write.begun)) return true;
    return host.paused_at() < write.begun && !host.frozen_since(write.begun);
  });
}

void Scene::learn_addresses() {
  endpoints_.clear();
  for (const auto& node : nodes) {
    history.names.is_at(node->name(), node->address());
    endpoints_.push_back(node->client_endpoint());
  }
  delay_links();
}

void Scene::lose(const std::string& name) {
  history.lost(name, world.now());
  truth.lost(name);
  ++disk_losses[name];
  if (has(Fault::Damage) || has(Fault::BadPages))
    history.excuses.grant("unseen_rot", name, Period::since(world.now()));
  if (injector->has(Fault::Wipe)) ledger.lost(name, world.now());
  if (!injector->has(Fault::OldCopy)) return;
  // It serves nothing until it has all again if the others know that it has had more. What only
  // nodes know that are down is known to nobody: then it serves as any restarted node does.
  const bool all_tell = std::all_of(nodes.begin(), nodes.end(), [&](const auto& node) {
    return injector->data_loss().backups().contains(node->name()) || node->name() == name ||
           (node->running() && node->ready());
  });
  const auto backup = injector->data_loss().backups().find(name);
  if (all_tell && backup != injector->data_loss().backups().end() &&
      standing.has_gone_on(name, backup->second))
    return;
  history.went_back(name, world.now());
  for (const std::string& key : history.owned_by(name)) {
    const auto copy = truth.look(name, key);
    if (copy.ok()) history.holds(name, key, copy->record.context(), world.now());
  }
}

void Scene::pass(Duration span) {
  const Instant end = world.now() + span;
  while (world.now() < end) {
    world.run_for(std::min<Duration>(100ms, end - world.now()));
    if (injector) injector->supervise();
    if (dcs) dcs->operate();
    standing.look();
    periods.look();
    if (has_one_view()) {
      history.end_removals(world.now());
      layouts->end_factor_changes();
    }
    if (copies && world.now() >= ask_who_stands_) {
      ask_who_stands_ = world.now() + kSceneAskPause;
      standing.ask();
    }
    clocks_were_wrong();
    if (history.last_writer_wins || !history.other_rule.empty()) look_at_clocks();
    if (world.now() < look_at_bounds_) continue;
    look_at_bounds_ = world.now() + kBoundsPause;
    for (const auto& node : nodes) check_bounds(*node);
  }
}

SimProcess& Scene::witness() const {
  for (const auto& node : nodes) {
    if (!injector->supervisor().is_given_away(*node)) return *node;
  }
  PARLEY_UNREACHABLE();
}

Door& Scene::door(const SimProcess& node) {
  auto& slot = doors_[node.client_key()];
  if (!slot) {
    slot = std::make_unique<Door>(world, node.client_endpoint(), draw("door " + node.address()),
                                  &history.names, login());
  }
  return *slot;
}

}  // namespace parley::sim
