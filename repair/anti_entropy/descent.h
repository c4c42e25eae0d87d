// Descent: narrows differing slots down to the intervals of keys that have to be listed. A decider.
//
// The asking node splits a large interval into parts, and sends their sums. The peer says which
// differ, and lists the small ones among these in the same answer. The large ones are split again.
// Each key of a slot thus ends in an interval that had equal sums, or in one that both have listed.
//
// Where most keys differ, sums would only add round trips. So a peer that finds no sum equal lists
// a page at once, and after a page with many differences the next one is asked for without sums.
#pragma once

#include <deque>
#include <map>
#include <span>

#include "repair/anti_entropy/key_join.h"
#include "repair/sync_codec.h"

namespace parley::repair {

// The answering side. `sums` are its own, of those intervals that came with a sum.
std::vector<IntervalVerdict> judge_intervals(std::span<const AskedInterval> asked,
                                             std::span<const std::uint64_t> sums);

// Leaves of the intervals, which are in order, what lies behind the key.
void drop_through(std::vector<storage::KeyInterval>& intervals, const storage::RecordKey& key);

class Descent {
 public:
  static constexpr std::size_t kParts = 16;  // of one interval, at most

  struct Settings {
    KeyspaceId keyspace;
    std::uint32_t max_keys = 0, max_bytes = 0;  // of a message
    TokenOf token_of = nullptr;
  };
  struct Split {
    storage::KeyInterval interval;
    std::size_t parts = 0;
  };
  struct Parts {
    std::vector<storage::KeyInterval> intervals;
    std::vector<storage::IntervalSum> sums;
  };

  explicit Descent(const Settings& settings) : settings_(settings) {}

  // Whether a slot with so many records is worth a descent.
  bool is_large(std::uint64_t records) const { return records >= settings_.max_keys / kParts; }
  // A differing slot, with its records here. In order, and before all other calls.
  void add(storage::KeyInterval slot, std::uint64_t records);
  bool ended() const { return open_.empty(); }

  // --- one round trip, in this order ---
  std::vector<Split> splits();
  void on_split(std::vector<Parts> parts);  // for each of splits()
  const IntervalRequest& request();
  // The intervals that the reply lists. InvalidArgument: it does not fit the request.
  Result<std::vector<storage::KeyInterval>> on_reply(const IntervalReply& reply);
  // A page of this node's keys in those intervals, and the number of differences that it showed.
  void on_listed(std::span<const storage::ListedKey> mine, std::size_t differences);

  // Once it has ended: this node's sum of the slot, from the equal and the listed intervals.
  std::uint64_t counted(Slot slot) { return counted_[slot]; }

 private:
  struct Open {
    storage::KeyInterval interval;
    std::uint64_t records = 0;
    bool is_leaf = false;
    int depth = 0;
    std::optional<std::uint64_t> sum = std::nullopt;  // while it is yet to be compared
    bool needs_split() const { return !is_leaf && !sum; }
  };

  bool is_dense() const;
  bool fits(const IntervalReply& reply) const;
  storage::RecordKey position_of(const Bytes& key) const;

  const Settings settings_;
  std::deque<Open> open_;  // in order; only the first ones are split, which bounds their number
  std::vector<std::size_t> splitting_;
  IntervalRequest request_;
  std::size_t listed_ = 0, differences_ = 0;  // in the last round trip
  std::map<Slot, std::uint64_t> counted_;
};

}  // namespace parley::repair
