// FeedStreams: GET /v1/KEYSPACE:watch, the change feed as server-sent events. A stream asks for its
// next page only when the last one is sent. Streams have an Access of their own, so that slow
// readers take no room from other requests. A driver; loop thread only. It outlives its streams.
#pragma once

#include <kj/async.h>
#include <kj/timer.h>

#include "api/http/http_reply.h"
#include "api/kv/access.h"

namespace parley::api {

struct HttpWatch : replication::WatchRequest {
  kv::Options options = {};
};

// Last-Event-ID overrides `from`, since an EventSource reconnects to its first URL.
Result<HttpWatch> read_watch_request(std::string_view query,
                                     const std::optional<std::string>& last_event_id);
// An EventSource gives up for good after any status but 200. This turns a refusal that will pass
// into a stream that only ends.
void invite_reconnect(HttpReply& reply);

class FeedStreams {
 public:
  FeedStreams(KvWorld world, kj::Timer& timer, std::size_t max_streams);

  kj::Promise<HttpReply> watch(const kv::CallerPtr& caller, const std::string& keyspace,
                               HttpWatch wanted);
  // The reply waits for the first page, so that a position that is wrong gets a status.
  kj::Promise<HttpReply> stream(const kv::CallerPtr& caller, const std::string& keyspace,
                                std::unique_ptr<replication::Follower> follower);
  // Each stream ends after the page that it is sending.
  void drain();
  std::size_t size() const { return access_.gate().calls(); }

 private:
  class Stream;

  kv::Access access_;
  kj::Timer& timer_;
  const std::size_t max_streams_;
  kj::PromiseFulfillerPair<void> drain_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> drained_ = drain_.promise.fork();
};

}  // namespace parley::api
