// Driver: puts load on servers from one thread with one epoll, over any number of connections, and
// checks each answer. A closed loop asks anew as soon as it is answered. An open loop asks at a
// given rate whatever the answers do, and counts latency from when a request was due. Where a
// server turns a request away and says for how long, its place on the connection stays empty until
// then.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "tools/bench/load/keys.h"
#include "tools/bench/load/latencies.h"
#include "tools/bench/load/wire.h"

namespace parley::bench {

struct Pace {
  std::size_t connections = 64, in_flight = 1;  // the latter on each connection
  double rate = 0;                              // requests a second; 0: a closed loop
  Duration warm_up = 500ms, measured = 5s;
  const std::atomic<bool>* is_over = nullptr;  // ends the measured time early
  Duration pause{};                            // after each answer, on average
};

struct Act {
  bool write = false;
  std::uint64_t key = 0;
};
// What is asked of a node next; nullopt: nothing any more.
using Source = std::function<std::optional<Act>(std::size_t node)>;

// What holds for the answers that come.
struct Rules {
  bool quorum_writes = true;  // later quorum reads see them
  bool quorum_reads = true;
  bool contexts = true;  // writes replace what was there
  WriteKind write_kind = WriteKind::Put;
};

struct Figures {
  std::uint64_t ok = 0;        // all, so also while it warmed up
  std::uint64_t puts = 0;      // of them
  std::uint64_t measured = 0;  // of them, in the measured time
  Duration span{};             // that time
  Latencies latencies;         // of what was ok then
  std::map<std::string, std::uint64_t, std::less<>> not_ok;
  Latencies refusals;        // from when they were sent
  Latencies later_refusals;  // those of them that came after the first second
  std::uint64_t wrong = 0;   // reads and increments
  std::string wrong_example;
  std::uint64_t siblings = 0;    // reads that returned more than one value
  std::uint64_t never_sent = 0;  // of an open loop: due, and no connection was free for it
  double own_cpu = 0;            // seconds of this process

  std::uint64_t failed() const;
};

class Driver {
 public:
  using MakeWire = std::function<std::unique_ptr<Wire>()>;
  // Connections are spread over the nodes. `interrupted` ends a run early.
  Driver(std::vector<Endpoint> nodes, MakeWire make_wire, KeyBook& keys, Rules rules,
         const std::atomic<bool>& interrupted);
  ~Driver();
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  // Until the time is over, or the source has nothing more and all is answered. Unreachable: not
  // all connections could be opened, and nothing was asked.
  Result<Figures> run(const Pace& pace, Source source);

 private:
  struct Slot {
    bool busy = false;
    Act act;
    std::uint64_t write = 0;  // its number; of a read: the oldest write that it may return
    Instant begun;            // in an open loop: when it was due
    Instant sent;
  };
  struct Connection {
    std::size_t node = 0;
    int fd = -1;  // -1: lost, and dialled again at `again_at`
    std::unique_ptr<Wire> wire;
    bool connected = false, begun = false;
    bool waits_to_send = false;
    Bytes out;
    std::vector<std::uint64_t> in = std::vector<std::uint64_t>(2048);  // aligned, as wires ask
    std::size_t received = 0;                                          // bytes of it
    std::vector<Slot> slots;
    Instant heard;  // the last bytes
    Instant again_at;
  };
  struct Free {
    std::uint32_t connection, slot;
  };

  Status dial(Connection& connection);
  Status open_all(const Pace& pace);
  void close_all();
  void wait(Instant until);
  void look_after(Instant now);
  void receive(Connection& connection);
  void flush(Connection& connection);
  void lose(Connection& connection, std::string_view why);

  void begin_on(Connection& connection);
  void next(Connection& connection, std::uint32_t slot);
  void ask(Connection& connection, std::uint32_t index, Instant begun);
  void ask_what_is_due();
  void end_rests();
  Instant due(std::uint64_t request) const;
  void answered(Connection& connection, const Reply& reply);
  void learn(const Slot& slot, const Reply& reply);
  void check(const Slot& slot, const Reply& reply);
  void check_count(const Slot& slot, std::uint64_t count);
  void blame(const Slot& slot, std::string_view what);
  void count_failure(std::string_view why);

  const std::vector<Endpoint> nodes_;
  const MakeWire make_wire_;
  KeyBook& keys_;
  const Rules rules_;
  const std::atomic<bool>& interrupted_;
  int epoll_ = -1;
  std::vector<Connection> connections_;
  std::string last_loss_;
  Random pauses_ = fresh_random();

  // Of the run.
  Pace pace_;
  Source source_;
  Figures figures_;
  bool running_ = false;
  Instant now_, begun_, measured_from_, ends_, looked_at_;
  std::size_t busy_ = 0;
  bool exhausted_ = false;  // the source
  std::uint64_t sent_ = 0;  // of an open loop
  std::deque<Free> free_;   // likewise
  std::multimap<Instant, Free> resting_;
  std::vector<bool> counts_seen_;  // one for each increment that was sent
};

Instant real_now();

}  // namespace parley::bench
