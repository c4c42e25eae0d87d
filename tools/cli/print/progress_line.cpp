#include "tools/cli/print/progress_line.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>

namespace parley::cli {
namespace {

std::string with_commas(std::uint64_t number) {
  std::string text = std::to_string(number);
  for (std::size_t at = text.size(); at > 3; at -= 3) text.insert(at - 3, ",");
  return text;
}

}  // namespace

std::string progress_text(std::uint64_t keys, double share, std::chrono::duration<double> taken) {
  std::string text = with_commas(keys) + " keys";
  if (share >= 0) text += fmt::format(", {:.0f} %", 100 * share);
  if (taken.count() > 0) {
    const double rate = static_cast<double>(keys) / taken.count();
    text += ", " + with_commas(static_cast<std::uint64_t>(rate)) + " a second";
  }
  return text;
}

ProgressLine::ProgressLine(bool wanted, const char* label)
    : shown_(wanted && isatty(STDERR_FILENO) == 1), label_(label) {}

void ProgressLine::show(std::uint64_t keys, double share) {
  const auto now = Clock::now();
  if (!shown_ || now - last_ < std::chrono::milliseconds(200)) return;
  last_ = now;
  is_there_ = true;
  std::fprintf(stderr, "\r\x1b[K%s%s", label_, progress_text(keys, share, now - begun_).c_str());
}

void ProgressLine::clear() {
  if (!is_there_) return;
  is_there_ = false;
  std::fputs("\r\x1b[K", stderr);
}

}  // namespace parley::cli
