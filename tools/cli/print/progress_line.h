// One line on standard error that tells a person how far a long command is. Only on a terminal, and
// it is gone when the command ends.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace parley::cli {

// "1,234,567 keys, 43 %, 12,300 a second". `share`: 0 to 1; below 0: not known.
std::string progress_text(std::uint64_t keys, double share, std::chrono::duration<double> taken);

class ProgressLine {
 public:
  explicit ProgressLine(bool wanted, const char* label = "");
  ~ProgressLine() { clear(); }
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void show(std::uint64_t keys, double share);
  // Before anything else is printed there.
  void clear();

 private:
  using Clock = std::chrono::steady_clock;
  const bool shown_;
  const char* const label_;
  const Clock::time_point begun_ = Clock::now();
  Clock::time_point last_ = begun_;
  bool is_there_ = false;
};

}  // namespace parley::cli
