// FileCalls: the calls of the Admin interface that concern the nodes' files. Loop thread only.
#pragma once

#include "api/server/admin/health_calls.h"

namespace parley::api {

class FileCalls : public HealthCalls {
 public:
  using HealthCalls::HealthCalls;

  kj::Promise<void> compact(CompactContext context) override;
  kj::Promise<void> snapshots(SnapshotsContext context) override;
  kj::Promise<void> takeSnapshot(TakeSnapshotContext context) override;
  kj::Promise<void> removeSnapshot(RemoveSnapshotContext context) override;

 private:
  // `begin` gets the service, the parameters and the callback.
  template <typename Row, typename Context, typename Service, typename Begin>
  kj::Promise<void> gather(Context context, Service* service, Begin begin);
};

}  // namespace parley::api
