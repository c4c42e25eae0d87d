// SerialClients: the part of a run with serial operations. Clients visit keys of their own, and
// make several calls at nearly the same moment. A visit begins with plain writes that race with the
// first command, mostly on a fresh or purged key. serial_checks.cpp judges what came of it.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "tests/sim/eventual/key_losses.h"
#include "tests/sim/run/clock_watch.h"
#include "tests/sim/run/scene.h"
#include "tests/sim/serial/call_draw.h"

namespace parley::sim {

class SerialClients {
 public:
  explicit SerialClients(Scene& scene);
  ~SerialClients();
  SerialClients(const SerialClients&) = delete;
  SerialClients& operator=(const SerialClients&) = delete;

  void stop() { is_stopped_ = true; }
  // Each of these nodes serves keys of which they have a majority. Fails as `serves`.
  void must_serve(const std::vector<SimProcess*>& core);
  // After healing, each key converges, and can be read and deleted. With purges it then vanishes.
  void must_recover(bool has_purges);
  // In a cluster at rest, losses end. Their keys get further calls, which are judged.
  void reuse_lost_keys();
  // Fails as `linearizable` or `ghost`.
  void judge();

 private:
  struct Key {
    std::string name;
    KeyUse use;
    KeyHistory history;
    bool is_replaced_now = false;  // the next version that a store gets starts a race
  };
  using Then = std::function<void(const client::ApplyResult&)>;

  void after(Duration max_pause, const std::function<void()>& task);
  void watch_clocks();
  void cut_a_link();
  void stall(const SimProcess& one, const SimProcess& other);
  std::vector<const SimProcess*> owners_of(const Key& key) const;
  const SimProcess* leave_unaware(const Key& key, bool is_alone);
  Key& draw_key();
  void visit();
  void go_on(Key& key, int step, int last_step);
  void burst(Key& key, int step, const std::function<void()>& done);
  void write_unaware(Key& key, const std::function<void()>& done);
  void race_with_replace(Key& key);
  KeyCall& new_call(Key& key, KeyOp::Kind kind, const KeyUse& use);
  void start_call(Key& key, KeyOp::Kind kind, const SimProcess* node,
                  const std::function<void()>& done);
  // Null: by the library's routing.
  const SimProcess* draw_node();
  client::ClientCore& core_for(const SimProcess* node);
  void attempt(Key& key, KeyCall& call, const SimProcess* node, Duration timeout, const Then& done);

  std::optional<Error> try_until(Key& key, KeyOp::Kind kind, const SimProcess& node, Instant limit);
  // These fail as `available`, and then return false.
  bool must_call(Key& key, KeyOp::Kind kind, const SimProcess& node, Instant limit);
  bool must_clear(Key& key, bool is_readable, const SimProcess& node, Instant limit);
  bool has_majority(const Key& key, const std::vector<SimProcess*>& nodes) const;
  bool has_converged(const Key& key);
  bool has_purgeable_row(const Key& key);
  void lift_fence(Key& key, Instant limit);
  void must_vanish(const std::vector<Key*>& keys);
  void await_purge(const std::vector<Key*>& keys);

  Scene& scene_;
  fake::Node& host_;
  Random random_;
  std::vector<Key> keys_;
  std::size_t used_keys_ = 0;
  std::map<std::vector<Endpoint>, std::unique_ptr<client::ClientCore>> cores_;
  ClockWatch clocks_{scene_};
  KeyLosses losses_{scene_};
  bool is_stopped_ = false;
  Lifetime alive_;
};

}  // namespace parley::sim
