#include "tests/sim/run/run.h"

#include <algorithm>

#include "base/check.h"
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/dcs/lasting_cut.h"
#include "tests/sim/doctor/examination.h"
#include "tests/sim/doctor/lasting_fault.h"
#include "tests/sim/eventual/equal_put_clients.h"
#include "tests/sim/eventual/eventual_clients.h"
#include "tests/sim/eventual/removal_clients.h"
#include "tests/sim/faults/absences.h"
#include "tests/sim/faults/corruption_faults.h"
#include "tests/sim/own_writes/session_clients.h"
#include "tests/sim/partitions/backup_check.h"
#include "tests/sim/partitions/row_clients.h"
#include "tests/sim/partitions/salvage_check.h"
#include "tests/sim/restore/restore_run.h"
#include "tests/sim/run/scene.h"
#include "tests/sim/run/sessions.h"
#include "tests/sim/security/users.h"
#include "tests/sim/serial/serial_clients.h"
#include "tests/sim/truth/converge.h"
#include "tests/sim/truth/liveness.h"
#include "tests/sim/truth/store_audit.h"

namespace parley::sim {
namespace {

constexpr Duration kCallsEndMost = 30s;
constexpr Duration kOrderTimeout = 5s;
constexpr Duration kMovePatience = 2s, kCopyPatience = 60s;

std::string names_of(const WorkloadOptions& workload) {
  std::string out;
  for (const auto& name : workload.keys) out += " " + name;
  for (const auto& name : workload.sets) out += " " + name;
  return out;
}

// One that knows where the nodes are now takes the place of one that may know nobody any more.
void renew_client(Scene& scene) {
  const auto living =
      std::find_if(scene.clients.begin(), scene.clients.end(),
                   [](const auto& client) { return !client->dead() && !client->host().paused(); });
  if (living == scene.clients.end()) return;
  (*living)->die(false);
  scene.add_client().start();
}

FaultOptions fault_options(Scene& scene) {
  FaultOptions options;
  options.on = scene.faults;
  // The injector then breaks nothing, and only looks after the machines that leave and join.
  if (scene.report.mode == Mode::Doctor) options.on = {Fault::Absent};
  options.only = scene.options.fault_numbers;
  options.seed = scene.options.seed;
  options.corrupts_sort_keys = scene.has(Feature::Partitions);
  if (scene.has(Feature::Purges)) {  // a purge needs some seconds of peace
    options.mean_pause *= 1 + static_cast<std::int64_t>(scene.draw("peace").below(3));
    options.change_pause *= 4;
  }
  options.mean_pause = scene.options.pause.value_or(options.mean_pause);
  options.change_pause = scene.options.change_pause.value_or(options.change_pause);
  options.act_on_strangers = [&scene](Random& random) { return scene.strangers->stir(random); };
  options.start_client = [&scene] { scene.add_client().start(); };
  options.act_on_copies = [&scene](Random& random) { return scene.copies->stir(random); };
  options.take_copy = [&scene](const SimProcess& node) { return scene.copies->take(node); };
  options.dcs = scene.dcs.get();
  options.change_keyspaces = [&scene](Fault fault, SimProcess& at, Random& random) {
    if (fault == Fault::Factor) return scene.layouts->change_factor(at, random);
    return random.below(3) == 0 ? scene.layouts->drop_or_provide(at, random)
                                : scene.scratch->stir(at, random);
  };
  return options;
}

void make_injector(Scene& scene) {
  scene.injector = std::make_unique<FaultInjector>(scene.world, scene.nodes, scene.clients,
                                                   fault_options(scene));
  // Rot is found, and mended, by whoever reads the disk; memory would hide it to the end.
  if (scene.injector->has(Fault::Damage)) {
    SimProcess& damaged = scene.injector->corruption().node_with_bad_disk();
    PARLEY_CHECK(damaged.config().storage.memory_bytes.set(0).ok());
  }
  for (const auto& node : scene.nodes) {
    DurationOption& patience = node->config().membership.takeover_timeout;
    // No disk runs twice: whoever waits for that waits in vain, and a core must serve soon.
    if (scene.injector->has(Fault::Move)) PARLEY_CHECK(patience.set(kMovePatience).ok());
    // Longer than the network stays parted.
    if (scene.injector->has(Fault::Copies)) PARLEY_CHECK(patience.set(kCopyPatience).ok());
  }
  FaultEvents& events = scene.injector->events();
  events.on_move = [&scene] {
    scene.learn_addresses();
    renew_client(scene);
  };
  events.on_machine_fault = [&scene](const auto& what) {
    scene.report.counts.count("machines", what);
  };
  events.on_node_fault = [&scene] { scene.periods.look(); };
  if (scene.injector->has(Fault::Copies)) scene.copies = std::make_unique<Copies>(scene);
  if (scene.copies) scene.learn_addresses();  // a copy may answer in its node's name
  events.on_loss = [&scene](const std::string& address) {
    scene.lose(address);
    scene.standing.look();  // a copy may be there still
  };
  scene.ledger.purges.may_have_old_disk = [&injector = *scene.injector] {
    // A purge does not wait for a flush that has no room.
    constexpr Fault kOthers[] = {Fault::OldCopy,  Fault::Copies,  Fault::Wipe,  Fault::Recover,
                                 Fault::DiskFull, Fault::AllFull, Fault::DcLoss};
    return !injector.has(Fault::BadPages) || injector.corruption().has_blinded_salvage() ||
           std::ranges::any_of(kOthers, [&](Fault one) { return injector.has(one); });
  };
  events.on_leave = [&scene](const std::string& name) {
    scene.history.left(name, scene.world.now());
    scene.truth.lost(name);
    scene.ledger.emptied(name);
    ++scene.disk_losses[name];
  };
  events.on_destroy = [&scene](const std::vector<std::string>& names) {
    const Instant now = scene.world.now();
    scene.has(Fault::Recover) ? scene.history.lost_most(now, scene.keys_spared_by(names))
                              : scene.dcs->on_loss(names);
    for (const std::string& name : names) {
      scene.history.lost(name, now);
      scene.history.begin_removal(name);
      scene.truth.lost(name);
      scene.ledger.lost(name, now);
      ++scene.disk_losses[name];
    }
  };
  for (const auto& node : scene.nodes) {
    node->config().allow_faults = scene.injector->has(Fault::Operator);
    node->expects_bad_pages = scene.injector->has(Fault::BadPages);
  }
}

void start_clients(Scene& scene) {
  scene.make_clients();
  for (const char* kind : {"reads", "writes"}) scene.history.excuses.expect(kind);
  for (const auto& client : scene.clients) client->start();
}

// Clients at work, and faults. `backup` may be null.
void work(Scene& scene, BackupCheck* backup) {
  if (!scene.clients_are_early()) start_clients(scene);
  if (scene.level_setter) scene.level_setter->start();
  if (scene.has(Fault::Absent)) change_amid_absences(scene);
  if (scene.scratch) scene.scratch->start();
  scene.injector->start();
  if (scene.dcs) scene.dcs->start();
  if (scene.security) scene.security->start();
  const Instant limit = scene.world.now() + scene.options.span;
  if (backup != nullptr) {
    scene.pass(scene.options.span * 3 / 4);
    must_salvage_copy(scene);
    backup->save_until(limit);
  }
  scene.pass(limit - scene.world.now());
  if (scene.security) scene.security->stop();
  if (scene.scratch) scene.scratch->stop();
  scene.report.purged = scene.ledger.purges.purged;
}

// No further calls; those under way end.
void rest(Scene& scene) {
  for (const auto& client : scene.clients) client->stop();
  if (scene.level_setter) scene.level_setter->stop();
  const bool ended = scene.world.run_until(
      [&scene] {
        for (const auto& client : scene.clients) {
          if (!client->idle()) return false;
        }
        return !scene.level_setter || scene.level_setter->idle();
      },
      kCallsEndMost);
  if (!ended) scene.fail("deadline", "", "a call did not end");
}

// `serial` may be null.
void settle(Scene& scene, SerialClients* serial) {
  if (scene.report.mode == Mode::Liveness) {
    Liveness liveness(scene);
    liveness.begin();
    liveness.must_serve();
    if (serial != nullptr && scene.report.violations.empty()) serial->must_serve(liveness.core());
    rest(scene);
    if (scene.report.violations.empty()) liveness.must_converge();
    if (scene.report.violations.empty()) liveness.must_convict();
    scene.injector->heal();
    if (scene.copies) scene.copies->retire();
    return;
  }
  scene.injector->heal();
  if (scene.copies) scene.copies->retire();  // while clients are at work
  rest(scene);
}

void end(Scene& scene) {
  if (!converge(scene) || !agree_on_members(scene) || !agree_on_defaults(scene)) return;
  if (!repair_is_quiet(scene)) return;
  if (scene.strangers) scene.strangers->judge();
  if (scene.copies) scene.copies->judge();
  if (!scene.layouts->must_settle()) return;
  if (!agree_on_views(scene)) return;
  judge_values(scene);
  must_be_at_rest(scene);
}

// The cluster is at rest, so nothing brings back what keys have lost. Either client may be null.
void reuse_lost_keys(Scene& scene, SerialClients* serial, EventualClients* eventual) {
  const auto& violations = scene.report.violations;
  if (eventual != nullptr && violations.empty()) eventual->reuse_lost_keys();
  if (serial != nullptr && violations.empty()) serial->reuse_lost_keys();
  if (eventual != nullptr && violations.empty()) eventual->must_finish_reused();
}

void count(Scene& scene, Instant begun) {
  RunReport& report = scene.report;
  for (const auto& write : scene.history.writes()) {
    if (write.open > 0) continue;
    if (write.result.outcome == client::Outcome::Ok) ++report.ok;
    if (write.result.outcome == client::Outcome::NotWritten) ++report.not_written;
    if (write.result.outcome == client::Outcome::Unknown) ++report.unknown;
  }
  const auto& found = scene.history.violations();
  report.violations.insert(report.violations.end(), found.begin(), found.end());
  std::stable_partition(report.violations.begin(), report.violations.end(),
                        [&scene](const auto& one) { return one.rule == scene.options.until_rule; });
  scene.history.excuses.add_to(report.counts);
  for (const auto& client : scene.clients) report.calls += client->calls();
  for (const auto& node : scene.nodes) {
    if (node->running()) count_engine(node->metrics(), report.counts);
  }
  if (scene.injector) {
    report.story = scene.injector->story();
    report.injected = scene.injector->injected();
    report.changes = scene.injector->supervisor().changes();
  }
  if (scene.security) {
    const auto& rotation = scene.security->story();
    report.story.insert(report.story.end(), rotation.begin(), rotation.end());
  }
  report.story.insert(report.story.begin(), {begun, "keys:" + names_of(scene.workload)});
  report.story.insert(report.story.begin(), {begun, "features: " + to_text(scene.features)});
  if (scene.dcs) report.story.insert(report.story.begin(), {begun, scene.dcs->text()});
  if (scene.has(Feature::Machines))
    report.story.insert(report.story.begin(), {begun, scene.machines_text()});
  std::string key = scene.options.watch.value_or("");
  for (const Violation& one : report.violations) {
    if (key.empty()) key = one.key;
  }
  if (!key.empty()) report.timeline = scene.history.timeline(key);
  report.timeline.insert(report.timeline.end(), scene.changes.begin(), scene.changes.end());
  report.virtual_time = scene.world.now() - begun;
  report.digest = scene.world.digest();
  report.events = scene.world.events();
}

}  // namespace

const char* to_text(Mode mode) {
  switch (mode) {
    case Mode::Safety: return "safety";
    case Mode::Liveness: return "liveness";
    case Mode::Doctor: return "doctor";
    case Mode::Restore: return "restore";
    case Mode::Stop: return "stop";
  }
  PARLEY_UNREACHABLE();
}

RunReport run_doctor_script(RunOptions options, const std::function<void(Scene&)>& script) {
  options.faults.emplace();
  Scene scene(options);
  scene.report.mode = Mode::Doctor;
  scene.ledger.ignore_keyspaces_from(1);
  const Instant begun = scene.world.now();
  scene.make_nodes();
  for (const auto& node : scene.nodes) node->watches_disk = options.mode == Mode::Stop;
  make_injector(scene);
  scene.start_nodes();
  if (scene.form() && scene.layouts->must_settle()) must_be_healthy(scene);
  if (scene.report.violations.empty()) script(scene);
  count(scene, begun);
  return scene.report;
}

RunReport run_seed(const RunOptions& options) {
  if (options.mode == Mode::Restore) return run_restore(options);
  if (options.mode == Mode::Doctor || options.mode == Mode::Stop)
    return run_doctor_script(options, hold_drawn_faults);
  Scene scene(options);
  // A copy may be a node of the core: that one cannot come back before the copy is gone.
  // Nor is it known who owns what while nodes join. And a rebuild needs all nodes.
  const bool liveness = scene.draw("mode").below(3) == 0 && !scene.has(Fault::Copies) &&
                        !scene.changes_ring() && !scene.has(Fault::BadPages);
  scene.report.mode = options.mode.value_or(liveness ? Mode::Liveness : Mode::Safety);
  const Instant begun = scene.world.now();
  if (!scene.settle_strangers()) return scene.report;
  scene.make_nodes();
  make_injector(scene);
  // One cluster, of all nodes: whoever was founded beside it would be missing from it for ever.
  scene.start_nodes();
  if (scene.clients_are_early() && scene.enough_nodes()) start_clients(scene);
  const bool founding = scene.injector->has(Fault::Founding);
  if (scene.report.violations.empty() && scene.form() && (!founding || agree_on_members(scene))) {
    const auto sessions = scene.has(Feature::Purges) ? std::make_unique<Sessions>(scene) : nullptr;
    const auto serial =
        scene.has(Feature::Serial) ? std::make_unique<SerialClients>(scene) : nullptr;
    const auto eventual =
        scene.has(Feature::Eventual) ? std::make_unique<EventualClients>(scene) : nullptr;
    const auto users = scene.security ? std::make_unique<Users>(scene) : nullptr;
    if (users) users->start();
    const auto rows =
        scene.has(Feature::Partitions) ? std::make_unique<RowClients>(scene) : nullptr;
    const auto backup = rows ? std::make_unique<BackupCheck>(scene) : nullptr;
    const auto equal_puts =
        scene.has(Feature::Chains) ? std::make_unique<EqualPutClients>(scene) : nullptr;
    const auto removals =
        scene.has(Feature::CrdtDeletes) ? std::make_unique<RemovalClients>(scene) : nullptr;
    const auto own_writes =
        scene.has(Feature::OwnWrites) ? std::make_unique<SessionClients>(scene) : nullptr;
    work(scene, backup.get());
    if (own_writes) own_writes->stop();
    if (removals) removals->stop();
    if (equal_puts) equal_puts->stop();
    if (rows) rows->stop();
    if (users) users->stop();
    if (sessions) sessions->stop();
    if (serial) serial->stop();
    if (eventual) eventual->stop();
    settle(scene, serial.get());
    scene.pass(kOrderTimeout);
    if (scene.dcs) scene.dcs->must_complete();
    // After this edit no earlier order can take effect.
    if (scene.provide_keyspaces()) scene.finish_joining();
    if (scene.scratch && scene.report.violations.empty()) scene.scratch->must_vanish();
    if (serial && scene.report.violations.empty()) serial->must_recover(sessions != nullptr);
    if (removals) removals->must_count();
    if (own_writes) own_writes->settle();
    if (eventual) eventual->must_finish();
    if (sessions && scene.report.violations.empty()) sessions->must_vanish();
    if (removals && sessions) removals->must_stay();
    if (eventual) eventual->must_stay();
    if (scene.report.violations.empty()) end(scene);
    if (own_writes && scene.report.violations.empty()) own_writes->must_serve();
    if (users && scene.report.violations.empty()) users->must_agree();
    reuse_lost_keys(scene, serial.get(), eventual.get());
    if (serial) serial->judge();
    if (rows && scene.report.violations.empty()) rows->must_serve();
    if (backup && scene.report.violations.empty()) backup->must_restore();
    if (scene.dcs && scene.report.violations.empty()) must_bear_lasting_cut(scene);
    if (scene.report.violations.empty()) must_be_healthy(scene);
  }
  count(scene, begun);
  return scene.report;
}

}  // namespace parley::sim
