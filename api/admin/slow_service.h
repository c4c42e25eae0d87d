// SlowService: asks all members for their slow requests, and answers such requests of peers. A
// driver; loop thread only.
#pragma once

#include <functional>

#include "api/schema/admin_rows.h"
#include "membership/peers.h"
#include "replication/replication.h"

namespace parley::api {

class SlowService {
 public:
  using Rows = std::vector<client::SlowRequest>;

  SlowService(runtime::Loop& loop, runtime::Rpc& rpc,
              std::function<const replication::RequestLog*()> log,
              std::function<Result<membership::ViewPtr>()> view);

  // The newest come first. Members that are down count among those without an answer.
  void gather(const membership::ViewPtr& view, Duration timeout,
              std::function<void(client::Gathered<client::SlowRequest>)> done);

 private:
  Rows local_rows(const membership::View& view) const;

  const std::function<const replication::RequestLog*()> log_;
  membership::Peers peers_;
};

}  // namespace parley::api
