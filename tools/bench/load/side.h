// Side: one of those that are compared: its servers, the keys on them, and how each load went
// there.
#pragma once

#include <array>
#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tools/bench/load/driver.h"
#include "tools/bench/load/keys.h"
#include "tools/bench/load/servers.h"

namespace parley::bench {

enum class Writes : std::uint8_t {
  Replace,  // with the context of the write before, and one at a time for each key
  Fresh,    // of keys that nobody has written yet
  Blind,    // without a context: values pile up beside each other
};

struct Population {
  std::uint64_t keys = 100'000;
  Sizes sizes;
  std::string drawn = "uniform";
  Writes writes = Writes::Replace;
  double reads = 0.5;       // the share of them in a mix
  double settle = 0;        // seconds after writes in which an idle flush may still begin
  bool one_down = false;    // a replica is killed once the keys are written
  bool awaits_idle = true;  // a load ends only when the servers have finished their work for it
};

// What one load, or the median of several, came to. NaN: not known.
struct Row {
  enum Column : std::uint8_t {
    PerSecond,
    Sustained,  // the same, counting the time that the servers worked after the last answer
    P50,        // ms, like the next two
    P99,
    P999,
    ServerCpu,  // us a request, over all processes, with what they did after the last answer
    OwnCpu,     // us a request
    Resident,   // MB, over all processes
    Loopback,   // bytes a request, like the next one
    Disk,
    DiskPerPut,
    Peak,      // MB of one process, since its start
    LeftOver,  // s that the servers went on after the last answer
    Fsyncs,    // a request, over all nodes
    kColumns,
  };
  std::array<double, kColumns> values{};
};

// What several loads have not answered well.
struct Trouble {
  std::map<std::string, std::uint64_t> not_ok;
  std::uint64_t wrong = 0, siblings = 0, never_sent = 0;
  std::string wrong_example;
  double refused_p50 = 0, refused_p99 = 0, later_refused_p99 = 0;  // ms, the worst
  double redrawn = 0;  // the share of writes whose first key was being written; the worst

  Trouble() = default;
  explicit Trouble(const Figures& figures);
  void add(const Trouble& other);
  // One line; empty: there was none.
  std::string text() const;
};

class Side {
 public:
  Side(std::unique_ptr<Servers> servers, const Population& population,
       const std::atomic<bool>& interrupted);

  Servers& servers() { return *servers_; }
  // Starts the servers and writes each key once, on all replicas. Then one may be killed.
  Status prepare();
  Result<Row> run(const Work& work, const Pace& pace, Trouble& trouble);
  struct WorkAfterLoad {
    Duration until_idle{}, busy{};  // a node pauses before it flushes, so the second is shorter
  };
  WorkAfterLoad wait_until_idle(bool wrote);

 private:
  Result<Figures> put_load(const Work& work, const Pace& pace, Source source);
  // Each connection goes to the leader of one new key, and increments that.
  Result<Figures> count_up(const Work& work, const Pace& pace);
  Status fill(const Work& work);
  KeyBook& keys_of(const Work& work);
  Source filling(KeyBook& keys);
  Source drawing(const Work& work);
  bool holds(std::size_t node, KeyBook& keys, const Act& act);

  const std::unique_ptr<Servers> servers_;
  const Population population_;
  const std::atomic<bool>& interrupted_;
  Random random_;
  KeyBook keys_;
  std::optional<KeyBook> cas_keys_;  // apart, since they become serial, which puts would notice
  std::uint64_t writes_ = 0, redrawn_ = 0;  // of the load that runs
  double resting_share_ = 0;  // of a processor, with a replica down and without a load
};

}  // namespace parley::bench
