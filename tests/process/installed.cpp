#include "tests/process/installed.h"

#include <chrono>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tests/skip.h"

namespace parley::process_test {
namespace {

constexpr auto kLimit = std::chrono::minutes(10);  // a compiler on a busy machine

// A mount namespace of its own, with nothing where these folders are.
const char* const kHide =
    "for folder in \"$0\" \"$1\"; do\n"
    "  ! [ -d \"$folder\" ] || mount -t tmpfs none \"$folder\" || exit 9\n"
    "done\n"
    "shift; cd /; exec \"$@\"\n";

}  // namespace

Installed::Installed() {
  const auto run = local::run(
      {"cmake", "--install", binary_dir(), "--prefix", scratch() + "/prefix"}, {}, kLimit);
  INFO(run.out << run.err);
  REQUIRE(run.exit_code == 0);
}

std::vector<std::string> without_checkout(std::vector<std::string> command) {
  const std::vector<std::string> hide = {"unshare", "-m",         "sh",        "-c",
                                         kHide,     source_dir(), binary_dir()};
  static const bool can_hide = [&hide] {
    std::vector<std::string> look = hide;
    look.insert(look.end(), {"test", "!", "-e", source_dir() + "/CMakeLists.txt"});
    const bool hidden = local::run(look).exit_code == 0;
    if (!hidden) report_skip("the checkout cannot be hidden here, so this test sees it");
    return hidden;
  }();
  if (can_hide) command.insert(command.begin(), hide.begin(), hide.end());
  return command;
}

std::string run_installed(const std::vector<std::string>& command,
                          const std::vector<std::string>& environment) {
  const auto run = local::run(without_checkout(command), {}, kLimit, environment);
  std::string words;
  for (const std::string& word : command) words += word + " ";
  INFO(words << "\n" << run.out << run.err);
  REQUIRE(run.exit_code == 0);
  return run.out;
}

}  // namespace parley::process_test
