// How a repeated backup finds the changes within slots, and how it stores them.
#include <fstream>

#include "base/random.h"
#include "tests/catch.h"
#include "tools/cli/backup/file_stamp.h"
#include "tools/cli/backup/interval_scan.h"
#include "tools/cli/backup/patches.h"
#include "tools/cli/backup/reuse.h"
#include "tools/cli/backup/sum_files.h"
#include "tools/local/process.h"

namespace parley::cli::backup {
namespace {

using Terms = std::map<client::KeyBound, std::uint64_t>;

Intervals cut_slot(const Terms& terms, std::uint32_t slot) {
  Intervals out;
  IntervalCutter cutter({start_of_slot(slot), start_of_slot(slot + 1)}, out);
  for (const auto& [key, term] : terms) cutter.add(key, {term, 1}, 100);
  cutter.finish();
  return out;
}

// Returns how many sums it has asked for.
std::size_t descend_to(const Terms& terms, Intervals& intervals) {
  Descent descent(intervals);
  std::size_t questions = 0;
  for (auto asked = descent.next_questions(); !asked.empty(); asked = descent.next_questions()) {
    REQUIRE(asked.size() <= client::kMaxSummedIntervals);
    questions += asked.size();
    std::vector<client::SlotSum> sums(asked.size(), {0, 1});
    for (std::size_t i = 0; i < asked.size(); ++i) {
      for (auto at = terms.upper_bound(asked[i].after);
           at != terms.end() && asked[i].contains(at->first); ++at)
        sums[i].sum += at->second;
    }
    descent.answered(sums);
  }
  return questions;
}

TEST_CASE("descent: finds each change with few sums (also among keys of one token)", "[backup]") {
  const unsigned tokens = GENERATE(1U, 15'000U), changes = GENERATE(1U, 10U, 3000U);
  Random random(changes);
  const auto key = [tokens](std::uint64_t i) {
    return client::KeyBound{~Token{0} - i % tokens, std::to_string(i)};
  };
  Terms terms;
  for (unsigned i = 0; i < 15'000; ++i) terms[key(i)] = random.below(UINT64_MAX);
  Intervals intervals = decode_intervals(encode_intervals(cut_slot(terms, 65535)));
  REQUIRE(intervals.size() == 234);
  std::vector<client::KeyBound> changed(changes);
  for (client::KeyBound& one : changed) {
    one = key(random.below(20'000));
    terms[one] = random.below(UINT64_MAX);
  }
  CHECK(descend_to(terms, intervals) <= std::min(16 * changes, 120U));
  std::uint64_t read = 0;
  for (const ScanRun& run : runs_to_read(intervals, 100)) {
    read += run.earlier.keys;
    const client::KeyInterval keys = keys_of(intervals, run.first, run.end);
    std::erase_if(changed, [&](const auto& one) { return keys.contains(one); });
  }
  CHECK(changed.empty());
  CHECK(read < 96 * changes);
}

TEST_CASE("descent: a key without a term has its interval read again (even if purged)",
          "[backup]") {
  Terms terms;
  for (Token i = 1; i <= 640; ++i) terms[{i, "k"}] = i;
  Intervals intervals = cut_slot(terms, 0);
  intervals[3].saved += {0, 1, false};
  intervals = decode_intervals(encode_intervals(intervals));
  descend_to(terms, intervals);
  for (std::size_t i = 0; i < 10; ++i) CHECK(intervals.at(i).is_current == (i != 3));
}

struct PartFolder {
  local::ScratchDirectory scratch;
  const PartPaths paths{scratch.path(), scratch.path(), "carts", 0};
};

TEST_CASE_METHOD(PartFolder, "patches: give the edited rows, stay few, and cost little",
                 "[backup]") {
  Random random(1);
  std::vector<Bytes> rows;
  SavedFiles files;
  std::uint64_t added = 0, written = 0;
  std::size_t max_files = 0;
  for (int round = 0; round < 60; ++round) {
    PatchWriter out(paths, FileKind::Rows, files, files_to_keep(files, rows.size(), 20'000));
    std::vector<Bytes> next;
    for (std::size_t at = 0; at < rows.size() || next.size() < 500;) {
      const std::size_t dropped = std::min(random.below(3), rows.size() - at);
      out.drop(dropped);
      at += dropped;
      for (auto i = random.below(3); i > 0; --i)
        REQUIRE(out.add(next.emplace_back(std::to_string(++added) + Bytes(2000, 'x') + "\n")).ok());
      const std::size_t kept = std::min(random.below(100), rows.size() - at);
      REQUIRE(out.keep(kept).ok());
      for (std::size_t i = 0; i < kept; ++i) next.push_back(rows[at++]);
    }
    REQUIRE(out.finish(files).ok());
    written += files.back().bytes;
    max_files = std::max(max_files, files.size());
    rows.clear();
    PatchReader in(paths, files);
    for (auto piece = in.next(); piece.count > 0; piece = in.next()) rows.emplace_back(piece.row);
    REQUIRE(in.finish().ok());
    REQUIRE((rows == next));
  }
  CHECK((max_files == 3 || max_files == 4));
  CHECK(written < 6 * 2000 * added);
}

TEST_CASE_METHOD(PartFolder, "patches: a range that makes no sense is damage", "[backup]") {
  const Bytes range =
      GENERATE("[\n", "[1,\n", "[1,0]\n", "[0,1]\n", "[1,2]\n", "[3,1]\n", "[1,1]\n");
  SavedFiles files;
  PartWriter base(paths, FileKind::Rows), patch(paths, FileKind::Patch);
  REQUIRE((base.add("a\n") && base.add("b\n") && base.keep(files)));
  REQUIRE((patch.add("[0,1]\n") && patch.add(range) && patch.keep(files)));
  PatchReader in(paths, files);
  REQUIRE_FALSE(in.skip_to(3));
  CHECK(in.finish().ok() == (range == "[1,1]\n"));
}

TEST_CASE_METHOD(PartFolder, "file stamp: rot shows within 30 days", "[backup]") {
  SavedFiles files;
  PartWriter out(paths, FileKind::Rows);
  REQUIRE((out.add(Bytes(kSmallFileBytes, 'x') + "\n") && out.keep(files)));
  std::fstream(paths.of(files[0])) << "rot";
  files[0].stamp = stamp_of(paths, files[0], {0});
  CHECK(check_shared(paths, files, Checks::ByStamp, {0}).ok());
  CHECK_FALSE(check_shared(paths, files, Checks::ByStamp, {30LL * 86'400'000}).ok());
}

TEST_CASE_METHOD(PartFolder, "sum files: a change or damage costs only its slot's line",
                 "[backup]") {
  Part part;
  const auto save = [&](std::uint32_t first, std::uint32_t end, std::uint32_t count) {
    std::map<std::uint32_t, Bytes> lines;
    for (std::uint32_t slot = first; slot < end; ++slot) {
      Intervals intervals(count);
      for (std::uint32_t i = 0; i < count; ++i)
        intervals[i] = {{start_of_slot(slot).token + i}, {7, 64}};
      part.slots[slot] = total_of(intervals);
      part.divided.erase(slot);
      lines[slot] = encode_intervals(intervals);
    }
    part.rows = {{FileKind::Rows, part.keys(), 1}};
    REQUIRE(save_intervals(paths, lines, part).ok());
    REQUIRE(*decode_note(encode_note(part, "id"), "id") == part);
  };
  save(0, 50, 201);
  save(3, 4, 101);
  save(9, 10, 11);
  REQUIRE(part.sums.size() == 2);
  CHECK(part.sums.back().lines == 2);
  const std::vector<client::SlotSum> unknown(kPartSlots);
  CHECK(load_intervals(paths, part, unknown).size() == kPartSlots + 48 * 200 + 110);
  std::fstream(paths.of(part.sums[0])).seekp(14) << "rot";
  CHECK(load_intervals(paths, part, unknown).size() == kPartSlots + 47 * 200 + 110);
}

TEST_CASE("interval scan: begins and ends inside a partition", "[backup]") {
  const Partitioner slash{'/'};
  const Token token = slash.token_of("a/");
  IntervalScan scan({}, {{token, "a/2"}, {token, "a/5"}}, slash, 3);
  CHECK((scan.next_page().from == token && scan.next_page().after == "a/2"));
  CHECK(scan.position_of({"a/5", {}}) == client::KeyBound{token, "a/5"});
  CHECK_FALSE(scan.position_of({"a/6", {}}));
  client::ScanPage page;
  page.next = token;
  page.after = "a/4";
  REQUIRE(scan.advance(page));
  CHECK((scan.next_page().after == "a/4" && scan.next_page().limit < 100));
  page.after = "a/5";
  CHECK_FALSE(scan.advance(page));
}

}  // namespace
}  // namespace parley::cli::backup
