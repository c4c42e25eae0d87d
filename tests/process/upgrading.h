// A cluster that begins with the programs of the last release, and is upgraded node by node.
#pragma once

#include <cstdlib>
#include <filesystem>

#include "membership/releases.h"
#include "tests/process/load.h"
#include "tests/process/shrinking.h"
#include "tests/skip.h"

namespace parley::process_test {

// Their folder. Empty: there are none, and the test is skipped.
inline std::string released_programs() {
  const char* const folder = std::getenv("PARLEY_RELEASED");
  if (folder != nullptr) return folder;
  report_skip("./dev test --beside runs it");
  return "";
}

// These names are such as "0.6".
inline std::string last_release() { return std::string(membership::kReleases.front().name); }
inline std::string this_release() { return std::string(membership::kReleases.back().name); }

inline void copy_directory(const std::string& from, const std::string& to) {
  std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
}

inline void await_work(const Load& load) {
  const std::size_t then = load.done();
  REQUIRE(eventually(20s, [&] { return load.done() > then + 100; }));
}

inline Expected stop_unharmed(Load& load, const std::set<std::string>& lost_disks = {}) {
  await_work(load);
  Expected acked = load.stop(lost_disks);
  INFO(load.why());
  CHECK(load.failed() == 0);
  return acked;
}

// The first `count` nodes are started, and run the release with these flags.
struct Upgrading : Shrinking {
  Upgrading(const std::string& released, std::size_t all, std::size_t count,
            const std::vector<std::string>& flags = {})
      : Shrinking(all, 0), released_parleyd(released + "/parleyd") {
    members.reserve(all);
    for (std::size_t i = 0; i < count; ++i) {
      members.push_back(i);
      use_program(i, released_parleyd);
      add_flags(i, flags);
      launch(i);
    }
    for (const std::size_t i : members) REQUIRE(wait_ready(i));
    await_members();
  }
  void await_members() {
    REQUIRE(eventually(20s, [&] { return consists_of(members); }));
  }
  void await_formats(const std::string& release = this_release()) {
    for (const std::size_t i : members) {
      REQUIRE(eventually(30s, [&] {
        const auto status = client({i}, 20s, false)->status();
        return status.ok() && status->formats == release;
      }));
    }
  }
  // Stops the node if it runs, and launches it with this program and only these flags.
  void relaunch(std::size_t i, const std::string& parleyd,
                const std::vector<std::string>& flags = {}) {
    if (running(i)) REQUIRE(terminate(i) == 0);
    use_program(i, parleyd);
    set_flags(i, flags);
    launch(i);
  }
  void upgrade(std::size_t i, const std::vector<std::string>& flags = {}) {
    relaunch(i, "", flags);
    await_ready(i);
    await_members();
  }
  void go_back(std::size_t i, const std::vector<std::string>& flags = {}) {
    relaunch(i, released_parleyd, flags);
    await_ready(i);
    await_members();
  }
  void add(std::size_t i) {
    members.push_back(i);
    take_part(i);
  }
  void take_part(std::size_t i) {
    launch(i);
    await_ready(i);
    await_members();
  }
  void await_ready(std::size_t i) {
    const bool is_ready = wait_ready(i, 60s);
    INFO(log(i));
    REQUIRE(is_ready);
  }
  void order(std::size_t ask, const std::vector<std::string>& words) {
    const auto result = cli(ask, words);
    CAPTURE(words, result.out, result.err);
    REQUIRE(result.exit_code == 0);
  }

  const std::string released_parleyd;
  std::vector<std::size_t> members;
};

}  // namespace parley::process_test
