#include "base/join_all.h"

#include <string>

#include "tests/catch.h"

namespace parley {
namespace {

// In a script, `+` adds a callback, a digit calls the one with that number, and `.` closes the
// join. The trace repeats the script, with the joined value in brackets where `done` came.
std::string trace_of_join(const std::string& script) {
  std::string trace;
  JoinAll<std::string> join("=", [&](const std::string& all) { trace += "[" + all + "]"; });
  std::vector<std::function<void(char)>> callbacks;
  for (const char step : script) {
    trace += step;
    if (step == '+') {
      callbacks.emplace_back(join.add([](std::string& all, char one) { all += one; }));
    } else if (step == '.') {
      join.close();
    } else {
      callbacks.at(static_cast<std::size_t>(step - '0'))(step);
    }
  }
  return trace;
}

TEST_CASE("join all: done comes once, after the close and the last callback", "[base]") {
  const std::pair<std::string, std::string> rows[] = {
      {".", ".[=]"},
      {"+.0", "+.0[=0]"},
      {"+0.", "+0.[=0]"},
      {"+0+1.", "+0+1.[=01]"},
      {"+++.201", "+++.201[=201]"},
      {"++1.0", "++1.0[=10]"},
      {"++.1", "++.1"},
      {"++01", "++01"},
  };
  for (const auto& [script, trace] : rows) CHECK(trace_of_join(script) == trace);
}

TEST_CASE("join all: a callback without a result is waited for too", "[base]") {
  bool has_ended = false;
  JoinAll<int> join(0, [&has_ended](int) { has_ended = true; });
  const std::function<void()> bare = join.add();
  const std::function<void(std::string)> ignoring = join.add();
  join.close();
  bare();
  CHECK_FALSE(has_ended);
  ignoring("unused");
  CHECK(has_ended);
}

TEST_CASE("join all: the value lives as long as a callback does", "[base]") {
  auto held = std::make_shared<int>(0);
  const std::weak_ptr<int> watched = held;
  int result = 0;
  std::function<void(int)> callback;
  {
    JoinAll<std::shared_ptr<int>> join(std::move(held), [&](const auto& sum) {
      callback = nullptr;  // An owner may destroy the last callback from inside `done`.
      result = *sum;
    });
    callback = join.add([](const std::shared_ptr<int>& sum, int one) { *sum += one; });
    join.close();
  }
  CHECK_FALSE(watched.expired());
  SECTION("it is called") {
    callback(7);
    CHECK(result == 7);
  }
  SECTION("it is dropped") {
    callback = nullptr;
    CHECK(result == 0);
  }
  CHECK(watched.expired());
}

}  // namespace
}  // namespace parley
