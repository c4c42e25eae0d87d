#include "replication/feed/feed.h"

#include <utility>

#include "replication/feed/log_follower.h"

namespace parley::replication {

Feed::Feed(const LogService::World& world, Coordinator& coordinator, std::size_t max_key_bytes,
           MetricRegistry& metrics)
    : world_(world),
      coordinator_(coordinator),
      max_key_bytes_(max_key_bytes),
      logs_(world),
      events_(metrics, "feed_events_total", "Events that this node has given to followers."),
      reads_(metrics, "feed_reads_total", "Keys that this node has read for followers."),
      resets_(metrics, "feed_resets_total",
              "Times that a follower may have missed changes, and so had to scan."),
      followers_(metrics, "feed_followers", "Clients that follow a change feed at this node.",
                 [this] { return static_cast<double>(followers()); }),
      log_bytes_(metrics, "feed_log_bytes", "Bytes of this node's logs of changed keys.", [this] {
        return world_.logs == nullptr ? 0.0 : static_cast<double>(world_.logs->bytes());
      }) {}

Result<std::unique_ptr<Follower>> Feed::follow(FollowRequest request) {
  if (request.prefix.size() > max_key_bytes_)
    return Error{ErrorCode::TooLarge, "the prefix is longer than any key"};
  std::optional<Position> from;
  if (!request.from.empty() && request.from != "now" && request.from != "start") {
    auto position = decode_position(request.from, request.keyspace, request.prefix);
    if (!position) return position.error();
    from = std::move(*position);
  }
  return std::unique_ptr<Follower>(
      std::make_unique<LogFollower>(*this, std::move(request), std::move(from)));
}

}  // namespace parley::replication
