// What was written to the keys of batches, and whether a read at a majority can be true. It goes by
// real time and by values, each of which names its operation. Pure.
#pragma once

#include <deque>
#include <map>

#include "tests/sim/history/clock_doubt.h"
#include "tests/sim/history/records.h"

namespace parley::sim {

// A batch, or a single write to one of their keys. Instant::max(): it has not happened.
struct BatchOp {
  enum class Kind : std::uint8_t { Put, Delete, Touch };
  struct Write {
    Kind kind = Kind::Put;
    // The ends of the first read that showed its value, and of the first that lacked it for good.
    Instant seen = Instant::max(), gone = Instant::max();
    std::optional<replication::Dot> dot = {};
    WallTime expires = {};                             // of a put; 0: never
    std::optional<replication::Dot> earlier_dot = {};  // from before the batch was repeated
  };

  std::size_t number = 0;
  std::map<std::string, Write> writes;  // by key
  Instant begun{};                      // with a context: when the read for it began
  Instant finished = Instant::max();    // a majority has all of it, and none of it comes later
  bool is_batch = true;
  bool has_effect = true;     // false: it is known to have had none so far
  bool is_committed = false;  // a reply or a store has shown that the batch is logged
  // Expired: a purge has erased its record in the log. Repeated: a retry has then made a new one.
  enum class Id : std::uint8_t { Known, Expired, Repeated } id = Id::Known;

  bool has_one_version() const { return is_batch && id != Id::Repeated; }
  Bytes value() const { return std::to_string(number); }
  // What its touches set, which no run lives to see.
  WallTime expiry() const { return {4'000'000'000'000 + static_cast<std::int64_t>(number)}; }
  std::string name() const { return (is_batch ? "batch " : "write ") + value(); }

  // A store erases or is given the open record of a batch whose op-id has no time.
  void log_purged(Instant now, const ClockDoubt& clocks);
  void log_opened(const Excuses& excuses);
  // The log no longer has the batch as open. If it was committed, it has to be finished.
  std::optional<Violation> close(Instant now, bool is_log_lost, const Excuses& excuses);
};

class BatchHistory {
 public:
  BatchOp& add(std::map<std::string, BatchOp::Write> writes, Instant begun);
  const std::vector<BatchOp*>& ops_of(const std::string& key) { return by_key_[key]; }
  // The key is empty, and no earlier write can reach it. A read that shows one has a `ghost`.
  void forget(const std::string& key) { by_key_.erase(key); }

  // A store is given this sibling.
  std::optional<Violation> stored(const std::string& key, const replication::Sibling& sibling);
  std::optional<Violation> read(const std::string& key, const std::vector<client::Value>& values,
                                Period when, const ClockDoubt& clocks, const Excuses& excuses);

 private:
  struct Shown;
  BatchOp* writer_of(const std::string& key, const Bytes& value);
  std::optional<Violation> judge(const Shown& shown);
  bool is_gone(const BatchOp& op, const Shown& shown);
  std::string judge_shown(const BatchOp& op, const Shown& shown);
  std::string judge_expiry(const BatchOp& op, WallTime expires, const Shown& shown);
  bool may_have_expired(const BatchOp& op, const Shown& shown);
  bool may_be_replaced(const BatchOp& op, const Shown& shown);
  bool lacks_touch(const BatchOp& touch, const Shown& shown);

  std::deque<BatchOp> ops_;
  std::map<std::string, std::vector<BatchOp*>> by_key_;
};

}  // namespace parley::sim
