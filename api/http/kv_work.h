// KvWork: carries out one request of the HTTP API. A driver between KvRequest, the Coordinator and
// HttpReply; loop thread only. It outlives what it has begun.
#pragma once

#include <kj/async.h>

#include <memory>
#include <utility>

#include "api/http/http_reply.h"
#include "api/http/kv_request.h"
#include "api/http/scan_request.h"
#include "api/server/cluster_admin.h"
#include "api/server/kv_service.h"

namespace parley::api {

// `begin` is given the callback. Whoever waits may be gone when it comes.
template <typename T, typename Begin>
kj::Promise<T> later(Begin begin) {
  auto pair = kj::newPromiseAndFulfiller<T>();
  auto fulfiller = std::make_shared<kj::Own<kj::PromiseFulfiller<T>>>(kj::mv(pair.fulfiller));
  begin([fulfiller](T value) { (*fulfiller)->fulfill(kj::mv(value)); });
  return kj::mv(pair.promise);
}

// A request of which all is known but the value.
struct KvJob {
  KvRequest request;
  membership::KeyspaceRecord keyspace;
  replication::Level level;
  Instant deadline{};
  // Told of the write, before the reply is made.
  std::function<void(const replication::WriteReply&)> wrote = {};
};

class KvWork {
 public:
  KvWork(KvWorld world, ClusterAdmin& admin) : world_(std::move(world)), admin_(admin) {}

  // Errors of both: of a node that does not serve, and of a keyspace that there is not.
  Result<membership::KeyspaceRecord> keyspace(const std::string& name) const;
  Result<KvJob> plan(KvRequest request) const;
  // The time that it may take begins now.
  kj::Promise<HttpReply> carry_out(KvJob job, Bytes value);
  kj::Promise<HttpReply> status(std::optional<Duration> timeout);
  kj::Promise<HttpReply> list(ListRequest request);
  const KvWorld& world() const { return world_; }

 private:
  Duration time_of(const std::optional<Duration>& timeout) const;
  kj::Promise<HttpReply> read(const KvJob& job);
  kj::Promise<HttpReply> write_after_read(KvJob job, Bytes value);
  kj::Promise<HttpReply> write(KvJob job, Bytes value);
  kj::Promise<replication::WriteReply> write_one(const KvJob& job, Bytes value);
  kj::Promise<HttpReply> write_siblings(KvJob job, std::size_t next);
  kj::Promise<HttpReply> inspect(const KvJob& job);
  HttpReply endpoints(const KvJob& job);
  kj::Promise<HttpReply> write_out(std::shared_ptr<ListAnswer> answer);

  const KvWorld world_;
  ClusterAdmin& admin_;
};

}  // namespace parley::api
