// ReadGrouping: which gets share a question to a replica (grouped_reads.h). A decider.
//
// The first get of a turn goes alone, so a lone client never waits for others. A later one joins a
// group if the copy here is its whole answer once a single further owner has confirmed it. A get
// that is not confirmed has lost a round trip, so grouping pauses while that happens often.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "replication/read/read_answer.h"
#include "replication/replica_plan.h"
#include "replication/requests.h"

namespace parley::replication {

class ReadGrouping {
 public:
  static constexpr Duration kPause = 1s;

  enum class Way : std::uint8_t {
    Alone,
    First,  // It goes alone too, and the driver has to call end_turn() later.
    Group,  // if its plan and its copy allow that
  };
  // `hedge` is how long a group waits before its gets go on alone.
  Way choose(const ReadRequest& request, Duration hedge, Instant now);
  void end_turn() { has_first_ = false; }

  static bool allows(const ReplicaPlan& plan);
  static bool allows(const ReadAnswer& own);
  // The owner that has to confirm the copy here. `order` is that in which a lone get would ask.
  static std::optional<std::size_t> confirmer(const ReplicaPlan& plan,
                                              const std::vector<std::size_t>& order);
  // The owner has failed, so a get asks the next one. After other errors it asks this one again.
  static bool is_owner_failure(const Error& error);

  // Each get with Way::Group is either grouped or declined. A grouped one may be missed later.
  void grouped();
  void declined(Instant now) { charge(kDeclineCost, now); }
  void missed(Instant now) { charge(kMissCost, now); }

 private:
  // Grouping lasts while less than a fifth of the grouped gets are missed, and while more than a
  // ninth of those that are tried can be grouped.
  static constexpr int kGroupGain = 8, kMissCost = 40, kDeclineCost = 1;
  static constexpr int kMaxCredit = 2048;

  void charge(int cost, Instant now);

  bool has_first_ = false;
  int credit_ = kMaxCredit;
  Instant paused_until_{};
};

}  // namespace parley::replication
