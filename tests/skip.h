#pragma once

#include <string>

namespace parley {

// Reports that the running case, or a part of it, cannot be tested here. The case goes on, so it
// returns by itself. If nothing fails, ctest shows the test as skipped, and CI then fails unless
// tests/expected_skips.txt lists the reason.
void report_skip(const std::string& reason);

}  // namespace parley
