// KvService: the KeyValue interface of parley.capnp for one client connection, over KvCalls.
// Decides nothing about replicas. A driver; loop thread only.
#pragma once

#include <utility>

#include "api/capnp/call_guard.h"
#include "api/capnp/kv_calls.h"
#include "api/schema/client_codec.h"

namespace parley::api {

class KvService final : public Guarded<schema::KeyValue> {
 public:
  KvService(ServeStatePtr state, kv::CallerPtr caller)
      : Guarded(state, caller), calls_(std::move(state), std::move(caller)) {}

  kj::Promise<void> put(PutContext context) override;
  kj::Promise<void> delete_(DeleteContext context) override;
  kj::Promise<void> get(GetContext context) override;
  kj::Promise<void> putMany(PutManyContext context) override;
  kj::Promise<void> getMany(GetManyContext context) override;
  kj::Promise<void> topology(TopologyContext context) override;
  kj::Promise<void> putExpiring(PutExpiringContext context) override;
  kj::Promise<void> putManyExpiring(PutManyExpiringContext context) override;
  kj::Promise<void> expire(ExpireContext context) override;
  kj::Promise<void> apply(ApplyContext context) override;
  kj::Promise<void> batch(BatchContext context) override;
  // kv_scan.cpp
  kj::Promise<void> scan(ScanContext context) override;
  kj::Promise<void> range(RangeContext context) override;
  kj::Promise<void> deleteRange(DeleteRangeContext context) override;
  // kv_streams.cpp
  kj::Promise<void> watch(WatchContext context) override;
  kj::Promise<void> publish(PublishContext context) override;
  kj::Promise<void> subscribe(SubscribeContext context) override;

 private:
  // The whole call: put and delete differ in nothing else.
  template <typename Context>
  kj::Promise<void> write(Context context, bool is_delete);
  template <typename Context>
  kj::Promise<void> start_write(Context context, KvCalls::Write call);
  template <typename Context>
  kj::Promise<void> write_many(Context context);
  template <typename Context>
  static kj::Promise<void> refuse(Context& context, const Error& error) {
    client::write_failure(error, context.getResults().initFailure());
    return kj::READY_NOW;
  }
  Result<kv::Plan> plan_stream(schema::ReadOptions::Reader options, kv::Operation operation) const;

  const KvCalls calls_;
  const std::shared_ptr<char> streams_ = std::make_shared<char>();  // each holds a reference
};

}  // namespace parley::api
