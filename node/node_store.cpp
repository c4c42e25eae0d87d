#include "node/node_store.h"

#include <set>
#include <utility>

#include "node/start/node_identity.h"
#include "node/uncovered_mark.h"
#include "repair/purge/purge_state.h"
#include "replication/expiry/due_times.h"
#include "replication/version/summary.h"

namespace parley::node {
namespace {

storage::SqliteSettings settings_of(const NodeConfig& config, const StoreStart& start) {
  storage::SqliteSettings settings = start.settings;
  settings.summarize = replication::summary_of;
  settings.due_times = replication::due_times_of;
  settings.node_number = config.seat.number;
  return settings;
}

// A salvage leaves the other ranges unread, so a start may need one for each, and for parley.db.
Result<std::unique_ptr<storage::Store>> open_or_salvage(const NodeConfig& config, StoreStart start,
                                                        runtime::Loop& loop, const Logger& log,
                                                        MetricRegistry& metrics) {
  if (start.checks_log && storage::has_damaged_log({config.data_dir, start.settings})) {
    start.damage = {
        ErrorCode::Damaged,
        config.data_dir +
            ": the write-ahead log is damaged or missing, or parley.db was overwritten"};
  }
  for (std::multiset<std::optional<storage::RangeNumber>> salvaged;;) {
    if (start.damage) {
      const auto range = storage::damaged_range(*start.damage);
      if (salvaged.count(range) == kMaxSalvages) return *start.damage;
      salvaged.insert(range);
      const auto directory = closed_directory(config, start, "it salvages its damaged file");
      if (const Status done = salvage_store(config, start, log, directory, *start.damage); !done)
        return done.error();
    }
    const MetricRegistry before = metrics;
    auto store = storage::open_sqlite_store_with(settings_of(config, start), config.data_dir,
                                                 config.storage, loop, log, metrics, start.fatal);
    if (store || store.error().code != ErrorCode::Damaged) return store;
    metrics = before;  // those of that store are gone
    start.damage = store.error();
  }
}

// `part`: nullopt for all of the disk.
Status set_old_data_aside(const NodeConfig& config, const StoreStart& start,
                          const repair::PurgeState& purge,
                          const std::optional<storage::Uncovered>& part, const Logger& log) {
  const auto directory =
      closed_directory(config, start, "it sets aside its database from before a purge");
  directory.progress();
  const auto change = [&purge](storage::NamedValues& named) {
    named[repair::PurgeState::kName] = purge.without_old_data().encode();
    UncoveredMark::clear(named);
    set_rebuild_mark(named);
  };
  const auto is_replaceable = std::bind_front(&repair::PurgeState::is_replaceable, &purge);
  const auto report = part
                          ? storage::set_uncovered_aside(directory, *part, purge.kept, change)
                          : storage::empty_directory(directory, purge.kept, change, is_replaceable);
  if (!report) return report.error();
  log.warn("purge.old_disk_set_aside", {{"folder", report->set_aside},
                                        {"what", part ? "uncovered" : "all"},
                                        {"damaged", report->damaged},
                                        {"bad_pages", report->bad_pages},
                                        {"bad_rows", report->bad_rows}});
  return Done{};
}

}  // namespace

storage::ClosedDirectory closed_directory(const NodeConfig& config, const StoreStart& start,
                                          const char* work) {
  return {config.data_dir, settings_of(config, start), [&start, work] {
            if (start.progress) start.progress(work);
          }};
}

Status salvage_store(const NodeConfig& config, const StoreStart& start, const Logger& log,
                     const storage::ClosedDirectory& directory, const Error& damage) {
  directory.progress();
  bool has_begun = false;
  const auto mark = [&](storage::NamedValues& named, const storage::Uncovered& uncovered) {
    if (!std::exchange(has_begun, true)) log.warn("store.salvaging", {{"reason", damage.message}});
    set_rebuild_mark(named);
    UncoveredMark::add(named, uncovered);
  };
  const auto report =
      storage::salvage_directory(directory, damage, config.storage.min_free_bytes(), mark);
  if (!report) {
    const Error& error = report.error();
    if (error.code == ErrorCode::Damaged) return error;
    return Error{error.code, damage.message + "; " + error.message};
  }
  log.error("store.salvaged", {{"records", report->records},
                               {"hints", report->hints},
                               {"damaged", report->damaged},
                               {"bad_pages", report->bad_pages},
                               {"bad_rows", report->bad_rows},
                               {"uncovered", report->uncovered},
                               {"old_file", report->set_aside}});
  if (start.salvaged) start.salvaged(*report);
  return Done{};
}

Result<std::unique_ptr<storage::Store>> open_node_store(const NodeConfig& config, StoreStart start,
                                                        runtime::Loop& loop, const Logger& log,
                                                        MetricRegistry& metrics) {
  const MetricRegistry before = metrics;
  for (std::size_t salvages = 0;; ++salvages) {
    auto store = open_or_salvage(config, start, loop, log, metrics);
    if (!store) return store;
    const auto purge = repair::PurgeState::of(**store);
    if (!purge || !purge->sets_aside || purge->erases_in_place) return store;
    const auto part = UncoveredMark::old_part(**store, *purge);
    // It will fetch as much again. Without room for both, it waits or erases
    // (start/start_machine.h).
    if (!part && (*store)->room().free_bytes <= (*store)->bytes_on_disk()) return store;
    store->reset();
    metrics = before;
    start.damage.reset();
    const Status done = set_old_data_aside(config, start, *purge, part, log);
    if (done || done.error().code == ErrorCode::DiskFull) {
      return open_or_salvage(config, start, loop, log, metrics);
    }
    if (done.error().code != ErrorCode::Damaged || salvages == kMaxSalvages) return done.error();
    start.damage = done.error();
  }
}

}  // namespace parley::node
