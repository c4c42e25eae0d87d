// The updates of one counter or CRDT set, and whether a read can be true. A counter is judged as a
// set: update i adds (-4)^i, so a total tells which updates it counts, and how often. Pure.
#pragma once

#include <deque>
#include <map>

#include "tests/sim/history/clock_doubt.h"
#include "tests/sim/history/history.h"

namespace parley::sim {

// Instant::max(): it has not happened.
struct CrdtOp {
  enum class Kind : std::uint8_t { Add, Remove, Delete };
  Kind kind = Kind::Add;
  std::size_t element = 0;
  Instant begun{};
  bool is_majority = true;  // its level
  Instant acked = Instant::max();
  Instant stored = Instant::max();  // a majority has it
  bool has_effect = true;           // false: it was refused, or found no set to remove from
  std::optional<replication::Dot> dot = {};
  std::optional<replication::VersionVector> seen = {};  // it knew of nothing else
};

// A change of the expiry at a majority. Instant::max(): never.
struct CrdtTouch {
  Instant begun{}, expires{};
  Instant stored = Instant::max();  // it was acknowledged, and found a value
  bool has_effect = true;
};

// Whether a disk that had acknowledged the update still has it, or no disk has lost data since.
bool is_on_kept_disk(const CrdtOp& op, const std::vector<client::ReplicaReceipt>& receipts,
                     const History& history);

// An update is answered by one number. The violation is `receipt`.
std::optional<Violation> judge_crdt_replies(const std::string& key,
                                            const std::vector<CommandReply>& replies);

class CrdtHistory {
 public:
  static constexpr std::size_t kMaxCounterUpdates = 30;
  static std::int64_t amount_of(std::size_t element);
  // nullopt: some update counts several times.
  static std::optional<std::set<std::size_t>> elements_in(std::int64_t total);

  CrdtOp& add(const CrdtOp& op) { return ops_.emplace_back(op); }
  CrdtTouch& touch(const CrdtTouch& one) { return touches_.emplace_back(one); }
  const std::deque<CrdtOp>& ops() const { return ops_; }

  // The violation names no key. Below a majority, the read begins at Instant::min().
  std::optional<Violation> read(const std::vector<client::Value>& values, Period when,
                                const ClockDoubt& clocks, const Excuses& excuses,
                                const LostSince& is_lost = never_lost) const;
  // Acknowledged adds that a later or concurrent removal has not seen, and no other has.
  std::size_t winning_adds() const;

 private:
  std::optional<Violation> judge(const std::set<std::size_t>& elements, Period when, Duration slack,
                                 const Excuses& excuses, const LostSince& is_lost) const;
  Duration slack_at(Instant now, const ClockDoubt& clocks) const;
  Instant depends_on_calls_since(const CrdtOp& add) const;
  bool may_be_removed(const CrdtOp& add) const;
  bool is_removed(const CrdtOp& add, Instant by) const;
  bool may_have_expired(const CrdtOp& add, Instant by, Duration slack) const;
  bool has_expired(const CrdtOp& add, Instant by, Duration slack) const;

  std::deque<CrdtOp> ops_;
  std::deque<CrdtTouch> touches_;
};

}  // namespace parley::sim
