// When the owners of a slot agree on its sum.
#include "api/admin/slot_agreement.h"

#include "tests/catch.h"

namespace parley::api {
namespace {

// A digit for each owner's sum; '-': it does not answer.
struct SummedOwners {
  explicit SummedOwners(std::string_view sums) {
    owners.nodes.resize(sums.size());
    owners.earlier = owners.later = (1U << sums.size()) - 1;
    for (std::size_t i = 0; i < sums.size(); ++i) {
      owners.nodes[i].octets[0] = static_cast<std::uint8_t>(i + 1);
      const NodeSums own{1, {{static_cast<std::uint64_t>(sums[i] - '0'), 1}}};
      answers.emplace(owners.nodes[i], sums[i] == '-' ? Result<NodeSums>(Error{}) : own);
    }
  }
  NodeSums& first() { return *answers.begin()->second; }
  client::SlotSum sum() const { return agree_on_sum(owners, lacking, answers, 0, placement); }

  membership::Owners owners;
  membership::OwnerMask lacking = 0;
  std::uint64_t placement = 9;
  std::map<NodeId, Result<NodeSums>> answers;
};

TEST_CASE("slot sums: a majority has to agree, and nobody to differ", "[api][slot_sums]") {
  for (const char* sums : {"7", "77", "777", "-77", "7-77", "7--77"}) {
    INFO(sums);
    CHECK(SummedOwners(sums).sum().is_agreed());
    CHECK(SummedOwners(sums).sum().sum == 7);
  }
  for (const char* sums : {"", "-", "7-", "7--", "778", "077", "77--", "---77"}) {
    INFO(sums);
    CHECK_FALSE(SummedOwners(sums).sum().is_agreed());
  }
}

TEST_CASE("slot sums: both majorities are needed (a hand-over)", "[api][slot_sums]") {
  const auto [sums, agreed] = GENERATE(table<std::string, bool>(
      {{"77--", true}, {"7-77", true}, {"7-7-", false}, {"7--7", false}, {"--77", false}}));
  SummedOwners slot(sums);
  slot.owners.later = 0b0111;
  slot.owners.earlier = 0b1011;
  CHECK(slot.sum().is_agreed() == agreed);
}

TEST_CASE("slot sums: an owner without the slot does not count", "[api][slot_sums]") {
  SummedOwners empty("00-"), behind("077"), silent("77-");
  empty.lacking = behind.lacking = 1;
  silent.first().slots.clear();
  CHECK_FALSE(empty.sum().is_agreed());
  CHECK(behind.sum().sum == 7);
  CHECK_FALSE(silent.sum().is_agreed());
}

TEST_CASE("slot sums: the witness shows what leaves the sum as it was", "[api][slot_sums]") {
  SummedOwners slot("77-");
  const client::SlotSum before = slot.sum();
  CHECK(slot.sum() == before);
  SECTION("a key came and went") { slot.first().slots[0].changes += 3; }
  SECTION("a restart") { ++slot.first().generation; }
  SECTION("another placement") { ++slot.placement; }
  SECTION("another majority") { slot = SummedOwners("7-7"); }
  CHECK(slot.sum().sum == before.sum);
  CHECK(slot.sum().witness != before.witness);
}

TEST_CASE("slot sums: messages keep their bytes, and are bounded", "[api][slot_sums]") {
  const Bytes question = encode_sums_question({{}, 5, 64512, 1024});
  const Bytes sums = encode_node_sums({2, {{3, 4}}});
  CHECK(to_hex(question) == std::string(32, '0') + "050000000000000000fc000000040000");
  CHECK(to_hex(sums) == "020000000000000001000000030000000000000004000000");
  CHECK(encode_sums_question(*decode_sums_question(question)) == question);
  CHECK(encode_node_sums(*decode_node_sums(sums)) == sums);
  CHECK_FALSE(decode_sums_question(question.substr(0, question.size() - 1)).ok());
  CHECK_FALSE(decode_sums_question(encode_sums_question({{}, 5, 64513, 1024})).ok());
  CHECK_FALSE(decode_sums_question(encode_sums_question({{}, 5, 0, 1025})).ok());
  CHECK_FALSE(decode_node_sums(sums.substr(0, sums.size() - 1)).ok());
  CHECK_FALSE(decode_node_sums(Bytes(64, '\xff')).ok());
}

}  // namespace
}  // namespace parley::api
