// Bad pages: what a medium does to the files of a node that does not run.
#pragma once

#include <string>

#include "tests/sim/world/sim_disk.h"

namespace parley::sim {

enum class PageLoss : std::uint8_t {
  Any,       // up to four pages, which a start may not meet
  NoRecord,  // the named values or the first page, and pages that only point to others
  Header,    // the first page
};

// A checkpoint comes first where it can, since the log would hide most pages. Gives the numbers of
// the pages that are zeros now, as text.
std::string zero_pages(SimDisk& disk, const std::string& directory, PageLoss loss, Random& random);

// One run is lost, cut, overwritten by another one, or has a page of zeros or a flipped bit.
struct SpoiledRun {
  std::string name, how;  // empty: there is no run
};
SpoiledRun spoil_run(SimDisk& disk, Random& random);

}  // namespace parley::sim
