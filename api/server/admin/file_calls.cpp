#include "api/server/admin/file_calls.h"

#include "api/server/admin/compaction_service.h"
#include "api/server/admin/snapshot_service.h"

namespace parley::api {

template <typename Row, typename Context, typename Service, typename Begin>
kj::Promise<void> FileCalls::gather(Context context, Service* service, Begin begin) {
  return answer_later<client::Gathered<Row>>(
      context,
      [service, &begin](auto in, auto done) {
        if (service == nullptr) return done(Error{ErrorCode::Unsupported, "it has no files"});
        begin(*service, in, std::move(done));
      },
      kWriteGathered);
}

kj::Promise<void> FileCalls::compact(CompactContext context) {
  return gather<client::CompactionRow>(
      context, admin_.compactions(), [this](auto& service, auto in, auto done) {
        service.compact(in.getId(), timeout(in.getTimeoutMs()), std::move(done));
      });
}

kj::Promise<void> FileCalls::snapshots(SnapshotsContext context) {
  return gather<client::SnapshotRow>(context, admin_.snapshots(),
                                     [this](auto& service, auto in, auto done) {
                                       service.list(timeout(in.getTimeoutMs()), std::move(done));
                                     });
}

kj::Promise<void> FileCalls::takeSnapshot(TakeSnapshotContext context) {
  return gather<client::SnapshotRow>(
      context, admin_.snapshots(), [this](auto& service, auto in, auto done) {
        service.take(client::text_of(in.getName()), timeout(in.getTimeoutMs()), std::move(done));
      });
}

kj::Promise<void> FileCalls::removeSnapshot(RemoveSnapshotContext context) {
  return gather<client::SnapshotRow>(
      context, admin_.snapshots(), [this](auto& service, auto in, auto done) {
        service.remove(client::text_of(in.getName()), timeout(in.getTimeoutMs()), std::move(done));
      });
}

}  // namespace parley::api
