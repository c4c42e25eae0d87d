// The main of all test programs. It ends with 1 if a check fails or no case was selected, else with
// 77 if something was skipped, else with 0.
#include <csignal>
#include <iostream>

#if __has_include(<catch2/catch_session.hpp>)
#include <catch2/catch_session.hpp>
#include <catch2/interfaces/catch_interfaces_capture.hpp>
#else
#define CATCH_CONFIG_RUNNER
#include <catch2/catch.hpp>
#endif

#include "tests/skip.h"

namespace {

constexpr int kExitSkipped = 77;
bool skipped = false;

}  // namespace

void parley::report_skip(const std::string& reason) {
  skipped = true;
  std::cout << "\nSKIPPED: " << Catch::getResultCapture().getCurrentTestName() << ": " << reason
            << std::endl;
}

int main(int argc, char* argv[]) {
  std::signal(SIGPIPE, SIG_IGN);  // a child that ends may leave unread what a test sends it
  Catch::Session session;
#ifdef CATCH_CONFIG_RUNNER  // version 3 fails without it
  session.configData().warnings = Catch::WarnAbout::NoTests;
#endif
  if (session.run(argc, argv) != 0) return 1;
  return skipped ? kExitSkipped : 0;
}
