// Feed: what the followers of one node share (docs/internals/feed.md). Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "base/metric.h"
#include "replication/coordinator.h"
#include "replication/feed/follower.h"
#include "replication/feed/log_service.h"

namespace parley::replication {

struct FollowRequest : WatchRequest {
  std::string keyspace;  // by name, so that a truncation is followed
  Duration read_timeout = 2s;
  // Turns the feed on if it is off, and brings this node the newest layout. It may answer at once.
  std::function<void(std::function<void(Status)>)> enable = nullptr;
  runtime::Throttle* pages = nullptr;  // where large pages wait for room; null: nowhere
};

class Feed {
 public:
  Feed(const LogService::World& world, Coordinator& coordinator, std::size_t max_key_bytes,
       MetricRegistry& metrics);

  void view_changed(const membership::View& view) { logs_.view_changed(view); }
  // Errors: InvalidArgument (the position), TooLarge (the prefix). Once this is gone, a follower
  // may only be destroyed.
  Result<std::unique_ptr<Follower>> follow(FollowRequest request);
  std::size_t followers() const { return static_cast<std::size_t>(presence_.use_count()) - 1; }

 private:
  friend class LogFollower;

  const LogService::World world_;
  Coordinator& coordinator_;
  const std::size_t max_key_bytes_;
  LogService logs_;
  const std::shared_ptr<const void> presence_ = std::make_shared<char>();  // each follower has it
  Counter events_, reads_, resets_;
  Gauge followers_, log_bytes_;
};

}  // namespace parley::replication
