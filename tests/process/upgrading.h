// A cluster that begins with the programs of a release, and is upgraded node by node.
#pragma once

#include <cstdlib>
#include <filesystem>

#include "membership/releases.h"
#include "tests/process/expected.h"
#include "tests/process/shrinking.h"
#include "tests/skip.h"

namespace parley::process_test {

// Their folder. Empty: there are none, and the test is skipped.
inline std::string released_programs() {
  const char* const folder = std::getenv("PARLEY_RELEASED");
  if (folder != nullptr) return folder;
  report_skip("./dev test --beside COMMIT runs it");
  return "";
}

// Of a stopped node: the lowest byte of SQLite's `user_version`.
inline int format_of(const std::string& data_dir) {
  return static_cast<unsigned char>(local::read_file(data_dir + "/parley.db").at(63));
}

// The name of their release, such as "0.5".
inline std::string release_of(const std::string& released) {
  const std::string version = local::run({released + "/parleyd", "--version"}).out;
  const std::size_t begin = version.find(' ') + 1;
  return version.substr(begin, version.rfind('.') - begin);
}

inline std::string this_release() { return std::string(membership::kReleases.back().name); }

// The two releases before 0.3.0 call themselves 0.1.0. They have no layout, expiry or security.
inline bool is_before_layouts(const std::string& released) { return release_of(released) == "0.1"; }

// The releases before 0.4.0 have no runs, doctor or sorted partitions, and no node can go back to
// them.
inline bool is_before_runs(const std::string& released) {
  return is_before_layouts(released) || release_of(released) == "0.3";
}

inline void copy_directory(const std::string& from, const std::string& to) {
  std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
}

// The first `count` nodes are started, and run the release with these flags.
struct Upgrading : Shrinking {
  Upgrading(const std::string& released, std::size_t all, std::size_t count,
            const std::vector<std::string>& flags = {})
      : Shrinking(all, 0) {
    members.reserve(all);
    for (std::size_t i = 0; i < count; ++i) {
      members.push_back(i);
      use_program(i, released + "/parleyd");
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
  // Returns the format that the release had written.
  int upgrade(std::size_t i) {
    CHECK(terminate(i) == 0);
    const int format = format_of(data_dir(i));
    use_program(i, "");
    take_part(i);
    return format;
  }
  void add(std::size_t i) {
    members.push_back(i);
    take_part(i);
  }
  void take_part(std::size_t i) {
    launch(i);
    const bool is_ready = wait_ready(i, 60s);
    INFO(log(i));
    REQUIRE(is_ready);
    await_members();
  }
  void order(std::size_t ask, const std::vector<std::string>& words) {
    const auto result = cli(ask, words);
    CAPTURE(words, result.out, result.err);
    REQUIRE(result.exit_code == 0);
  }

  std::vector<std::size_t> members;
};

}  // namespace parley::process_test
