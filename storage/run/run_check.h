// The scrub's check of a run, in parts of about a megabyte plus one large value. It opens the file
// anew and uses no cached index, so it also notices a file that was deleted, cut or replaced.
#pragma once

#include "storage/run/run_merge.h"

namespace parley::storage {

struct CheckedPart {
  std::uint64_t bytes = 0;  // about so many were read
  std::vector<RottenValue> rotten;
  bool has_bad_key_file = false;
};

// A run has one part for each segment.
inline std::size_t parts_to_check(const Run& run) { return run.head().segments.size(); }
// Damage to anything but values and the key file is thrown. Any thread.
CheckedPart check_part(const Run& run, std::size_t part);

}  // namespace parley::storage
