// SlowService: asks all members for their slow requests, and answers such requests of peers. A
// driver; loop thread only.
#pragma once

#include <functional>

#include "api/schema/admin_rows.h"
#include "api/server/peer_rounds.h"
#include "replication/replication.h"

namespace parley::api {

class SlowService {
 public:
  using Rows = std::vector<client::SlowRequest>;
  static constexpr std::size_t kMaxRows = 1024;

  SlowService(runtime::Loop& loop, runtime::Rpc& rpc,
              std::function<const replication::RequestLog*()> log,
              std::function<Result<membership::ViewPtr>()> view);
  ~SlowService();

  // The newest come first. Members that are down count among those without an answer.
  void gather(const membership::ViewPtr& view, Duration timeout,
              std::function<void(client::Gathered<client::SlowRequest>)> done);

 private:
  Rows own_rows(const membership::View& view) const;

  runtime::Rpc& rpc_;
  const std::function<const replication::RequestLog*()> log_;
  PeerRounds rounds_;
};

}  // namespace parley::api
