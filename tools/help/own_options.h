// The options that a verb declares itself. CLI11 2.6 also lists those of the verb above.
#pragma once

#include <CLI/CLI.hpp>

#include <algorithm>
#include <vector>

namespace parley::help {

// `App` is CLI::App, const or not.
template <typename App>
auto own_options(App& app) {
  auto own = app.get_options();
  if (const CLI::App* above = app.get_parent()) {
    const std::vector<const CLI::Option*> others = above->get_options();
    std::erase_if(own, [&others](const CLI::Option* option) {
      return std::find(others.begin(), others.end(), option) != others.end();
    });
  }
  return own;
}

}  // namespace parley::help
