// How much of the serial keys' histories was checked.
#pragma once

#include <cstdint>
#include <istream>
#include <ostream>

namespace parley::sim {

struct SerialCounts {
  std::uint64_t judged = 0, answers = 0;         // keys, and their calls that were decided
  std::uint64_t excused = 0, needed_excuse = 0;  // keys of lost disks; those that have no order
  std::uint64_t undecided = 0;                   // the search gave up

  // Between the processes of parley-sim.
  void write(std::ostream& out) const {
    for (const auto count : {judged, answers, excused, needed_excuse, undecided})
      out << " " << count;
  }
  void add(std::istream& in) {
    for (auto* count : {&judged, &answers, &excused, &needed_excuse, &undecided}) {
      if (std::uint64_t more = 0; in >> more) *count += more;
    }
  }
};

}  // namespace parley::sim
