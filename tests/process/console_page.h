// Looking at the console in a browser.
#pragma once

#include "tests/process/browser.h"
#include "tests/process/harness.h"
#include "tests/skip.h"

namespace parley::process_test::console_page {

// False, with a word why, where there is no browser.
inline bool has_browser() {
  if (!Browser::program().empty()) return true;
  report_skip("no chromium is installed (./dev packages)");
  return false;
}

// A node in the ring, by its place from 0.
inline std::string node(std::size_t i) { return ".node:nth-child(" + std::to_string(i + 1) + ")"; }

// How many nodes of the ring are shown as this.
inline std::string count_of(const std::string& kind) {
  return "document.querySelectorAll('.node." + kind + "').length";
}

inline bool shows(Browser& browser, const std::string& expression,
                  local::WallDuration limit = 20s) {
  INFO(expression);
  const bool shown = eventually(limit, [&] { return browser.says(expression); });
  CHECK(shown);
  return shown;
}

inline std::string text_of(const std::string& id) {
  return "document.getElementById('" + id + "').textContent";
}

}  // namespace parley::process_test::console_page
