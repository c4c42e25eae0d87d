// What a node tells of its records, and what several nodes say together.
#include <algorithm>
#include <string>
#include <vector>

#include "replication/replica/replica_codec_part.h"
#include "replication/scan/part_merge.h"
#include "replication/version/version.h"
#include "ring/ring.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

constexpr Token kLast = ~Token{0};

Bytes set_of(const Bytes& value, bool tombstone = false, const Bytes& items = {}) {
  VersionSet set;
  Sibling sibling{{{StorageId{{1}}, 1}, 1}, tombstone, {}, value};
  sibling.items = items;
  set.write({}, sibling);
  return set.encode();
}

storage::ListedRecord record(Token token, const Bytes& key, const Bytes& set) {
  return {{storage::kDefaultKeyspace, token, key},
          {storage::Condition::Sound, set, storage::record_digest(key, set)}};
}

PartQuestion question(CopyDetail detail = CopyDetail::State) {
  PartQuestion out;
  out.keyspace.octets[0] = 9;
  out.owners = {NodeId{{1}}, NodeId{{2}}};
  out.first = 10;
  out.last = 100;
  out.detail = detail;
  return out;
}

// How many of the records were taken, and the part that came of them.
struct Built {
  std::size_t taken = 0;
  CopyPart part;
};
Built build(const PartQuestion& asked, const std::vector<storage::ListedRecord>& records) {
  PartBuilder builder(asked);
  Built out;
  while (out.taken < records.size() && builder.take(records[out.taken])) ++out.taken;
  out.part = *builder.finish();
  return out;
}

std::vector<Bytes> keys_of(const CopyPart& part) {
  std::vector<Bytes> keys;
  for (const CopyRow& row : part.rows) keys.push_back(row.key);
  return keys;
}

TEST_CASE("scan part: ends with its range, or when it has enough, and never inside a token",
          "[replication][scan]") {
  const Bytes set = set_of("v");
  const std::vector<storage::ListedRecord> records = {record(10, "a", set), record(20, "b", set),
                                                      record(20, "c", set), record(30, "d", set),
                                                      record(101, "e", set)};
  struct Row {
    std::size_t rows_most;
    std::vector<Bytes> keys;
    Token through;
  };
  const Row rows[] = {{1, {"a"}, 19},
                      {2, {"a", "b", "c"}, 29},
                      {3, {"a", "b", "c"}, 29},
                      {4, {"a", "b", "c", "d"}, 100},
                      {9, {"a", "b", "c", "d"}, 100}};
  for (const Row& row : rows) {
    INFO(row.rows_most);
    PartQuestion asked = question();
    asked.rows_most = row.rows_most;
    const Built built = build(asked, records);
    CHECK(keys_of(built.part) == row.keys);
    CHECK(built.part.through == row.through);
  }
  CHECK(build(question(), {}).part.through == 100);
}

TEST_CASE("scan part: when the time is over one more record tells where it ends",
          "[replication][scan]") {
  const Bytes set = set_of("v");
  PartBuilder builder(question());
  CHECK(builder.records_wanted() > 1);
  CHECK(builder.take(record(10, "a", set)));
  builder.hurry();
  CHECK(builder.records_wanted() == 1);
  CHECK(builder.take(record(10, "b", set)));
  CHECK_FALSE(builder.take(record(50, "c", set)));
  const auto part = builder.finish();
  CHECK(keys_of(*part) == std::vector<Bytes>{"a", "b"});
  CHECK(part->through == 49);
}

TEST_CASE("scan part: who wants few keys has few records read", "[replication][scan]") {
  PartQuestion few = question();
  few.rows_most = 10;
  PartBuilder builder(few);
  CHECK(builder.records_wanted() == 11);  // one more tells where the part ends
  CHECK(builder.records_wanted() == 22);  // those were deleted, or did not match
  for (int i = 0; i < 10; ++i) builder.records_wanted();
  CHECK(builder.records_wanted() == 256);
  few.rows_most = 1000;
  CHECK(PartBuilder(few).records_wanted() == 256);
  few.filter.pattern = "*a";
  CHECK(PartBuilder(few).records_wanted() == 64);
}

TEST_CASE("scan part: tells as much of a record as was asked for", "[replication][scan]") {
  const Bytes live = set_of("v"), deleted = set_of("", true);
  const Bytes newer = set_of("v", false, Bytes("\x01\0\0", 3));
  auto damaged = record(40, "damaged", live);
  damaged.found = {storage::Condition::Damaged, {}, 0};
  const std::vector<storage::ListedRecord> records = {record(10, "live", live),
                                                      record(20, "deleted", deleted),
                                                      record(30, "newer", newer), damaged};
  using S = RowState;
  const auto states = [&](const PartQuestion& asked) {
    std::vector<std::pair<S, bool>> out;
    for (const CopyRow& row : build(asked, records).part.rows) {
      out.emplace_back(row.state, !row.set.empty());
    }
    return out;
  };
  using Rows = std::vector<std::pair<S, bool>>;
  CHECK(states(question(CopyDetail::Digest)) ==
        Rows{{S::Unsure, false}, {S::Unsure, false}, {S::Unsure, false}, {S::Unsure, false}});
  CHECK(states(question(CopyDetail::State)) ==
        Rows{{S::Live, false}, {S::Deleted, false}, {S::Unsure, false}, {S::Unsure, false}});
  CHECK(states(question(CopyDetail::Whole)) ==
        Rows{{S::Live, true}, {S::Deleted, false}, {S::Unsure, false}, {S::Unsure, false}});
  PartQuestion lone = question(CopyDetail::State);
  lone.lone = true;
  CHECK(states(lone) == Rows{{S::Live, false}, {S::Unsure, false}, {S::Unsure, false}});
  PartQuestion filtered = question();
  filtered.filter = {"d", "*d"};
  CHECK(keys_of(build(filtered, records).part) == std::vector<Bytes>{"deleted", "damaged"});
}

TEST_CASE("scan part: keys with one token that fit no answer are refused", "[replication][scan]") {
  PartBuilder builder(question(CopyDetail::Whole));
  const auto large = record(10, "k", set_of(Bytes(4_MiB, 'x')));
  std::size_t taken = 0;
  while (taken < 10 && builder.take(large)) ++taken;
  CHECK(taken < 10);
  CHECK(builder.finish().error().code == ErrorCode::TooLarge);
}

// Questions as text: "0+ 1" asks owner 0 what its records hold, and owner 1 for digests.
std::string text_of(const std::vector<SpanAnswers::Question>& questions) {
  std::string out;
  for (const auto& one : questions) {
    out += (out.empty() ? "" : " ") + std::to_string(one.owner) + (one.holds ? "+" : "");
  }
  return out;
}

TEST_CASE("scan answers: as many owners are asked as the level needs, one of them for all",
          "[replication][scan]") {
  using Step = SpanAnswers::Step;
  SpanAnswers one({2, 0, 1}, 1);
  CHECK(text_of(one.to_ask()) == "2+");
  CHECK(text_of(one.to_ask()).empty());
  one.failed(2);
  CHECK(text_of(one.to_ask()) == "0+");
  one.answered(0, {});
  CHECK(one.step() == Step::Merge);

  SpanAnswers quorum({2, 0, 1}, 2);
  CHECK(text_of(quorum.to_ask()) == "2+ 0");
  quorum.answered(0, {});
  SECTION("the one that was to tell all fails") {
    quorum.failed(2);
    CHECK(text_of(quorum.to_ask()) == "1+");
    quorum.failed(1);
    CHECK(quorum.step() == Step::Unavailable);
  }
  SECTION("it is silent") {
    CHECK(text_of(quorum.to_ask(1)) == "1+");
    quorum.answered(1, {{}, 7});
    CHECK(quorum.step() == Step::Merge);
    CHECK(quorum.take().front().through == 7);
  }
  SECTION("the other one is silent") {
    SpanAnswers other({2, 0, 1}, 2);
    other.to_ask();
    other.answered(2, {{}, 7});
    CHECK(text_of(other.to_ask(1)) == "1");
    other.answered(1, {{}, 8});
    CHECK(other.take().front().through == 7);
  }
  SpanAnswers all({0, 1}, 3);  // the third one is down
  CHECK(all.step() == Step::Unavailable);
}

// Rows in the order of their tokens.
CopyPart part_of(std::vector<CopyRow> rows, Token through = kLast) {
  std::sort(rows.begin(), rows.end(), [](const CopyRow& a, const CopyRow& b) {
    return kWholeKeys.token_of(a.key) < kWholeKeys.token_of(b.key);
  });
  return {std::move(rows), through};
}

TEST_CASE("scan merge: a key on which the owners differ has to be read", "[replication][scan]") {
  using S = RowState;
  const auto merged = [](std::vector<CopyPart> parts) {
    std::string out;
    auto keys = merge_parts(std::move(parts)).keys;
    std::sort(keys.begin(), keys.end(), [](auto& a, auto& b) { return a.key < b.key; });
    for (const MergedKey& key : keys) {
      CHECK(key.token == kWholeKeys.token_of(key.key));
      out += (out.empty() ? "" : " ") + key.key + (key.unsure ? "?" : "");
    }
    return out;
  };
  const CopyPart full = part_of({{"same", 1, S::Live, "set"},
                                 {"gone", 2, S::Deleted, {}},
                                 {"older", 3, S::Live, "set"},
                                 {"only-here", 4, S::Live, "set"},
                                 {"deleted-here", 5, S::Deleted, {}},
                                 {"damaged", 0, S::Unsure, {}},
                                 {"newer-version", 7, S::Unsure, {}}});
  const CopyPart digests = part_of({{"same", 1},
                                    {"gone", 2},
                                    {"older", 33},
                                    {"only-there", 4},
                                    {"deleted-here", 55},
                                    {"damaged", 6},
                                    {"newer-version", 7}});
  CHECK(merged({full, digests}) ==
        "damaged? deleted-here? newer-version? older? only-here? only-there? same");
  CHECK(merged({full}) == "damaged? newer-version? older only-here same");
  CHECK(merge_parts({part_of({{"k", 1, S::Live, "set"}})}).keys.front().set == "set");
}

TEST_CASE("scan merge: it reaches as far as the shortest part", "[replication][scan]") {
  std::vector<CopyRow> rows;
  for (const char* key : {"a", "b", "c", "d", "e"}) rows.push_back({key, 1, RowState::Live, {}});
  const CopyPart all = part_of(rows);
  const Token third = kWholeKeys.token_of(all.rows[2].key);
  const CopyPart cut{{all.rows.begin(), all.rows.begin() + 3}, third};
  for (const auto& parts : {std::vector{all, cut}, std::vector{cut, all}}) {
    const MergedPart merged = merge_parts(parts);
    CHECK(merged.through == third);
    REQUIRE(merged.keys.size() == 3);
    CHECK(std::none_of(merged.keys.begin(), merged.keys.end(), [](auto& k) { return k.unsure; }));
  }
}

TEST_CASE("replica codec: questions and parts of scans are frozen", "[replication][golden][scan]") {
  PartQuestion asked = question(CopyDetail::Whole);
  asked.filter = {"pre", "p*"};
  asked.lone = true;
  asked.rows_most = 7;
  asked.time_most = 200ms;
  const Bytes bytes = encode_part_question(asked);
  CHECK(to_hex(bytes) ==
        "000000001100000000000000040004000a0000000000000064000000000000000201000007000000c800"
        "0000000000000d0000008200000011000000020100001d0000001a0000001d0000001200000009000000"
        "000000000000000000000000010000000000000000000000000000000200000000000000000000000000"
        "00007072650000000000702a000000000000");
  CHECK(*decode_part_question(bytes) == asked);
  const CopyPart part{{{"key", 5, RowState::Live, "set"}, {"gone", 6, RowState::Deleted, {}}}, 9};
  const Bytes told = encode_copy_part(part);
  CHECK(to_hex(told) ==
        "000000001100000000000000010001000900000000000000010000005700000008000000030002000500"
        "00000000000001000000000000000000000000000000190000001a000000190000001a00000006000000"
        "00000000020000000000000000000000000000000d000000220000000d000000020000006b6579000000"
        "00007365740000000000676f6e6500000000");
  CHECK(*decode_copy_part(told) == part);
}

TEST_CASE("replica codec: what no node asks or tells in a scan is refused", "[replication][scan]") {
  const auto refuses = [](auto change) {
    PartQuestion asked = question();
    change(asked);
    return !decode_part_question(encode_part_question(asked)).ok();
  };
  CHECK_FALSE(refuses([](auto&) {}));
  CHECK(refuses([](auto& q) { q.first = q.last + 1; }));
  CHECK(refuses([](auto& q) { q.rows_most = 0; }));
  CHECK(refuses([](auto& q) { q.rows_most = kPartRowsMost + 1; }));
  CHECK(refuses([](auto& q) { q.owners.clear(); }));
  CHECK(refuses([](auto& q) { q.filter.pattern = Bytes(Glob::kBytesMost + 1, '*'); }));
  CHECK(refuses([](auto& q) { q.keyspace = {}; }));
  CHECK_FALSE(decode_copy_part(encode_copy_part({{{"", 1}}, 9})).ok());
  CHECK_FALSE(decode_part_question("nonsense").ok());
  CHECK_FALSE(decode_copy_part("").ok());
}

}  // namespace
}  // namespace parley::replication
