// The checker of listings is shown pages that are false in one thing, and the true ones beside
// them.
#include "tests/sim/history/listings.h"

#include "ring/ring.h"
#include "tests/catch.h"
#include "tests/sim/history/story.h"

namespace parley::sim {
namespace {

using client::ScanWants;

const auto kA1 = dot_of(1, 1), kA2 = dot_of(1, 2), kB1 = dot_of(2, 1);

// Beside the story of one key.
struct Teller : Story {
  std::size_t ask(ScanWants wants = ScanWants::Keys, const std::string& level = "quorum",
                  std::uint64_t from = 0) {
    client::ScanOptions options;
    options.wants = wants;
    options.level = level;
    options.from = from;
    begun = now;
    return listings.begin(options, now);
  }
  void tell(std::size_t number, std::vector<client::ScannedKey> rows, std::uint64_t next = 0,
            const std::string& level = "quorum") {
    client::ScanPage page;
    page.count = rows.size();
    page.rows = std::move(rows);
    page.next = next;
    page.level = level;
    now += 10ms;
    listings.end(number, {begun, 2s}, page, now);
  }
  void count(std::uint64_t keys) {
    const std::size_t number = ask(ScanWants::Count);
    client::ScanPage page;
    page.count = keys;
    page.level = "quorum";
    listings.end(number, {begun, 2s}, page, now);
  }
  Listings listings{history};
};

const client::ScannedKey kKey{"key", {}};

client::ScannedKey with_value(WriteNumber write, const replication::Dot& dot) {
  return {"key", {{value_of(write, 8), to_text(dot)}}};
}

}  // namespace

TEST_CASE("listings: true pages are accepted", "[listings]") {
  Teller teller;
  teller.tell(teller.ask(), {});
  const auto first = teller.put(kA1);
  teller.tell(teller.ask(), {kKey});
  teller.count(1);
  teller.tell(teller.ask(ScanWants::Values), {with_value(first, kA1)});
  teller.put(kA2, vector_with({kA1}), {first}, true);
  teller.tell(teller.ask(), {});
  teller.count(0);
  CHECK(teller.found().empty());
}

TEST_CASE("listings: a key that was there all the time is listed", "[listings]") {
  Teller teller;
  const std::uint64_t token = kWholeKeys.token_of("key");
  SECTION("a majority has it") {
    teller.put(kA1);
    SECTION("it is missing") { teller.tell(teller.ask(), {}); }
    SECTION("it is not counted") { teller.count(0); }
    SECTION("the page ends with it") { teller.tell(teller.ask(), {}, token + 1); }
    SECTION("the page begins with it") {
      teller.tell(teller.ask(ScanWants::Keys, "quorum", token), {});
    }
    CHECK(teller.found() == "unlisted");
  }
  SECTION("another value has replaced the first, or not yet") {
    const auto first = teller.put(kA1);
    teller.begin(vector_with({kA1}), {first});
    teller.tell(teller.ask(), {});
    CHECK(teller.found() == "unlisted");
  }
  SECTION("a read at a majority has shown it, whatever became of the write") {
    const auto put = teller.begin({}, {});
    teller.read({{put, kA1}}, vector_with({kA1}));
    teller.tell(teller.ask(), {});
    CHECK(teller.found() == "unlisted");
  }
  SECTION("whoever deleted it was refused") {
    const auto first = teller.put(kA1);
    const auto gone = teller.begin(vector_with({kA1}), {first}, true);
    teller.end(gone, no_write(client::Outcome::NotWritten, ErrorCode::Unavailable));
    teller.tell(teller.ask(), {});
    CHECK(teller.found() == "unlisted");
  }
  SECTION("a delete had not seen it") {
    const auto first = teller.put(kA1);
    teller.put(kB1);
    teller.put(kA2, vector_with({kA1}), {first}, true);
    teller.tell(teller.ask(), {});
    CHECK(teller.found() == "unlisted");
  }
}

TEST_CASE("listings: a delete takes only the value that its own dot names", "[listings]") {
  const bool has_other = GENERATE(false, true);
  Teller teller;
  if (has_other) teller.put(kA1);
  const auto gone = teller.begin({}, {teller.put(kA2)}, true);
  teller.history.write(gone).own_dots = {kA2};
  teller.again(gone);
  teller.tell(teller.ask(), {});
  CHECK(teller.found() == (has_other ? "unlisted" : ""));
}

TEST_CASE("listings: a delete may take a put by an attempt that was not acknowledged",
          "[listings]") {
  Teller teller;
  const auto put = teller.begin({}, {});
  const bool is_acked_first = GENERATE(false, true);
  if (is_acked_first) teller.end(put, ok_write(kB1, {}));
  const bool has_seen_it = GENERATE(false, true);
  teller.begin(vector_with({kA1}), has_seen_it ? std::set{put} : std::set<WriteNumber>(), true);
  if (!is_acked_first) teller.end(put, ok_write(kB1, {}));
  teller.tell(teller.ask(), {});
  CHECK(teller.found() == (has_seen_it ? "" : "unlisted"));
}

TEST_CASE("listings: a repeat need not bring back the value that a delete has seen", "[listings]") {
  const bool is_deleted = GENERATE(false, true);
  Teller teller;
  const auto first = teller.put(kA1);
  teller.put(kA2, vector_with({kA1}), {first}, is_deleted);
  teller.again(first);
  teller.end(first, ok_write(kB1, {}));
  teller.tell(teller.ask(), {});
  CHECK(teller.found() == (is_deleted ? "" : "unlisted"));
}

TEST_CASE("listings: nothing more is promised", "[listings]") {
  Teller teller;
  const std::uint64_t token = kWholeKeys.token_of("key");
  SECTION("at one") {
    teller.put(kA1);
    teller.tell(teller.ask(ScanWants::Keys, "any"), {}, 0, "one");
  }
  SECTION("the put ends later") {
    const auto put = teller.begin({}, {});
    const auto page = teller.ask();
    teller.end(put, ok_write(kA1, {}));
    teller.tell(page, {});
  }
  SECTION("somebody deletes it meanwhile") {
    const auto put = teller.put(kA1);
    const auto page = teller.ask();
    teller.begin(vector_with({kA1}), {put}, true);
    teller.tell(page, {});
  }
  SECTION("its place is in another page") {
    teller.put(kA1);
    teller.tell(teller.ask(), {}, token);
    teller.tell(teller.ask(ScanWants::Keys, "quorum", token + 1), {});
  }
  SECTION("a disk went back that nobody can know of") {
    teller.history.set_owners("key", three_owners());
    teller.put(kA1);
    teller.history.went_back("127.0.0.1", teller.now);
    teller.tell(teller.ask(), {});
  }
  CHECK(teller.found().empty());
}

TEST_CASE("listings: a key that nobody can have put is found", "[listings]") {
  Teller teller;
  SECTION("nobody ever did") {
    teller.tell(teller.ask(), {kKey});
    CHECK(teller.found() == "phantom");
  }
  SECTION("it was refused") {
    const auto put = teller.begin({}, {});
    teller.end(put, no_write(client::Outcome::NotWritten, ErrorCode::Unavailable));
    teller.tell(teller.ask(), {kKey});
    CHECK(teller.found() == "ghost");
  }
  SECTION("it was deleted before") {
    const auto put = teller.begin({}, {});
    teller.end(put, ok_write(kA1, {}), 5ms);  // too soon for a retry, which might come later
    const auto gone = teller.begin(vector_with({kA1}), {put}, true);
    const bool ok = GENERATE(true, false);
    if (ok) teller.end(gone, ok_write(kA2, vector_with({kA1})));
    teller.tell(teller.ask(), {kKey});
    CHECK(teller.found() == (ok ? "resurrected" : ""));
  }
}

TEST_CASE("listings: keys come in the order of their tokens, once", "[listings]") {
  Teller teller;
  std::vector<client::ScannedKey> rows = {{"a", {}}, {"b", {}}, {"c", {}}};
  std::sort(rows.begin(), rows.end(), [](const auto& one, const auto& other) {
    return kWholeKeys.token_of(one.key) < kWholeKeys.token_of(other.key);
  });
  for (const auto& row : rows) {
    WriteRecord& write = teller.history.new_write(0, row.key, "quorum");
    write.op.octets[0] = static_cast<std::uint8_t>(write.number + 1);
    teller.history.begin_write(write.number, teller.now);
  }
  const std::uint64_t second = kWholeKeys.token_of(rows[1].key);
  std::string rule = "order";
  SECTION("they do") {
    teller.tell(teller.ask(), rows);
    teller.tell(teller.ask(ScanWants::Keys, "quorum", second), {rows[1]}, second + 1);
    rule = "";
  }
  SECTION("twice") { teller.tell(teller.ask(), {rows[0], rows[0], rows[1]}); }
  SECTION("in another order") { teller.tell(teller.ask(), {rows[1], rows[0]}); }
  SECTION("the next page has it again") { teller.tell(teller.ask(), {rows[0], rows[1]}, second); }
  SECTION("the page before had it") {
    teller.tell(teller.ask(ScanWants::Keys, "quorum", second + 1), {rows[1]});
  }
  SECTION("the next page is this one") {
    teller.tell(teller.ask(ScanWants::Keys, "quorum", second), {}, second);
  }
  CHECK(teller.found() == rule);
}

TEST_CASE("listings: values are judged as a read's", "[listings]") {
  Teller teller;
  const auto first = teller.put(kA1);
  const auto second = teller.put(kA2, vector_with({kA1}), {first});
  SECTION("the one that is there") {
    teller.tell(teller.ask(ScanWants::Values), {with_value(second, kA2)});
    CHECK(teller.found().empty());
  }
  SECTION("an older one") {
    teller.tell(teller.ask(ScanWants::Values), {with_value(first, kA1)});
    CHECK(teller.found() == "resurrected unseen");
  }
  SECTION("an older one at one") {
    teller.tell(teller.ask(ScanWants::Values, "one"), {with_value(first, kA1)}, 0, "one");
    CHECK(teller.found().empty());
  }
  SECTION("none") {
    teller.tell(teller.ask(ScanWants::Values), {kKey});
    CHECK(teller.found() == "receipt");
  }
}

TEST_CASE("listings: where the last writer wins, a later delete takes all", "[listings]") {
  Teller teller;
  teller.history.last_writer_wins = true;
  teller.put(kA1);
  teller.history.stamps.add("key", {kA1, false, {}, "v", 10}, true);
  SECTION("none") {
    teller.tell(teller.ask(), {});
    CHECK(teller.found() == "unlisted");
  }
  SECTION("an earlier one, which had not seen it") {
    teller.history.stamps.add("key", {kB1, true, {}, "", 9}, true);
    teller.tell(teller.ask(), {});
    CHECK(teller.found() == "unlisted");
  }
  SECTION("a later one, which had not seen it either") {
    teller.history.stamps.add("key", {kB1, true, {}, "", 11}, true);
    teller.tell(teller.ask(), {});
    CHECK(teller.found().empty());
  }
}

TEST_CASE("listings: an old copy excuses its own keys, until it has caught up", "[listings]") {
  const auto [node, has_caught_up, is_excused] = GENERATE(table<std::string, bool, bool>(
      {{"127.0.0.1", false, true}, {"127.0.0.4", false, false}, {"127.0.0.1", true, false}}));
  const bool is_deleted = GENERATE(false, true);
  Teller teller;
  teller.history.set_owners("key", three_owners());
  const auto put = teller.put(kA1);
  if (is_deleted) teller.put(kA2, vector_with({kA1}), {put}, true);
  teller.history.went_back(node, teller.now);
  if (has_caught_up) teller.history.holds(node, "key", vector_with({kA2}), teller.now);
  teller.now += 1ms;
  teller.tell(teller.ask(), std::vector(is_deleted ? 1U : 0U, kKey));
  teller.count(is_deleted ? 1 : 0);
  const std::string rules = is_deleted ? "resurrected unlisted" : "unlisted unlisted";
  CHECK(teller.found() == (is_excused ? "" : rules));
  CHECK(teller.history.excuses.uses("old_copy") == (is_excused ? 2U : 0U));
  CHECK(teller.history.excuses.judged("listed keys") == (is_excused ? 0U : 2U));
  teller.count(2);
  CHECK(teller.found().ends_with("unlisted"));
}

TEST_CASE("listings: an earlier factor counts only until its change has ended", "[listings]") {
  Teller teller;
  teller.put(kA1);
  const bool has_ended = GENERATE(false, true);
  teller.history.replicas[1] = {3, 5};
  teller.history.factors[1].add({{5}});
  teller.history.factors[1].settle({{3}}, has_ended ? teller.now - 1ms : teller.now);
  teller.tell(teller.ask(ScanWants::Keys, "2"), {}, 0, "2");
  CHECK(teller.verdict() == (has_ended ? "unlisted" : "(changed_factor)"));
}

TEST_CASE("listings: a page tells the level at which it was asked for", "[listings]") {
  Teller teller;
  teller.tell(teller.ask(ScanWants::Keys, "all"), {}, 0, "quorum");
  teller.tell(teller.ask(ScanWants::Keys, ""), {}, 0, "one");
  CHECK(teller.found() == "receipt receipt");
  teller.tell(teller.ask(ScanWants::Keys, ""), {}, 0, "quorum");
  CHECK(teller.found() == "receipt receipt");
}

}  // namespace parley::sim
