// The manifest of a backup, what a repeat reads, and what a restore writes.
#include "tests/catch.h"
#include "tests/unit/base/mutated.h"
#include "tools/cli/backup/restore_plan.h"
#include "tools/cli/backup/reuse.h"
#include "tools/cli/backup/sum_files.h"

namespace parley::cli::backup {
namespace {

Manifest sample_manifest() {
  SavedKeyspace carts{"carts", "id", {5, "lww", "one", "4", 1000}, std::vector<Part>(kParts)};
  Part& part = carts.parts[7];
  part.slots.front() = {~std::uint64_t{0}, 2};
  part.slots.back() = {0, 0, false};
  part.slots[5].fences = 3;
  part.rows = {{FileKind::Rows, 2, 50, 0xf123456789abcdef}, {FileKind::Patch, 1, 2, 3, 4, 5}};
  part.fences = {{FileKind::Fences, 3, 60, 7, 8}};
  part.sums = {{FileKind::Sums, 1, 70, 9}};
  part.divided[0] = {0, 10, 60, 11};
  return {"cluster",         "shop",        "", "2030-01-31T12:00:00.000Z", true, {carts}, 7,
          {{"carts", 3, 9}}, {{"logs", ""}}};
}

TEST_CASE("manifest: is read as it was written, or not at all", "[backup]") {
  const Manifest manifest = sample_manifest();
  const std::string text = encode_manifest(manifest);
  CHECK(*decode_manifest(text) == manifest);
  CHECK(*decode_manifest(encode_manifest(without_sums(manifest))) == without_sums(manifest));
  Random random(1);
  for (int run = 0; run < 300; ++run) {
    const auto read = decode_manifest(fake::mutated(text, random));
    REQUIRE((!read || *read == manifest));  // blanks may change
    REQUIRE_FALSE(decode_manifest(text.substr(0, random.below(text.size() - 1))).ok());
  }
}

TEST_CASE("manifest: foreign, later and impossible ones are refused", "[backup]") {
  CHECK(decode_manifest("[1]").error().message == "was not written by parley backup");
  CHECK(decode_manifest(R"({"parley_backup":4})").error().message.starts_with("has a format"));
  Manifest manifest = sample_manifest();
  SECTION("a path") { manifest.keyspaces[0].name = "../carts"; }
  SECTION("a part too few") { manifest.keyspaces[0].parts.pop_back(); }
  SECTION("a slot too many") { manifest.keyspaces[0].parts[7].slots.push_back({1, 1}); }
  SECTION("keys without a file") { manifest.keyspaces[0].parts[7].rows.clear(); }
  SECTION("sums without a file") { manifest.keyspaces[0].parts[7].sums.clear(); }
  SECTION("a name twice") { manifest.keyspaces.push_back(manifest.keyspaces[0]); }
  CHECK_FALSE(decode_manifest(encode_manifest(manifest)).ok());
}

TEST_CASE("manifest: a note counts only for its keyspace, and parts have own names", "[backup]") {
  const Part part = sample_manifest().keyspaces[0].parts[7];
  CHECK(*decode_note(encode_note(part, "id"), "id") == part);
  CHECK_FALSE(decode_note(encode_note(part, "id"), "truncated").ok());
  CHECK(part_name("carts", 7, part.rows[0]) == "carts.07.f123456789abcdef.jsonl");
  for (const SavedFile& file : part.files()) CHECK(is_part_name(part_name("carts", 7, file)));
  CHECK_FALSE(is_part_name("carts.07.mine.jsonl"));
}

TEST_CASE("reuse: a slot is kept only if it rested during its scan, and has that sum", "[backup]") {
  const SavedSlot rested = saved_slot({}, {7, 1}, {7, 1});
  CHECK(is_current(rested, {7, 2}));  // other owners may agree now
  CHECK_FALSE(is_current(rested, {8, 1}));
  CHECK(is_current({}, {0, 1}));
  CHECK_FALSE(is_current({}, {}));
  for (const SavedSlot& slot : {saved_slot({}, {7, 1}, {8, 2}), saved_slot({}, {7, 1}, {7, 2}),
                                saved_slot({}, {7, 1}, {}), saved_slot({}, {}, {})}) {
    for (const unsigned sum : {0U, 7U, 8U}) CHECK_FALSE(is_current(slot, {sum, 1}));
  }
}

TEST_CASE("reuse: runs cover the changed slots, and only cheap gaps", "[backup]") {
  Part part{std::vector<SavedSlot>(kPartSlots, {7, 10})};
  std::vector<client::SlotSum> now(kPartSlots, {7, 1});
  using Runs = std::vector<std::array<std::size_t, 3>>;
  const auto runs = [&](std::uint64_t row_bytes) {
    Runs out;
    for (const ScanRun& run : runs_to_read(load_intervals({}, part, now), row_bytes))
      out.push_back({run.first, run.end, run.earlier.keys});
    return out;
  };
  CHECK(runs(0).empty());
  now[0].sum = now[3].sum = now[8].sum = 8;
  now[1023] = {};
  CHECK(runs(0) == Runs{{0, 4, 40}, {8, 9, 10}, {1023, 1024, 10}});
  CHECK(runs(1_MiB).size() == 4);
}

TEST_CASE("restore plan: a keyspace with keys or another conflict rule is refused", "[backup]") {
  client::KeyspaceInfo there{"default", "id", "siblings", "quorum", "quorum", 3};
  client::KeyspaceSettings saved = settings_of(there);
  CHECK(*plan_target("default", saved, {}) == TargetStep::Create);
  CHECK(*plan_target("default", saved, {&there}) == TargetStep::Keep);
  saved.ttl_ms = 5;
  CHECK(*plan_target("default", saved, {&there}) == TargetStep::Alter);
  CHECK_FALSE(plan_target("default", saved, {&there, true}).ok());
  CHECK(*plan_target("default", saved, {&there, true, true}) == TargetStep::Keep);
  saved.conflict_rule = "lww";
  CHECK(plan_target("default", saved, {&there}).error().message.ends_with("--conflict-rule lww"));
  CHECK(plan_target("default", saved, {&there, true, true}).ok());
  std::swap(saved.conflict_rule, there.conflict_rule);
  CHECK_FALSE(plan_target("default", saved, {&there, true, true}).ok());
}

TEST_CASE("restore plan: a lower factor lowers levels that are numbers", "[backup]") {
  const client::KeyspaceSettings saved{5, "lww", "all", "4"};
  CHECK(settings_with_factor(saved, 0) == saved);
  CHECK(settings_with_factor(saved, 2) == client::KeyspaceSettings{2, "lww", "all", "2"});
}

TEST_CASE("restore plan: a sibling has one op-id in all runs of a restore", "[backup]") {
  const Row row{1, "k", {"a", "b"}, ""};
  const auto first = plan_row(row, {}, {}, "restore").writes;
  REQUIRE(first.size() == 2);
  CHECK(first[0].op != first[1].op);
  client::ReadResult there;
  there.found = true;
  there.context = "context";
  there.values = {{"a", "1"}};
  CHECK(plan_row(row, there, {}, "restore").writes.at(0).op == first[1].op);
  CHECK(plan_row(row, there, {}, "another").writes.at(0).op != first[1].op);
  there.values.push_back({"to be replaced", "2"});
  CHECK(plan_row(row, there, {true}, "restore").writes.at(0).op != first[0].op);
}

}  // namespace
}  // namespace parley::cli::backup
