// A request must not get dearer unnoticed: its instructions are counted, which are the same on a
// busy machine and on an idle one, and compared with what instructions.txt says.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>

#include "tests/catch.h"
#include "tests/paths.h"
#include "tools/local/process.h"

using namespace parley;

namespace {

constexpr const char* kRecord = "tests/cost/instructions.txt";
constexpr double kRiseMost = 1.10, kFallMost = 0.90, kGrowthMost = 1.15;

struct Costs {
  double put = 0, get = 0, get_one = 0, range = 0;
};

// "put 1 get 2 get-one 3 range 4": instructions on all three nodes for one request.
Costs recorded() {
  std::istringstream line(local::read_file(source_dir() + "/" + kRecord));
  std::string put, get, get_one, range;
  Costs out;
  line >> put >> out.put >> get >> out.get >> get_one >> out.get_one >> range >> out.range;
  INFO(kRecord << " is one line: put NUMBER get NUMBER get-one NUMBER range NUMBER");
  REQUIRE(line);
  REQUIRE(put + get + get_one + range == "putgetget-onerange");
  return out;
}

// What callgrind has written at the end of the part with this number.
double collected(const std::string& file) {
  const std::string text = local::read_file(file);
  const std::string word = "\ntotals: ";
  const auto at = text.rfind(word);
  REQUIRE(at != text.npos);
  return std::atof(text.c_str() + at + word.size());
}

Costs counted(int machines, int nodes_per_machine = 1) {
  const int nodes = machines * nodes_per_machine;
  const local::ScratchDirectory scratch;
  const std::string out = scratch.path() + "/out";
  const auto run =
      local::run({"valgrind", "--tool=callgrind", "--instr-atstart=no",
                  "--callgrind-out-file=" + out, binary_dir() + "/bin/counted_requests",
                  std::to_string(machines), std::to_string(nodes_per_machine)},
                 {}, std::chrono::minutes(5));
  INFO(run.err);
  REQUIRE(run.exit_code == 0);
  const double requests = std::atof(run.out.c_str());
  REQUIRE(requests > 0);
  return {collected(out + ".1") / requests, collected(out + ".2") / requests,
          collected(out + ".3") / requests, nodes == 3 ? collected(out + ".4") / requests : 0};
}

const Costs& on_three_nodes() {
  static const Costs costs = counted(3);
  return costs;
}

}  // namespace

TEST_CASE("cost: put, get and range take at most a tenth more instructions than recorded") {
  const Costs now = on_three_nodes(), then = recorded();
  const std::string renewed = fmt::format("put {:.0f} get {:.0f} get-one {:.0f} range {:.0f}",
                                          now.put, now.get, now.get_one, now.range);
  INFO("If the change is worth it, write this line to " << kRecord << ": " << renewed);
  if (std::min({now.put / then.put, now.get / then.get, now.get_one / then.get_one,
                now.range / then.range}) < kFallMost) {
    WARN("Requests got cheaper. So that they stay so, write this line to " << kRecord << ": "
                                                                           << renewed);
  }
  CHECK(now.put <= then.put * kRiseMost);
  CHECK(now.get <= then.get * kRiseMost);
  CHECK(now.get_one <= then.get_one * kRiseMost);
  CHECK(now.range <= then.range * kRiseMost);
}

TEST_CASE("cost: nine nodes take at most 15 % more instructions than three (an owner is asked)") {
  const Costs three = on_three_nodes(), nine = counted(9);
  CHECK(nine.put <= three.put * kGrowthMost);
  CHECK(nine.get <= three.get * kGrowthMost);
  CHECK(nine.get_one <= three.get_one * kGrowthMost);
}

TEST_CASE("cost: eight nodes a machine take at most a tenth more instructions than one",
          "[.][machines]") {
  constexpr double kMaxRatio = 1.10;
  const Costs one = on_three_nodes(), eight = counted(3, 8);
  fmt::print("eight nodes a machine / one: put {:.3f} get {:.3f} get-one {:.3f}\n",
             eight.put / one.put, eight.get / one.get, eight.get_one / one.get_one);
  CHECK(eight.put <= one.put * kMaxRatio);
  CHECK(eight.get <= one.get * kMaxRatio);
  CHECK(eight.get_one <= one.get_one * kMaxRatio);
}
