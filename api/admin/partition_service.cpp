#include "api/admin/partition_service.h"

#include "api/admin/peer_calls.h"

namespace parley::api {

PartitionService::PartitionService(World world)
    : world_(std::move(world)), sizes_(world_.loop, world_.store), peers_(world_.loop, world_.rpc) {
  peers_.handlers().serve(kPeerPartitions,
                          std::bind_front(&PartitionService::report_locally, this));
}

void PartitionService::report_locally(Done, const storage::Completion<PartitionReport>& done) {
  const auto view = world_.view();
  if (view == nullptr) return done(Error{ErrorCode::NotReady, "not a member yet", 500});
  sizes_.get(*view, [this, done](PartitionReport report) {
    constexpr std::size_t kHottest = 32;
    for (const auto& hot : world_.hot.hottest(kHottest, world_.loop.now())) {
      if (hot.total() < 2) break;  // it has no name yet
      report.partitions.push_back({hot.keyspace, hot.token, hot.name, 0, 0, hot.reads, hot.writes});
    }
    report.full_keys = world_.requests.full_keys();
    report.tombstones = world_.requests.tombstones();
    done(std::move(report));
  });
}

void PartitionService::gather(Duration timeout, std::function<void(doctor::Partitions)> done) {
  const auto view = world_.view();
  if (view == nullptr) return done({});
  peers_.ask_all(*view, kPeerPartitions, {}, {.timeout = timeout, .local = Local::WithPeers},
                 [this, view, done = std::move(done)](const auto& reports) {
                   done(partitions_over_thresholds(*view, reports, world_.options));
                 });
}

}  // namespace parley::api
