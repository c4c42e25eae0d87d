// ClientCore: the client library below its thread. Owns the connections and the calls under way;
// who is asked and what is said in the end is decided by ClientRouter and CallPlan. A driver; loop
// thread only, with a KjPort on it.
//
// The ring may name nodes that this client cannot reach, as from behind a forwarded port. So once a
// dial has hung, requests for keys no longer wait for dials while a healthy connection is open.
// They go through that one, and the better node is dialled in the background.
//
// Requests name the client's data centre (dc_choice.h). Given endpoints of other centres are asked
// only if no local node answers, and they refuse local levels.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "api/client/client_call.h"
#include "api/client/client_connection.h"
#include "api/client/client_router.h"
#include "api/client/retry_budget.h"
#include "base/lifetime.h"
#include "base/random.h"
#include "base/retry_age.h"
#include "runtime/loop.h"
#include "runtime/network.h"

namespace parley::client {

class ClientCore;

// One call: what to send, and what to do with the ending.
class ClientCall {
 public:
  struct Terms {
    Purpose purpose = Purpose::Read;
    std::optional<Slot> slot = {};
    Duration timeout{};
    bool hedging = true;
    // Its time tells how quick the node is: it is about one key, and needs not all replicas. A
    // write also waits for disks.
    bool is_timed = false;
    bool to_leader = false;
    Duration delay{};  // before the first attempt; it is part of the timeout
    // In place of hedging: a node that is slow to connect is given up for the next one.
    bool skips_slow_dial = false;
    bool marks_retries = false;  // as in CallPlan
    bool keeps_order = false;    // so it takes no other node just because that one is connected
    bool has_dc_level = false;   // so it learns a node's centre before it sends anything there
    RetryAge retry_age =
        {};  // at its start, if it repeats an earlier call: all attempts are marked
  };
  explicit ClientCall(const Terms& terms) : terms_(terms) {}
  virtual ~ClientCall() = default;
  ClientCall(const ClientCall&) = delete;
  ClientCall& operator=(const ClientCall&) = delete;

  // Sends attempt number `attempt` and keeps its data until finish().
  virtual kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                                    std::uint32_t timeout_ms) = 0;
  virtual void finish(const CallPlan::Ending& ending) = 0;
  // Empty: it is about no key.
  virtual std::string_view keyspace() const { return {}; }
  // A call for a key overrides this, because the slot depends on the keyspace's partitioner.
  virtual std::optional<Slot> slot(const Partitioner&) const { return terms_.slot; }
  // May change the order in which the router would ask the nodes.
  virtual void reorder(std::vector<Endpoint>&) const {}

  const Terms& terms() const { return terms_; }
  // Of the attempt that is sent next.
  void set_others_left(bool left) { others_left_ = left; }
  void set_retry_age(RetryAge age) { retry_age_ = age; }
  void set_dc(capnp::Text::Reader dc) { dc_ = dc; }

 protected:
  bool others_left() const { return others_left_; }
  RetryAge retry_age() const { return retry_age_; }
  // Names the client's centre in the options of a write or read.
  template <typename Builder>
  void name_dc(Builder options) const {
    if (dc_.size() > 0) options.setDc(dc_);
  }

 private:
  const Terms terms_;
  bool others_left_ = false;
  RetryAge retry_age_;
  capnp::Text::Reader dc_;
};

class ClientCore {
 public:
  // Without a `cluster`, all of `given` are trusted.
  ClientCore(std::vector<Endpoint> given, bool learn_ring, runtime::Loop& loop,
             runtime::Network& network, Random random, LoginSource login = {}, std::string dc = {},
             const std::optional<KnownCluster>& cluster = {});
  // Every call under way ends now, with what is true of it.
  ~ClientCore();  // NOLINT(bugprone-exception-escape)
  ClientCore(const ClientCore&) = delete;
  ClientCore& operator=(const ClientCore&) = delete;

  // finish() comes exactly once, at the latest at the deadline, never inside this call.
  void run(std::unique_ptr<ClientCall> call);

  OpId mint_op() { return random_.id<OpId>(); }
  // Where the call for this slot would best go; equal answers may share a message.
  std::optional<Endpoint> home(Slot slot) const { return router_.home(slot, loop_.now()); }
  Partitioner partitioner(std::string_view keyspace) const { return router_.partitioner(keyspace); }
  runtime::Loop& loop() const { return loop_; }
  Instant now() const { return loop_.now(); }
  // The time that a node told last, plus what has passed since. At first this machine's clock.
  WallTime cluster_time() const;
  void note_cluster_time(WallTime time) { told_time_ = {time, loop_.now()}; }
  bool is_closing() const { return is_closing_; }

 private:
  struct Running;
  using RunningList = std::list<std::unique_ptr<Running>>;

  void advance(Running& running);
  void wait(Running& running, Instant until);
  void ask(Running& running, Instant now);
  std::optional<Endpoint> pick_open(const Running& running, std::vector<Endpoint> order,
                                    bool only_healthy) const;
  Endpoint avoid_dial(Running& running, const std::vector<Endpoint>& order, const Endpoint& best);
  void ready(Running& running, std::size_t attempt, const Status& status, bool was_remote = false);
  bool keeps_to_dc(const Running& running) const;
  void ask_topology(Running& running, std::size_t attempt, ClientConnection& to);
  void send(Running& running, std::size_t attempt, ClientConnection& to);
  bool is_misrouted(const ClientConnection& to, bool was_named);
  void note_wait(const Running& running, std::size_t attempt);
  void verdict(Running& running, std::size_t attempt, Verdict verdict);
  void lost(Running& running, std::size_t attempt, const kj::Exception& exception);
  void end(Running& running);
  void learned(const ClientConnection& from, const Topology& topology);
  void learn_from(ClientConnection& connection);
  void learn_keyspace(ClientConnection& connection, std::string_view keyspace);
  ClientConnection& connection(const Endpoint& endpoint);

  runtime::Loop& loop_;
  runtime::Network& network_;
  const LoginSource login_;
  Random random_;
  KnownCluster cluster_;
  ClientRouter router_;
  RetryBudget budget_;
  std::map<Endpoint, std::unique_ptr<ClientConnection>> connections_;
  kj::Promise<void> learning_ = nullptr, learning_keyspace_ = nullptr;
  RunningList running_;
  RunningList ended_;  // destroyed in a later turn: a promise cannot destroy itself
  bool clearing_ = false, is_closing_ = false;
  bool has_dial_hung_ = false;
  std::optional<std::pair<WallTime, Instant>> told_time_;
  Lifetime lifetime_;
};

}  // namespace parley::client
