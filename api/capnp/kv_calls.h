// KvCalls: translates the calls of one Cap'n Proto connection for kv::Access. Whoever answers such
// clients uses it: KvService, and ShortWay for single keys. Loop thread only.
#pragma once

#include <capnp/common.h>

#include <array>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <type_traits>

#include "api/kv/access.h"
#include "api/schema/parley.capnp.h"

namespace parley::api {

// What the services of all connections share. It outlives the listener while calls end; nothing
// behind its references is touched once `open` is false.
struct ServeState {
  ServeState(KvWorld world, const CallLimits& limits) : access(std::move(world), limits) {}
  kv::Access access;
  bool open = true;
  // Where one small answer at a time is built (short_way.h). All zero between two.
  std::array<capnp::word, 1024> scratch{};
  // For each feed and subscription, what ends it.
  using Streams = std::list<std::function<void(const Error&)>>;
  Streams streams;

  // DISCONNECTED once closed: capnp may dispatch a call that it took before.
  void require_open() const;
  // They let go of the node, and their clients go on at another one.
  void end_streams() const;
};
using ServeStatePtr = std::shared_ptr<ServeState>;

class KvCalls {
 public:
  KvCalls(ServeStatePtr state, kv::CallerPtr caller)
      : state_(std::move(state)), caller_(std::move(caller)) {}

  struct Planned {
    Result<kv::Plan> plan;
    std::optional<replication::Level> level;  // for a refusal; nullopt: it is not known
  };
  Planned plan(schema::WriteOptions::Reader options,
               kv::Operation operation = kv::Operation::Write) const;
  Planned plan(schema::ReadOptions::Reader options, kv::Operation operation,
               bool has_own_tokens = false) const;
  // `has_own_tokens`: each of several keys gets its `at_least` after the plan is made.
  Planned plan_get(schema::ReadOptions::Reader options, bool has_own_tokens = false) const {
    const bool is_plain = options.getBeforeWrite() == schema::ReadOptions::BeforeWrite::NO;
    return plan(options, is_plain ? kv::Operation::Read : kv::Operation::Write, has_own_tokens);
  }

  // A call of one key. It needs its message no more.
  template <typename Argument>
  struct Call : Planned {
    Argument argument;
  };
  struct Write : Call<kv::Write> {
    bool deletes_all = false;
  };
  using Read = Call<Bytes>;
  using Apply = Call<kv::Apply>;
  Write read_write(schema::Write::Reader write, bool is_delete,
                   schema::WriteOptions::Reader options) const;
  Read read_get(capnp::Data::Reader key, schema::ReadOptions::Reader options) const;
  Apply read_apply(schema::KeyValue::ApplyParams::Reader params) const;
  using Range = Call<replication::ScanRequest>;
  Range read_range(schema::KeyValue::RangeParams::Reader params) const;

  // Access plans it, for each of its keyspaces.
  struct Batch {
    Status valid = Done{};
    kv::Options options;
    kv::Batch wanted;
    Duration waited{};  // for its turn
  };
  Batch read_batch(schema::KeyValue::BatchParams::Reader params) const;

  // True: the node sheds the call, which is a refusal now. `waited`: how long, for its turn.
  bool shed_if_due(Planned& call, Duration waited) const {
    if (!access().may_shed(waited) || !call.plan) return false;
    auto refusal = access().shed(*caller_, *call.plan, waited);
    if (refusal) call.plan = std::move(*refusal);
    return refusal.has_value();
  }

  // `done` may come inside the call, later, or never if the node stops first.
  template <typename Argument, typename Then>
  void start(Call<Argument>&& call, Then done) const {
    if (call.plan) {
      access().admit_and_run(caller_, *call.plan, std::move(call.argument), std::move(done));
    } else if constexpr (std::is_same_v<Argument, kv::Write>) {
      done(kv::refused_write(call.plan.error(), call.level));
    } else {
      done(kv::refused_read(call.plan.error(), call.level));
    }
  }
  template <typename Then>
  void start(Write&& call, Then done) const {
    if (call.deletes_all) return start_delete(std::move(call), std::move(done));
    start(static_cast<Call<kv::Write>&&>(call), std::move(done));
  }
  // For a delete without a context that is admitted. `done` comes in a later turn.
  void delete_all(const kv::Plan& plan, kv::Write&& write,
                  kv::Access::Then<replication::WriteReply> done) const;
  void start_apply(Apply&& call, kv::Access::Then<replication::ApplyReply> done) const;
  void start_batch(Batch&& call, kv::Access::Then<replication::BatchReply> done) const;
  void start_range(Range&& call, kv::Access::Then<replication::ScanReply> done) const;

  const ServeStatePtr& state() const { return state_; }
  kv::Access& access() const { return state_->access; }
  const kv::CallerPtr& caller() const { return caller_; }

 private:
  void start_delete(Write&& call, kv::Access::Then<replication::WriteReply> done) const;
  template <typename Reader>
  Planned plan_any(Reader in, kv::Operation operation, bool has_own_tokens = false) const;

  ServeStatePtr state_;
  kv::CallerPtr caller_;
};

}  // namespace parley::api
