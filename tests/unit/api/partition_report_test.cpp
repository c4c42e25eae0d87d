// From requests and sizes to the doctor's findings about partitions.
#include "api/admin/partition_report.h"

#include "api/admin/partition_sizes.h"
#include "api/doctor/diagnosis.h"
#include "replication/hot_partitions.h"
#include "storage/forwarding_store.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::api {
namespace {

namespace lettered = membership::lettered;
using replication::HotPartitions;

TEST_CASE("hot partitions: one with a hundredth of the requests is found, and then forgotten") {
  HotPartitions hot;
  const Instant start{100s};
  for (int i = 0; i < 100'000; ++i) {
    const Bytes name = i % 100 == 99 ? "ann" : std::to_string(i);
    hot.add(2, hash64(name), name, i % 400 == 99, start);
  }
  hot.add(2, hash64("ann"), "ann", true, start + HotPartitions::kWindow);
  const auto all = hot.hottest(SIZE_MAX, start + HotPartitions::kWindow);
  CHECK(all.size() <= HotPartitions::kSets * HotPartitions::kWays);
  CHECK(std::ranges::count(all, "ann", &HotPartitions::Requests::name) == 1);
  CHECK(all.at(0).name == "ann");
  CHECK(750 - all[0].reads < 5);
  CHECK(250 - all[0].writes < 5);
  CHECK(all.at(1).total() == 1);
  CHECK(hot.hottest(1, start + 2 * HotPartitions::kWindow).at(0).total() == 1);
  CHECK(hot.hottest(1, start + 3 * HotPartitions::kWindow).empty());
}

TEST_CASE("partition report: it survives its bytes, and a part of them is refused") {
  const PartitionReport report{true, {{1, 2, Bytes("a\0b", 3), 3, 4, 5, 6}, {}}};
  const Bytes bytes = encode_partition_report(report);
  CHECK(decode_partition_report(bytes + "later").value() == report);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK(!decode_partition_report(bytes.substr(0, size)));
}

TEST_CASE("partition report: requests add up, and sizes are those of the fullest owner") {
  auto view = lettered::view_of(lettered::layout_of("ABCD"));
  view.keyspaces[0].partitioner = {'/'};
  const Token token = hash64(lettered::kKey);
  const auto report = [token](std::uint64_t rows, std::uint64_t reads) {
    return PartitionReport{true, {{1, token, "ann", rows, 1_MiB, reads, 0}}};
  };
  membership::Answers<PartitionReport> reports{{lettered::id('A'), report(999'999, 20'000)},
                                               {lettered::id('B'), report(999'999, 20'000)},
                                               {lettered::id('C'), Error{ErrorCode::NoAnswer, ""}},
                                               {lettered::id('D'), report(5'000'000, 9'999)}};
  const replication::ReplicationOptions options;
  doctor::Facts facts;
  facts.status.nodes.emplace_back().address = "127.0.0.3";
  facts.status.nodes[0].status = "UN";
  const auto summary_of = [&](const std::string& id) {
    facts.partitions = partitions_over_thresholds(view, reports, options);
    const auto findings = doctor::diagnose(facts).findings;
    const auto found = std::ranges::find(findings, id, &client::Finding::id);
    return found == findings.end() ? "" : found->summary;
  };
  CHECK(summary_of("partition_large").empty());
  CHECK(summary_of("partition_hot").empty());
  CHECK(summary_of("sizes_unknown").starts_with("127.0.0.3 "));

  PartitionReport last = report(2'000'000, 1);
  last.partitions.push_back({1, token ^ 1U, "\x1b[2J", 1, 4096_MiB});
  reports.at(lettered::id('C')) = last;
  CHECK(summary_of("partition_large") ==
        "the partition 'ann' in 'default' has 2000000 rows and takes about 1.0 MiB (likewise "
        "'0x1b5b324a' in 'default')");
  CHECK(summary_of("partition_hot").ends_with("gets 5000 reads and 0 writes a second"));
  CHECK(summary_of("sizes_unknown").empty());
  view.keyspaces[0].dropped_at = {1};
  CHECK(summary_of("partition_large").empty());
}

TEST_CASE("partition report: counts of keys follow the partitions, and may be left out") {
  const PartitionReport report{true, {}, {{1, 2, "a", 3}}, {{4, 5, "b", 6}}};
  const Bytes bytes = encode_partition_report(report), released = encode_partition_report({true});
  CHECK(bytes.starts_with(released));
  CHECK(decode_partition_report(bytes + "later").value() == report);
  for (std::size_t size = released.size() + 1; size < bytes.size(); ++size)
    CHECK(!decode_partition_report(bytes.substr(0, size)));
}

TEST_CASE("partition report: plain keys add up, and no cure has one that is unsafe or cut") {
  const auto view = lettered::view_of(lettered::layout_of("ABC"));
  const Bytes key = GENERATE(Bytes("\x1b[2J"), Bytes("\xc2\x9bJ"), Bytes({'\xe2', '\x80', '\xae'}),
                             Bytes("`rm`"), Bytes(255, 'k'));
  const PartitionReport report{
      false, {{1, 7, key, 0, 0, 25'000, 0}}, {{1, 7, key, 2}}, {{1, 7, key, 4'999}}};
  doctor::Facts facts;
  facts.partitions = partitions_over_thresholds(
      view, {{lettered::id('A'), report}, {lettered::id('B'), report}}, {});
  CHECK(facts.partitions.no_answer.empty());
  std::map<std::string, std::string> found;
  for (const auto& one : doctor::diagnose(facts).findings) found[one.id] = one.summary + one.cure;
  const std::string label = key.size() == 255 ? "that begins with '" + key : "'0x" + to_hex(key);
  CHECK(found["key_hot"].starts_with("the key " + label + "' in 'default' gets 5000 reads"));
  CHECK(found["siblings_at_max"].find("4 requests") != std::string::npos);
  CHECK(found["siblings_at_max"].find("conflicts KEY -k default") != std::string::npos);
  CHECK(!found.contains("partition_hot"));
  CHECK(!found.contains("tombstones_scanned"));
}

// Its measurements end when the test says so.
struct SlowlyMeasuredStore final : storage::ForwardingStore {
  SlowlyMeasuredStore() : ForwardingStore(nullptr) {}
  void largest_tokens(storage::KeyspaceNumber, std::size_t,
                      const storage::Completion<std::vector<storage::TokenSize>>& done) override {
    asked.push_back(done);
  }
  std::vector<storage::Completion<std::vector<storage::TokenSize>>> asked;
};

TEST_CASE("partition sizes: a slow measurement holds nobody up, and is followed by a pause") {
  auto view = lettered::view_of(lettered::layout_of("ABC"));
  view.keyspaces[0].partitioner = {'/'};
  fake::World world(1);
  SlowlyMeasuredStore store;
  PartitionSizes sizes(world.node("127.0.0.1").loop(), store);
  const auto has_recent_sizes = [&] {
    std::optional<PartitionReport> answer;
    sizes.get(view, [&answer](const PartitionReport& report) { answer = report; });
    world.run_for(500ms);
    return answer.value().has_recent_sizes;
  };
  for (int i = 0; i < 2; ++i) CHECK(!has_recent_sizes());
  store.asked.at(0)(std::vector<storage::TokenSize>());
  for (int i = 0; i < 38; ++i) CHECK(has_recent_sizes());
  CHECK(store.asked.size() == 1);
  world.run_for(10min);
  CHECK(!has_recent_sizes());
  store.asked.at(1)(Error{ErrorCode::Overloaded, ""});
  CHECK(!has_recent_sizes());
}

}  // namespace
}  // namespace parley::api
