#include "api/node/node_store.h"

#include "api/node/node_identity.h"
#include "repair/purge/purge_state.h"
#include "replication/version/summary.h"
#include "ring/ring.h"

namespace parley::api {
namespace {

storage::ClosedDirectory closed_directory(const NodeConfig& config, const StoreStart& start,
                                          const char* work) {
  return {config.data_dir, start.settings, ring::token_of, [&start, work] {
            if (start.progress) start.progress(work);
          }};
}

Result<std::unique_ptr<storage::Store>> open_or_salvage(const NodeConfig& config, StoreStart start,
                                                        runtime::Loop& loop, const Logger& log,
                                                        MetricRegistry& metrics) {
  const auto open = [&] {
    return storage::open_sqlite_store_with(start.settings, config.data_dir, config.storage, loop,
                                           log, metrics, start.fatal);
  };
  const storage::ClosedDirectory directory =
      closed_directory(config, start, "it salvages its damaged file");
  if (start.checks_log && storage::has_damaged_log(directory)) {
    start.damage = {ErrorCode::Damaged, config.data_dir + ": the write-ahead log is damaged"};
  }
  if (!start.damage) {
    const MetricRegistry before = metrics;
    auto store = open();
    if (store || store.error().code != ErrorCode::Damaged) return store;
    metrics = before;  // those of that store are gone
    start.damage = store.error();
  }
  directory.progress();
  const std::string& reason = start.damage->message;
  const auto mark = [&](storage::NamedValues& named, bool may_have_old_rows) {
    log.warn("store.salvaging", {{"reason", reason}});
    mark_forgetful(named);
    const auto stored = named.find(repair::PurgeState::kName);
    if (!may_have_old_rows || stored == named.end()) return;
    if (auto purge = repair::PurgeState::decode(stored->second)) {
      purge->note_old_rows();
      stored->second = purge->encode();
    }
  };
  const auto report =
      storage::salvage_directory(directory, config.storage.free_bytes_least(), mark);
  if (!report) {
    const Error& error = report.error();
    if (error.code == ErrorCode::Damaged) return error;
    return Error{error.code, reason + "; " + error.message};
  }
  log.error("store.salvaged", {{"records", report->records},
                               {"hints", report->hints},
                               {"damaged", report->damaged},
                               {"bad_pages", report->bad_pages},
                               {"bad_rows", report->bad_rows},
                               {"old_file", report->set_aside}});
  if (start.salvaged) start.salvaged(*report);
  return open();
}

}  // namespace

Result<std::unique_ptr<storage::Store>> open_node_store(const NodeConfig& config, StoreStart start,
                                                        runtime::Loop& loop, const Logger& log,
                                                        MetricRegistry& metrics) {
  start.settings.summarize = replication::summary_of;
  const MetricRegistry before = metrics;
  auto store = open_or_salvage(config, start, loop, log, metrics);
  if (!store) return store;
  auto purge = repair::PurgeState::of(**store);
  if (!purge || !purge->sets_aside) return store;
  // The node will fetch as much again. Without room for both, it waits or erases (erasing_node.h).
  if (purge->erases_in_place || (*store)->room().free_bytes <= (*store)->bytes_on_disk())
    return store;
  store->reset();
  metrics = before;
  start.damage.reset();
  const auto directory =
      closed_directory(config, start, "it sets aside its database from before a purge");
  directory.progress();
  const auto report =
      storage::empty_directory(directory, purge->kept, [&](storage::NamedValues& named) {
        named[repair::PurgeState::kName] = purge->without_old_data().encode();
        mark_forgetful(named);
      });
  if (!report && report.error().code == ErrorCode::DiskFull)
    return open_or_salvage(config, start, loop, log, metrics);
  if (!report) return report.error();
  log.warn("purge.old_disk_set_aside", {{"folder", report->set_aside},
                                        {"damaged", report->damaged},
                                        {"bad_pages", report->bad_pages},
                                        {"bad_rows", report->bad_rows}});
  return open_or_salvage(config, start, loop, log, metrics);
}

}  // namespace parley::api
