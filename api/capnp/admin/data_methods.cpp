// The methods of Admin that inspect and repair replicas, and those for the nodes' files.
#include "api/admin/cluster_admin_rows.h"
#include "api/admin/compaction_service.h"
#include "api/admin/slot_sums.h"
#include "api/admin/snapshot_service.h"
#include "api/capnp/admin/admin_methods.h"

namespace parley::api {
namespace {

using client::bytes_of;
using client::text_of;

void add_repair_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::hintsRequest, [](const auto& call) {
    call.admin.hints(call.timeout(), call.reply(kWriteGathered));
  });
  methods.add(&AdminRequests::dropHintsRequest, [](const auto& call) {
    const auto write = [](std::uint64_t dropped, auto out) { out.setDropped(dropped); };
    call.admin.drop_hints(text_of(call.in.getTarget()), call.timeout(), call.reply(write));
  });
  methods.add(&AdminRequests::repairRequest, [](const auto& call) {
    const auto write = [](std::uint64_t keys, auto out) { out.setKeys(keys); };
    call.admin.repair(call.in.getWait(), call.timeout(), call.reply(write));
  });
  methods.add(&AdminRequests::repairStatusRequest, [](const auto& call) {
    call.admin.repair_status(call.timeout(), call.reply(kWriteGathered));
  });
  methods.add(&AdminRequests::purgeRequest, [](const auto& call) {
    const auto write = [](const auto& value, auto out) { write_struct(value, out.initStatus()); };
    call.admin.purge({call.in.getTargetMs()}, call.timeout(), call.reply(write));
  });
}

void add_backup_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::slotSumsRequest, [](const auto& call) {
    const auto write = [](const auto& sums, auto out) { write_struct(sums, out); };
    call.admin.slot_sums().gather(text_of(call.in.getKeyspace()), call.in.getFirst(),
                                  call.in.getCount(), client::read_level(call.in.getLevel()),
                                  call.timeout(), call.reply(write));
  });
  methods.add(&AdminRequests::intervalSumsRequest, [](const auto& call) {
    const auto intervals = call.in.getIntervals();
    if (intervals.size() > client::kMaxSummedIntervals) return call.fail(wrong_intervals());
    const auto write = [](const auto& sums, auto out) {
      write_struct(client::IntervalSums{sums.keyspace_id, sums.slots}, out);
    };
    call.admin.slot_sums().gather(
        text_of(call.in.getKeyspace()), client::read_rows<client::KeyInterval>(intervals),
        client::read_level(call.in.getLevel()), call.timeout(), call.reply(write));
  });
}

// `run` gets the call and the service, which a node without files lacks.
template <typename Service, typename Run>
auto with_files(Service* (ClusterAdmin::*service)(), Run run) {
  return [service, run](const auto& call) {
    Service* const found = (call.admin.*service)();
    found ? run(call, *found) : call.fail({ErrorCode::Unsupported, "it has no files"});
  };
}

void add_file_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::compactRequest,
              with_files(&ClusterAdmin::compactions, [](const auto& call, auto& files) {
                files.compact(call.in.getId(), call.timeout(), call.reply(kWriteGathered));
              }));
  methods.add(&AdminRequests::snapshotsRequest,
              with_files(&ClusterAdmin::snapshots, [](const auto& call, auto& files) {
                files.list(call.timeout(), call.reply(kWriteGathered));
              }));
  methods.add(&AdminRequests::takeSnapshotRequest,
              with_files(&ClusterAdmin::snapshots, [](const auto& call, auto& files) {
                files.take(text_of(call.in.getName()), call.timeout(), call.reply(kWriteGathered));
              }));
  methods.add(&AdminRequests::removeSnapshotRequest,
              with_files(&ClusterAdmin::snapshots, [](const auto& call, auto& files) {
                files.remove(text_of(call.in.getName()), call.timeout(),
                             call.reply(kWriteGathered));
              }));
}

}  // namespace

void add_data_methods(AdminMethods& methods) {
  methods.add(&AdminRequests::inspectRequest, [](const auto& call) {
    const auto plan =
        call.access.plan(call.caller, text_of(call.in.getKeyspace()), kv::Operation::Inspect,
                         {.timeout = kv::timeout_in_ms(call.in.getTimeoutMs())});
    if (!plan) return call.fail(plan.error());
    const auto tokens = call.in.getAtLeast();
    if (const Status valid = check_at_least(tokens); !valid) return call.fail(valid.error());
    std::vector<Bytes> at_least;
    for (const auto token : tokens) at_least.push_back(bytes_of(token));
    const auto write = [](const auto& value, auto out) { write_struct(value, out.initResult()); };
    call.access.inspect(
        *plan, bytes_of(call.in.getKey()),
        [reply = call.reply(write)](const auto& found) { reply(inspect_result(found)); },
        std::move(at_least));
  });
  methods.add(&AdminRequests::conflictsRequest, [](const auto& call) {
    const auto write = [](const auto& page, auto out) { write_struct(page, out); };
    call.admin.conflicts(text_of(call.in.getKeyspace()), bytes_of(call.in.getAfter()),
                         call.in.getLimit(), call.timeout(), call.reply(write));
  });
  add_repair_methods(methods);
  add_backup_methods(methods);
  add_file_methods(methods);
}

}  // namespace parley::api
