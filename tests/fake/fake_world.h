// A world in one thread: virtual time and an in-memory network for any number of nodes. Same seed
// and same calls give the same run, to the event.
//
//   fake::World world(1);                       // seed: drops and jitter
//   fake::Node& a = world.node("127.0.0.1");    // made on first use; one address a node
//   auto rpc = runtime::make_rpc(options, id, {"127.0.0.1", 7401}, a.loop(), a.network(), ...);
//   world.run_for(2s);                          // runs what falls due, then it is 2 s later
//   REQUIRE(world.run_until([&] { return done; }, 5s));   // at most 5 virtual seconds
//   world.cut("127.0.0.1", "127.0.0.2");        // both ways; cut_one_way(from, to); heal_all();
//                                               // with a Traffic: datagrams or streams alone
//   a.pause(); world.run_for(30s); a.resume();  // SIGSTOP and SIGCONT: sockets go on filling
//   world.rules("127.0.0.1", "127.0.0.2").datagram_loss = 0.1;   // one way; see LinkRules
//   world.kill(a); /* destroy what ran there */ world.bury(a);   // kill -9, or a power cut
//
// Streams behave as TCP does: a cut delivers nothing and breaks nothing; bytes stalled by a cut
// arrive as long after healing as they were stalled (retransmission back-off, at most 60 s); a
// paused node's kernel still accepts. Dialling a node without a listener is refused after one
// round trip, a cut one times out. Destroying a Connection flushes what was sent, then closes.
// Datagrams over a cut are lost; a paused node keeps the newest 256.
// Only post() may be called from another thread; see run_real_until().
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/standstills.h"
#include "tests/fake/drift.h"
#include "tests/fake/event_queue.h"
#include "tests/fake/fake_link.h"
#include "tests/fake/link_table.h"

namespace parley::fake {

// What a right wall clock shows: an arbitrary day in 2026, so that wall time never passes for a
// monotonic one.
WallTime wall_at(Instant now);

class Loop final : public runtime::Loop {
 public:
  Loop(World& world, Node& node) : world_(world), node_(node) {}
  Instant now() const override;
  WallTime wall() const override;
  void post(Task task) override;
  TimerId start_timer(Instant at, Task task) override;
  void cancel_timer(TimerId id) override;
  Duration lag() const override { return lag_; }
  // The turns of a slow node, and all the time since set_busy(true).
  Duration busy_time() const override { return busy_time_ + (now() - busy_since_.value_or(now())); }
  Duration standstill_since(Instant then) override { return pauses_.longest_since(then); }

  void set_lag(Duration lag) { lag_ = lag; }
  void set_busy(bool is_busy) {
    busy_time_ = busy_time();
    busy_since_ = is_busy ? std::optional(now()) : std::nullopt;
  }
  void set_wall_skew(Duration skew) { wall_skew_ = skew; }
  void set_rate(double rate);  // of both clocks, against the world's

 private:
  friend class Node;
  friend class World;
  Instant world_time() const;  // up to which the clocks have run

  World& world_;
  Node& node_;
  Duration lag_{0}, busy_time_{0};
  std::optional<Instant> busy_since_;
  Duration wall_skew_{0};
  detail::Drift drift_;
  runtime::Standstills pauses_;
  std::optional<Instant> frozen_at_;
  Duration frozen_for_{0};  // in all
};

class Network final : public runtime::Network {
 public:
  Network(World& world, Node& node) : world_(world), node_(node) {}
  Result<std::unique_ptr<runtime::Listener>> listen(
      const Endpoint& at,
      std::function<void(std::unique_ptr<runtime::Connection>)> on_accept) override;
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<std::unique_ptr<runtime::Connection>>)> done) override;
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint& from, ByteView)> on_datagram) override;

 private:
  World& world_;
  Node& node_;
};

class Node {
 public:
  Node(World& world, std::string address);
  Loop& loop() { return loop_; }
  Network& network() { return network_; }
  const std::string& address() const { return address_; }
  bool paused() const { return paused_; }
  bool off() const { return off_; }  // its machine
  // Nothing of this node runs until resume(); then its sockets first, its timers after, and lag()
  // tells how long it was away for the next 100 ms.
  void pause();
  void resume();
  // As pause(), but both clocks stand still too, like those of a paused virtual machine. After
  // resume() the timers are that much later, there is no lag, and the wall clock is behind until
  // set_wall_skew() corrects it.
  void freeze();
  bool frozen() const { return loop_.frozen_at_.has_value(); }
  bool frozen_since(Instant then) const { return frozen() || thawed_at_ >= then; }
  // The whole length of the standstills that have ended since then.
  Duration frozen_for(Instant since) const;
  // At any time from then on.
  bool paused_since(Instant then) const { return paused_ || (resumed_at_ && *resumed_at_ >= then); }
  Instant paused_at() const { return paused_at_; }                   // the last time
  std::optional<Instant> resumed_at() const { return resumed_at_; }  // the last time
  void set_turn_cost(Duration cost) { turns_.cost = cost; }          // a slow processor

 private:
  friend class World;
  World& world_;
  std::string address_;
  std::uint64_t name_hash_;
  Loop loop_;
  Network network_;
  bool paused_ = false;
  bool off_ = false;
  Instant paused_at_{};
  std::optional<Instant> resumed_at_, thawed_at_;
  std::map<Instant, Duration> standstills_;  // by their ends
  void thaw();
  void forget_events();
  std::map<std::pair<detail::EventKind, detail::EventKey>, detail::Event> held_;
  detail::Turns turns_;
};

class World {
 public:
  explicit World(std::uint64_t seed = 1);
  // It must outlive all that was made on it.
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  Node& node(const std::string& address);
  Instant now() const { return now_; }
  // From now on chance decides which node goes first when several have something to do at one
  // instant, anew for each instant; what one node has to do stays in order. Without it they go in
  // the order in which the events were made.
  void shuffle_ties(std::uint64_t seed) { ties_ = seed | 1; }

  void run_for(Duration span);
  // Looks at `done` after every event. False when `limit` passed without it.
  bool run_until(const std::function<bool()>& done, Duration limit);
  // For tests with real threads (storage): runs what is due without moving virtual time past it,
  // until `done` or until `limit` of real time passed.
  bool run_real_until(const std::function<bool()>& done, Duration limit);

  // All links that have no rules of their own, for everything sent from now on.
  LinkRules& rules() { return links_.usual; }
  // One direction, which from now on follows its own.
  LinkRules& rules(const std::string& from, const std::string& to);
  void forget_own_rules();
  void forget_own_rules(const std::string& from, const std::string& to);
  void set_latency(Duration least, Duration most);
  Sites& sites() { return sites_; }
  void set_datagram_loss(double probability) { links_.usual.datagram_loss = probability; }

  // The process at once stops: nothing that it had not handed to the kernel leaves any more. With
  // its machine not even the end of its streams. Then destroy what ran on the node, and bury().
  void kill(Node& node, bool machine);
  // The machine runs again; what arrives for streams of its former life is reset.
  void power_on(Node& node) { node.off_ = false; }
  // Forgets everything that still waits to run on the node.
  void bury(Node& node);
  // On top of what is cut there already.
  void cut_one_way(const std::string& from, const std::string& to, Traffic what = Traffic::All);
  void cut(const std::string& a, const std::string& b, Traffic what = Traffic::All);
  // Undoes one such cut; others may lie there still.
  void mend_one_way(const std::string& from, const std::string& to, Traffic what = Traffic::All);
  void mend(const std::string& a, const std::string& b, Traffic what = Traffic::All);
  // Undoes them all.
  void heal(const std::string& a, const std::string& b);
  void heal_all();
  // Puts an address into a closed network, where it reaches only who is in the same one, until it
  // is put back into network 0. Healing has no part in it.
  void enclose(const std::string& address, unsigned network);
  bool is_cut(const std::string& from, const std::string& to, Traffic what) const;
  // A firewall that forgot them: the streams now open between the two deliver nothing any more,
  // not even their end. New ones work.
  void forget_streams(const std::string& a, const std::string& b);
  // A firewall for one direction, until heal_all(): dials time out or are refused, and the streams
  // that `from` has dialled deliver nothing any more. Those that `to` dials work.
  void block_dials(const std::string& from, const std::string& to, bool refuses);
  // Streams open at either end, for leak checks.
  std::size_t open_streams() const;
  // Of every event and every byte sent so far: equal for equal runs.
  std::uint64_t digest() const { return digest_; }
  std::uint64_t events() const { return events_; }
  std::uint64_t datagrams_sent() const { return datagrams_sent_; }
  std::uint64_t stream_bytes_sent() const { return stream_bytes_sent_; }

 private:
  friend class Loop;
  friend class Network;
  friend class Node;
  friend class StreamEnd;
  friend class DatagramEnd;
  using Side = detail::Side;
  using SidePtr = std::shared_ptr<Side>;

  bool step(Instant end);
  bool waits(detail::Event& event, const detail::EventKey& key);
  void work_off_later(Node& node);
  void run(detail::Event& event, std::uint64_t sequence);
  // As an event of this instant: at once where it would be the next one. Only at an event's end.
  template <typename Does>
  void run_next(Node& owner, detail::EventKind kind, Does does) {
    const bool alone = queue_.empty() || queue_.first().first > now_;
    if (!alone || posted_ || owner.paused_ || owner.turns_.slow() || ending_) {
      add(now_, owner, kind, std::move(does));
      return;
    }
    ++events_;
    ++events_now_;
    note(static_cast<std::uint64_t>(now_.time_since_epoch().count()));
    note(++sequence_);
    does();
  }
  void hold(detail::Event event, detail::EventKey key);
  std::uint64_t add(Instant at, Node& owner, detail::EventKind kind, Task task);
  void take_posts();
  Duration latency(const LinkRules& link);
  Duration latency(const std::string& from, const std::string& to);
  std::uint64_t rank(const Node& node, Instant at) const;
  void note(std::uint64_t word) {
    digest_ = (digest_ ^ word) * 0x9e3779b97f4a7c15ULL;
    digest_ ^= digest_ >> 29;
  }
  // Draws only where there is something to decide.
  bool chance(double probability) { return probability > 0 && random_.unit() < probability; }
  void maybe_corrupt(const LinkRules& link, Bytes& bytes);

  std::pair<SidePtr, SidePtr> make_stream(Node& dialler, Endpoint dialler_at, Node& listener,
                                          Endpoint listener_at);
  // Streams; in fake_network.cpp.
  void flush(Side& from, bool end);
  void send_chunk(Side& from, const SidePtr& to, Side::Chunk chunk);
  bool arrive(const SidePtr& to, Side::Chunk chunk);
  void reset(Side& sender);
  void release_stalled();
  void pump(const SidePtr& side);

  bool ending_ = false;
  Instant now_ = Instant{} + 1000s;
  std::uint64_t sequence_ = 0;
  std::uint64_t events_now_ = 0;
  std::uint64_t events_ = 0;
  std::uint64_t digest_ = 0;
  std::uint64_t ties_ = 0;  // 0: none
  detail::EventQueue queue_;
  detail::LiveTimers timers_;
  std::mutex posts_mutex_;
  std::vector<std::pair<Node*, Task>> posts_;
  std::atomic<bool> posted_{false};            // there are some
  std::vector<std::pair<Node*, Task>> taken_;  // its memory is kept
  Random random_;
  LinkTable links_;
  LinkCuts cuts_;
  std::map<std::pair<std::string, std::string>, bool> blocked_dials_;  // true: they are refused
  Sites sites_;
  std::map<std::string, std::unique_ptr<Node>> nodes_;
  Node wire_{*this, "wire"};
  std::vector<std::weak_ptr<Side>> sides_;
  std::size_t sides_most_ = 64;  // more are looked through for those that are gone
  std::map<Endpoint, std::function<void(std::unique_ptr<runtime::Connection>)>> listeners_;
  struct Bound {
    bool open = true;
    std::size_t held = 0;
    std::function<void(const Endpoint&, ByteView)> on_datagram;
  };
  std::map<Endpoint, std::shared_ptr<Bound>> datagrams_;
  std::uint64_t datagrams_sent_ = 0;
  std::uint64_t stream_bytes_sent_ = 0;
  std::uint16_t next_port_ = 32768;
};

}  // namespace parley::fake
