#include "api/server/admin/partition_service.h"

namespace parley::api {

PartitionService::PartitionService(World world)
    : world_(std::move(world)),
      sizes_(world_.loop, world_.store),
      rounds_(world_.loop, world_.rpc) {
  const auto serve = [this](const runtime::RpcRequest&, const runtime::Responder& respond) {
    const auto view = world_.view();
    if (view == nullptr) return respond(Error{ErrorCode::NotReady, "not a member yet", 500});
    own_report(*view, [respond](const auto& report) { respond(encode_partition_report(report)); });
  };
  world_.rpc.serve(runtime::Verb::PeerPartitions, runtime::Admission::Members, serve);
}

PartitionService::~PartitionService() {
  world_.rpc.serve(runtime::Verb::PeerPartitions, runtime::Admission::Members, nullptr);
}

void PartitionService::own_report(const membership::View& view,
                                  std::function<void(PartitionReport)> done) {
  sizes_.get(view, [this, done = std::move(done)](PartitionReport report) {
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
  struct Reports {
    PeerAnswers<PartitionReport> all;
    int missing_parts = 2;  // this node's, and that of its peers
  };
  const auto add = [this, view, reports = std::make_shared<Reports>(),
                    done = std::move(done)](PeerAnswers<PartitionReport> part) {
    reports->all.merge(part);
    if (--reports->missing_parts == 0)
      done(partitions_over_thresholds(*view, reports->all, world_.options));
  };
  own_report(*view, [add, self = view->self](const auto& report) { add({{self, report}}); });
  rounds_.ask<PartitionReport>(*view, runtime::Verb::PeerPartitions, {}, timeout,
                               decode_partition_report, add);
}

}  // namespace parley::api
