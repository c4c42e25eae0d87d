// Gathering: the first node of a machine collects the applications of its further nodes, so that
// one edit admits them all. A decider.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "membership/layout/ring_edits.h"

namespace parley::membership {

class Gathering {
 public:
  // After this, those that have applied join without the others.
  static constexpr Duration kTimeout = 30s;

  struct Group {
    std::vector<Applicant> applicants;  // in the order of their seats
    std::size_t missing = 0;
  };

  // `nodes` includes the first one. `retry` is the pause between two attempts of an applicant.
  Gathering(const NodeId& first, std::size_t nodes, Duration retry);

  // False: the applicant is no further node of this machine.
  bool on_application(Instant now, const Applicant& applicant);
  // The further nodes to add to this layout. NotReady: some have yet to apply.
  Result<Group> group_for(Instant now, const Layout& layout);

 private:
  struct Application {
    Applicant applicant;
    Instant at;
  };

  const NodeId first_;
  const std::size_t nodes_;
  const Duration max_age_;
  std::map<std::uint32_t, Application> applications_;  // by seat
  std::optional<Instant> incomplete_since_;
};

}  // namespace parley::membership
