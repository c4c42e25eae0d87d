// KvCalls: what the calls of one client connection ask of the Coordinator, and within which limits.
// Whoever answers clients uses it: KvService, and ShortWay for single keys. Loop thread only.
#pragma once

#include <capnp/common.h>

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>

#include "api/schema/parley.capnp.h"
#include "api/server/call_gate.h"
#include "api/server/kv_codec.h"
#include "api/server/serve_options.h"
#include "api/server/shedding.h"
#include "membership/view.h"
#include "replication/coordinator.h"
#include "runtime/loop.h"

namespace parley::api {

struct KvWorld {
  const ServeOptions& options;
  runtime::Loop& loop;
  replication::Coordinator& coordinator;
  std::function<membership::ViewPtr()> view;  // nullptr while not serving
  std::function<std::string()> waiting_for;   // then: why
};

// NotReady, with the reason, while there is none.
Result<membership::ViewPtr> ready_view(const KvWorld& world);

// Clients that ask for no timeout get this one.
inline constexpr Duration kTimeoutUsual = 2s;
// One call's deadline: what the client asks for, within limits.
Duration timeout_of(std::uint32_t timeout_ms, const ServeOptions& options);

// What the services of all connections share. It outlives the listener while calls end; nothing
// behind its references is touched once `open` is false.
struct ServeState {
  ServeState(KvWorld a_world, const CallLimits& limits) : world(std::move(a_world)), gate(limits) {}
  KvWorld world;
  CallGate gate;
  Shedding shedding;
  std::size_t backlog = 0;                // messages that wait for their turn in all connections
  std::function<void()> on_shed = [] {};  // of each call
  bool open = true;
  // Where one small answer at a time is built (short_way.h). All zero between two.
  std::array<capnp::word, 1024> scratch{};

  // DISCONNECTED once closed: capnp may dispatch a call that it took before.
  void require_open() const;
};
using ServeStatePtr = std::shared_ptr<ServeState>;

class KvCalls {
 public:
  KvCalls(ServeStatePtr state, CallGate::ConnectionPtr connection)
      : state_(std::move(state)), connection_(std::move(connection)) {}

  // What every request of one call shares.
  struct Terms {
    KeyspaceId keyspace;
    replication::Level level;
    storage::Durability durability = storage::Durability::Fsync;
    Instant deadline;
    bool trace = false;
    bool others_left = false;
  };
  Result<Terms> terms(schema::WriteOptions::Reader options) const;
  Result<Terms> terms(schema::ReadOptions::Reader options) const;

  // A call as it was read. It needs its message no more.
  template <typename Request>
  struct Call {
    Result<Request> request;
    std::size_t bytes = 0;                    // of keys, values and contexts
    std::optional<replication::Level> level;  // of a refusal: nullopt while it is not known
  };
  using Write = Call<replication::WriteRequest>;
  using Read = Call<replication::ReadRequest>;
  Write read_write(schema::Write::Reader write, bool is_delete,
                   schema::WriteOptions::Reader options) const;
  Read read_get(capnp::Data::Reader key, schema::ReadOptions::Reader options) const;

  // True: the node sheds the call, which is a refusal now. `waited`: how long, for its turn.
  // A long wait is taken off the deadline of a call that is served.
  template <typename Request>
  bool shed_if_due(Call<Request>& call, Duration waited) const {
    if (!state_->shedding.may_refuse(waited) || !call.request) return false;
    auto refusal = shed(waited, std::is_same_v<Call<Request>, Read>, call.request->deadline);
    if (refusal) call.request = std::move(*refusal);
    return refusal.has_value();
  }

  // Carries it out if there is room. `done` may come inside the call, later, or never if the
  // Coordinator goes first.
  template <typename Then>
  void start(Write&& call, Then done) const;
  template <typename Then>
  void start(Read&& call, Then done) const;

  const ServeStatePtr& state() const { return state_; }
  const CallGate::ConnectionPtr& connection() const { return connection_; }

 private:
  std::optional<Error> shed(Duration waited, bool is_read, Instant& deadline) const;
  Result<Terms> terms(capnp::Text::Reader keyspace, schema::Level::Reader level,
                      std::uint32_t timeout_ms, bool is_read) const;
  // What was asked for, else the keyspace's default; nullopt while that is not known.
  std::optional<replication::Level> known_level(capnp::Text::Reader keyspace,
                                                schema::Level::Reader level, bool is_read) const;

  ServeStatePtr state_;
  CallGate::ConnectionPtr connection_;
};

template <typename Then>
void KvCalls::start(Write&& call, Then done) const {
  if (!call.request) return done(refused_write(call.request.error(), call.level));
  auto ticket = state_->gate.enter(connection_, 1, call.bytes);
  if (!ticket) return done(refused_write(ticket.error(), call.level));
  state_->world.coordinator.write(
      std::move(*call.request), [ticket = std::move(*ticket),
                                 done = std::move(done)](replication::WriteReply&& reply) mutable {
        ticket->answered();
        done(std::move(reply));
      });
}

template <typename Then>
void KvCalls::start(Read&& call, Then done) const {
  if (!call.request) return done(refused_read(call.request.error(), call.level));
  auto ticket = state_->gate.enter(connection_, 1, call.bytes);
  if (!ticket) return done(refused_read(ticket.error(), call.level));
  state_->world.coordinator.read(
      std::move(*call.request),
      [weak = std::weak_ptr(state_), connection = connection_, ticket = std::move(*ticket),
       done = std::move(done)](replication::ReadReply&& reply) mutable {
        const auto state = weak.lock();
        if (state == nullptr || !state->open) return;  // nobody waits any more
        const Status room = state->gate.admit_answer(*connection, reply_bytes_least(reply),
                                                     state->world.loop.now());
        if (!room) return done(refused_read(room.error(), reply.level));
        done(std::move(reply));
      });
}

std::size_t bytes_of(schema::Write::Reader write);
Result<replication::WriteRequest> write_request(schema::Write::Reader write, bool is_delete,
                                                const KvCalls::Terms& terms);

}  // namespace parley::api
