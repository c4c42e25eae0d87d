// What `parley consistency advise` offers for a need, on clusters whose latencies are known.
#include "tools/cli/tuning/level_choice.h"

#include "tests/catch.h"

namespace parley::cli {
namespace {

using namespace std::chrono_literals;

// Each node has every key. A copy takes from `write_ms` to twice as long, and a question `read_ms`.
replication::Staleness predicted(std::size_t n, double write_ms, double read_ms) {
  replication::StalenessModel model;
  model.read_hedge_ms = 1000;
  replication::ModelLink link;
  link.write_out = {{write_ms, 2 * write_ms, 1}};
  link.read_out = {{read_ms, read_ms, 1}};
  const replication::LatencyBuckets disk = {{1, 1, 1}};
  model.nodes.assign(n, {true, disk, disk, {}, std::vector(n, link)});
  model.ranges.push_back({{}, 1});
  for (std::size_t i = 0; i < n; ++i) model.ranges[0].owners.push_back(i);
  return predict_staleness(model, 4000, Random(1));
}

std::vector<std::string> names_of(const std::vector<Choice>& choices) {
  std::vector<std::string> names;
  names.reserve(choices.size());
  for (const Choice& one : choices) {
    names.push_back(one.name_of(one.read) + "/" + one.name_of(one.write) +
                    (one.second_reads ? " session" : ""));
  }
  return names;
}

}  // namespace

TEST_CASE("advise: a session is offered where it is cheapest and no other need rules it out",
          "[cli]") {
  struct Case {
    std::size_t n;
    Need need;
    std::string best;  // empty: nothing meets the need
    int sessions;
  };
  const std::vector<Case> kCases = {
      {3, {.own_writes = true}, "one/one session", 2},
      {3, {.survive = 1, .own_writes = true}, "one/quorum session", 1},
      {3, {.survive = 2, .own_writes = true}, "", 0},
      {3, {1s, 0.99, 0, true}, "one/one session", 2},
      {3, {0ms, 0.4, 0, true}, "all/one", 1},
      {3, {0ms, 0.99, 1, true}, "quorum/quorum", 0},
      {3, {1s, 1, 1, true}, "quorum/quorum", 0},
      {3, {1s, 0.99, 2, false}, "one/one", 0},
      {5, {.survive = 2, .own_writes = true}, "one/quorum session", 1},
      {1, {.own_writes = true}, "one/one", 0},
  };
  for (const auto& [n, need, best, sessions] : kCases) {
    const auto ranked = rank(choices_of(predicted(n, 20, 0), need, false), need);
    const auto names = names_of(ranked);
    CAPTURE(n, need.share, need.survive, need.own_writes, names);
    CHECK((names.empty() ? "" : names.front()) == best);
    CHECK(std::ranges::count_if(ranked, [](auto& one) { return one.second_reads.has_value(); }) ==
          sessions);
    for (const Choice& one : ranked)
      CHECK((!need.own_writes || one.by_design() != one.second_reads.has_value()));
  }
}

TEST_CASE("advise: second reads are those that miss the write at once, whatever time is allowed",
          "[cli]") {
  const auto choices = choices_of(predicted(3, 20, 4), {1s, 0.5, 0, true}, false);
  CHECK(choices[0].fresh == 1);
  CHECK(choices[0].second_reads == 1);
  CHECK(*choices[1].second_reads == Approx(0.5).margin(0.04));
  CHECK_FALSE(choices[2].second_reads);
}

TEST_CASE("advise: second reads count as time and as replies", "[cli]") {
  // A session asks up to two more replicas in turn, whereas a read at `all` asks both at once.
  const Need need{.own_writes = true};
  const auto choices = choices_of(predicted(3, 200, 4), need, false);
  CHECK(choices[0].p99_ms == 8);
  CHECK(names_of(rank(choices, need)).front() == "all/one");

  const Choice seldom{5, 1, 1, 1, 10, false, 0.1}, often{3, 1, 1, 1, 10, false, 0.9};
  CHECK(rank({often, seldom}, need).front().n == 5);
}

}  // namespace parley::cli
