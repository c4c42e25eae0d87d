// KvWork: translates one request of the HTTP API for kv::Access, and its answer into an HttpReply.
// Loop thread only. It outlives what it has begun.
#pragma once

#include <kj/async.h>

#include <memory>
#include <utility>

#include "api/admin/cluster_admin.h"
#include "api/http/http_reply.h"
#include "api/http/kv_request.h"
#include "api/http/scan_request.h"
#include "api/kv/access.h"

namespace parley::api {

// A request of which all is known but the value.
struct KvJob {
  kv::CallerPtr caller;
  KvRequest request;
  kv::Plan plan;
  // Told of each write, before the reply is made.
  std::function<void(const replication::WriteReply&)> wrote = {};
};

class KvWork {
 public:
  KvWork(kv::Access& access, ClusterAdmin& admin) : access_(access), admin_(admin) {}

  Result<KvJob> plan(kv::CallerPtr caller, KvRequest request) const;
  // The time that it may take begins now.
  kj::Promise<HttpReply> carry_out(KvJob job, Bytes value);
  // These are the two steps of carry_out() for a request that reads a value. `done` may come inside
  // the call.
  void read(KvJob& job, kv::Access::Then<replication::ReadReply> done);
  kj::Promise<HttpReply> answer_read(const KvJob& job, replication::ReadReply reply);
  kj::Promise<HttpReply> status(std::optional<Duration> timeout);
  kj::Promise<HttpReply> list(const kv::CallerPtr& caller, ListRequest request);
  kj::Promise<HttpReply> delete_range(const kv::CallerPtr& caller, const ListRequest& request);
  // The plan was made in this turn.
  Partitioner partitioner_of(const kv::Plan& plan) const;
  kv::Access& access() const { return access_; }

 private:
  kj::Promise<HttpReply> write(KvJob job, Bytes value);
  kj::Promise<HttpReply> apply(KvJob job, Bytes body);
  kj::Promise<HttpReply> inspect(const KvJob& job);
  kj::Promise<HttpReply> write_out(std::shared_ptr<ListAnswer> answer, std::size_t bytes);

  kv::Access& access_;
  ClusterAdmin& admin_;
};

}  // namespace parley::api
