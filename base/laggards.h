// Laggards: which of several nodes that could answer are so slow that they are better asked last.
// A decider.
//
// A node lags if its answers have been late for a while, and enough others answer four times as
// quickly. So a short stall changes nothing, and neither does a load under which all answers are
// late. Whoever is not asked cannot show that it is quick again: now and then one request still
// goes to it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <vector>

#include "base/units.h"

namespace parley {

template <typename Node>
class Laggards {
 public:
  // A while: so many answers at least, and over so long a time.
  static constexpr std::size_t kLateAnswers = 16;
  static constexpr Duration kLateFor = 250ms;
  static constexpr Duration kLate = 50ms;
  static constexpr Duration kProbePause = 2s;
  static constexpr Duration kRemembered = 60s;
  static constexpr std::size_t kNodesMost = 1024;

  // Whether the request that is ordered would tell how quick a laggard is now.
  enum class Probe : bool { No, Yes };

  // By the mean times of two nodes.
  static constexpr bool is_far_behind(Duration mean, Duration other) {
    return mean >= kLate && other * 4 <= mean;
  }

  void answered(const Node& node, Duration took, Instant now) {
    if (records_.size() >= kNodesMost && !records_.contains(node)) records_.clear();
    Record& record = records_[node];
    if (now - record.heard > kRemembered) record = {};
    // After a pause there is nothing to take a mean with.
    const bool is_alone = record.heard == Instant{} || now - record.heard >= kProbePause;
    record.mean = is_alone ? took : record.mean + (took - record.mean) / 8;
    record.heard = now;
    if (record.mean < kLate) {
      record.late = 0;
      return;
    }
    if (record.late++ == 0) record.late_since = now;
    if (record.is_late()) late_until_ = now + kRemembered;
  }
  // False: no order would be changed.
  bool has_any(Instant now) const { return now < late_until_; }
  // Whatever the others are. `below`: and its mean is less than this.
  bool is_late(const Node& node, Instant now, Duration below = Duration::max()) {
    const Record* const record = has_any(now) ? find(node, now) : nullptr;
    return record != nullptr && record->is_late() && record->mean < below;
  }

  // Since its last answer.
  Duration silence(const Node& node, Instant now) {
    const Record* const record = find(node, now);
    return record == nullptr ? kRemembered : now - record->heard;
  }
  // The mean time of its latest answers; 0 if none came within kProbePause.
  Duration recent_mean(const Node& node, Instant now) {
    const Record* const record = find(node, now);
    return record != nullptr && now - record->heard < kProbePause ? record->mean : Duration{0};
  }

  // Moves those to the end that lag behind `needed` others in `order`, and keeps the order
  // otherwise. `node_of` gives the node of an item.
  template <typename Item, typename NodeOf>
  void put_last(std::vector<Item>& order, std::size_t needed, const NodeOf& node_of, Probe probe,
                Instant now) {
    if (!has_any(now)) return;
    std::vector<Item> first, last;
    for (const Item& item : order) {
      Record* const record = find(node_of(item), now);
      const auto is_quicker = [&](const Item& other) {
        const Record* const theirs = find(node_of(other), now);
        // One that was not asked lately is worth a try, but not for a small gain.
        return is_far_behind(record->mean, theirs == nullptr ? kLate : theirs->mean);
      };
      bool lags = record != nullptr && record->is_late() &&
                  static_cast<std::size_t>(std::ranges::count_if(order, is_quicker)) >= needed;
      if (lags && probe == Probe::Yes && first.size() < needed) lags = !record->take_probe(now);
      (lags ? last : first).push_back(item);
    }
    first.insert(first.end(), last.begin(), last.end());
    order = std::move(first);
  }

 private:
  struct Record {
    Duration mean{};
    Instant heard{}, probed{};
    std::size_t late = 0;  // answers since the mean became late
    Instant late_since{};

    bool is_late() const { return late >= kLateAnswers && heard - late_since >= kLateFor; }
    bool take_probe(Instant now) {
      if (now - std::max(heard, probed) < kProbePause) return false;
      probed = now;
      return true;
    }
  };

  // nullptr: nothing was heard of it lately.
  Record* find(const Node& node, Instant now) {
    const auto found = records_.find(node);
    const bool is_known = found != records_.end() && now - found->second.heard <= kRemembered;
    return is_known ? &found->second : nullptr;
  }

  std::map<Node, Record> records_;
  Instant late_until_{};  // from then on nobody is late
};

}  // namespace parley
