// The checkers of sorted partitions are shown answers that are false in one thing, beside true
// ones.
#include "tests/catch.h"
#include "tests/sim/history/range_pages.h"
#include "tests/sim/history/story.h"
#include "tests/sim/partitions/backup_check.h"
#include "tests/sim/partitions/row_clients.h"
#include "tests/sim/partitions/salvage_check.h"

namespace parley::sim {
namespace {

using client::ScanWants;

std::string rule_of(const std::optional<Violation>& violation) {
  return violation ? violation->rule : "ok";
}

client::RangePage page_of(const std::vector<Bytes>& keys, const Bytes& next = {}) {
  client::RangePage page{.count = keys.size(), .next = next, .level = "quorum"};
  for (const Bytes& key : keys) page.rows.push_back({key, {}});
  return page;
}

Instant second(int number) { return Instant(std::chrono::seconds(number)); }

// Calls take one second.
struct OneRow {
  explicit OneRow(RowModel::Terms terms = {}) : model(std::move(terms)) {}
  RowWrite& write(int at, std::optional<Bytes> value, const std::string& level = "quorum") {
    return model.add({std::move(value), level, second(at), Instant::max(), second(at + 1)});
  }
  RowWrite& write_unknown(int at, std::optional<Bytes> value) {
    RowWrite& unknown = write(at, std::move(value));
    unknown.given_up = std::exchange(unknown.acked, Instant::max());
    return unknown;
  }
  static RowRead read(int at, const std::string& level = "quorum") {
    return {level, second(at), second(at + 1), {1s}, true};
  }
  std::string shows(int at, const std::vector<Bytes>& shown,
                    const std::string& level = "quorum") const {
    std::vector<client::Value> values(shown.size());
    for (std::size_t i = 0; i < shown.size(); ++i) values[i].value = shown[i];
    return rule_of(model.judge(read(at, level), values, excuses));
  }
  RowModel model;
  Excuses excuses;
};

TEST_CASE("range pages: rows are in order, and within prefix, bounds, cursors and limit") {
  client::Range range{"a:", "a:2", "a:7", false, 2, {}, ScanWants::Keys};
  const auto verdict = [&](const std::vector<Bytes>& keys, const Bytes& next = {}) {
    return rule_of(judge_page(range, page_of(keys, next)));
  };
  CHECK(verdict({"a:2", "a:6"}, "a:6") == "ok");
  CHECK(verdict({"a:6", "a:2"}) == "order");
  CHECK(verdict({"a:2", "a:2"}) == "order");
  CHECK(verdict({"a:1"}) == "order");
  CHECK(verdict({"a:7"}) == "order");
  CHECK(verdict({"a:4"}, "a:3") == "order");
  CHECK(verdict({"a:2", "a:3", "a:4"}) == "order");
  range.after = "a:4";
  CHECK(verdict({"a:4"}) == "order");
  range.reverse = true;
  CHECK(verdict({"a:3", "a:2"}) == "ok");
  CHECK(verdict({"a:2", "a:3"}) == "order");
  CHECK(verdict({"a:5"}) == "order");
  range.from.clear();
  CHECK(verdict({"a"}) == "order");
  range.wants = ScanWants::Values;
  CHECK(verdict({"a:3"}) == "receipt");
}

TEST_CASE("range pages: each advances, ends or fails") {
  const bool is_reverse = GENERATE(false, true);
  const client::Range range{.prefix = "a:", .reverse = is_reverse, .after = "a:4"};
  CHECK(rule_of(judge_page(range, page_of({}))) == "ok");
  CHECK(rule_of(judge_page(range, page_of({}, "a:4"))) == "stalls");
  CHECK(rule_of(judge_page(range, page_of({}, "a:3"))) == (is_reverse ? "ok" : "stalls"));
  CHECK(rule_of(judge_page(range, page_of({}, "a:5"))) == (is_reverse ? "stalls" : "ok"));
}

TEST_CASE("range pages: ordinary keys are judged as gets and listings are") {
  Story story;
  Listings listings(story.history);
  const auto old = dot_of(1, 1), fresh = dot_of(2, 1);
  const WriteNumber write = story.put(fresh, vector_with({old}), {story.put(old)});
  auto page = page_of({"key"});
  page.rows[0].values = {{value_of(write, 8), to_text(fresh)}};
  page.rows[0].context = token_of(vector_with({old, fresh}));
  std::string expected;
  SECTION("the true row") {}
  SECTION("a page that ends before it") { page = page_of({}, "ke"); }
  SECTION("a page that ends with it, and lacks it") {
    page = page_of({}, "key");
    expected = "unlisted";
  }
  SECTION("a context that has seen less") {
    page.rows[0].context = token_of(vector_with({fresh}));
    expected = "backwards";
  }
  const std::size_t number = listings.begin({"k"}, {"quorum", "default", {}}, story.now);
  listings.end(number, {story.now, 2s}, page, story.now);
  CHECK(story.found() == expected);
}

TEST_CASE("row model: a read shows the puts that its level meets, until they expire") {
  OneRow row;
  RowWrite& put = row.write(1, "a");
  CHECK(row.shows(1, {}) == "ok");
  CHECK(row.shows(3, {"a"}) == "ok");
  CHECK(row.shows(3, {}) == "lost");
  CHECK(row.shows(3, {"a", "b"}) == "ghost");
  CHECK(row.shows(3, {}, "one") == "ok");
  put.level = "all";
  CHECK(row.shows(3, {}, "one") == "lost");
  put.expires = second(10);
  CHECK(row.shows(7, {}) == "lost");
  CHECK(row.shows(9, {}) == "ok");
  CHECK(row.shows(11, {"a"}) == "ok");
  CHECK(row.shows(12, {"a"}) == "expired");
  put.is_void = true;
  CHECK(row.shows(3, {"a"}) == "ghost");
}

TEST_CASE("row model: a late clock lets a value show for longer only below a majority") {
  OneRow row;
  row.write(1, "a").expires = second(10);
  const auto finds_it = [&](int at, const std::string& level) {
    RowRead read = OneRow::read(at, level);
    read.max_clock_lag = 100s;
    return rule_of(row.model.judge_presence(read, true, {}));
  };
  CHECK(finds_it(110, "one") == "ok");
  CHECK(finds_it(112, "one") == "expired");
  CHECK(finds_it(12, "quorum") == "expired");
}

TEST_CASE("row model: a range delete takes earlier rows, and leaves later writes") {
  OneRow row({.is_lww = GENERATE(false, true), .stamp_slack = 300ms});
  row.write(1, "a");
  row.write(3, std::nullopt);
  CHECK(row.shows(3, {"a"}) == "ok");
  CHECK(row.shows(5, {}) == "ok");
  CHECK(row.shows(5, {"a"}) == "resurrected");
  CHECK(rule_of(row.model.judge_presence(OneRow::read(5), true, {})) == "resurrected");
  row.write(7, "b");
  CHECK(row.shows(9, {"b"}) == "ok");
  CHECK(row.shows(9, {}) == "lost");
  CHECK(rule_of(row.model.judge_presence(OneRow::read(9), false, {})) == "lost");
}

TEST_CASE("row model: an unknown delete is a counted excuse for the puts after it") {
  OneRow row({.is_lww = GENERATE(false, true)});
  row.write(1, "a");
  RowWrite& deletion = row.write_unknown(3, std::nullopt);
  CHECK(row.shows(5, {}) == "ok");
  CHECK_FALSE(row.model.is_excused(OneRow::read(5)));
  row.write(7, "b");
  CHECK(row.shows(9, {"b"}) == "ok");
  CHECK(row.excuses.uses("unknown_delete") == 0);
  CHECK(row.shows(9, {}) == "ok");
  CHECK(row.excuses.uses("unknown_delete") == 1);
  CHECK(row.model.is_excused(OneRow::read(9)));

  RowCount count;
  count.add(row.model, OneRow::read(9), false);
  CHECK(rule_of(count.judge(1, row.excuses)) == "ok");
  CHECK(rule_of(count.judge(0, row.excuses)) == "ok");
  CHECK(row.excuses.uses("unknown_delete") == 2);

  deletion.is_void = true;
  CHECK(row.shows(9, {}) == "lost");
  CHECK_FALSE(row.model.is_excused(OneRow::read(9)));
}

TEST_CASE("row model: an unknown put hides others only if it shows or expires (last writer wins)") {
  OneRow row({.is_lww = true});
  RowWrite& unknown = row.write_unknown(1, "a");
  if (GENERATE(false, true)) row.write(3, std::nullopt);
  row.write(5, "b");
  row.write(7, "c");
  CHECK(row.shows(9, {"c"}) == "ok");
  CHECK(row.shows(9, {"a"}) == "ok");
  CHECK(row.shows(9, {"b"}) == "lost");
  CHECK(row.shows(9, {}) == "lost");
  unknown.expires = second(20);
  CHECK(row.shows(9, {}) == "lost");
  CHECK(row.excuses.uses("unknown_delete") == 0);
  CHECK(row.shows(30, {}) == "ok");
  CHECK(row.excuses.uses("unknown_delete") == 2);  // one for each put
}

TEST_CASE("row model: one of two overlapping puts shows until either expires (last writer wins)") {
  OneRow row({.is_lww = true, .stamp_slack = 300ms});
  row.write(1, "old");
  row.write(3, "a");
  row.write(3, "b").expires = second(20);
  CHECK(row.shows(9, {"a"}) == "ok");
  CHECK(row.shows(9, {"b"}) == "ok");
  CHECK(row.shows(9, {"old"}) == "lost");
  CHECK(row.shows(9, {}) == "lost");
  CHECK(row.shows(30, {}) == "ok");
  CHECK_FALSE(row.model.is_excused(OneRow::read(30)));
}

TEST_CASE("row model: clocks that are far off excuse only the rows of their period") {
  OneRow row;
  row.write(3, "a").expires = second(20);
  const auto finds = [&](int at, bool is_present) {
    RowRead read = OneRow::read(at);
    read.clocks.far_off = {Period::up_to(second(2)), {second(10), second(30)}};
    return rule_of(row.model.judge_presence(read, is_present, {}));
  };
  CHECK(finds(8, false) == "lost");
  CHECK(finds(9, false) == "ok");
  CHECK(finds(30, true) == "ok");
  CHECK(finds(31, true) == "expired");
}

TEST_CASE("row model: a put may lose only to a write just before it (last writer wins)") {
  const int begun = GENERATE(3, 4);
  OneRow row({.is_lww = true, .stamp_slack = 1s});
  row.write(1, "a");
  row.write(begun, "b");
  CHECK(row.shows(9, {"a"}) == (begun == 3 ? "ok" : "lost"));
}

TEST_CASE("row model: wrong clocks let a put lose only by as much as they were off") {
  const bool is_lww = GENERATE(false, true);
  const int begun = GENERATE(23, 24);
  OneRow row({.is_lww = is_lww, .stamp_slack = 1s});
  row.write(1, std::nullopt);
  row.write(begun, "a");
  RowRead read = OneRow::read(30);
  read.max_clock_error = 10s;
  CHECK(rule_of(row.model.judge(read, {}, {})) == (is_lww && begun == 23 ? "ok" : "lost"));
}

TEST_CASE("row model: a higher factor weakens only the puts that began before its end") {
  const int ended = GENERATE(2, 3);
  const auto since = [ended](Instant begun) {
    return Replicas{3, begun <= second(ended) ? 5U : 3U};
  };
  OneRow row({.replicas = {3, 5}, .replicas_since = since});
  row.write(3, "a").level = "2";
  CHECK(row.shows(9, {}) == (ended == 3 ? "ok" : "lost"));
}

TEST_CASE("row model: a loss excuses only the puts that began before it, and no expiry") {
  const int loss = GENERATE(2, 3);
  const Excuses excuses;
  OneRow row;
  RowRead read = OneRow::read(20);
  read.is_lost = [loss](Instant begun) { return begun <= second(loss); };
  const auto finds = [&](bool is_present) {
    return rule_of(row.model.judge_presence(read, is_present, excuses));
  };
  RowWrite& put = row.write(3, "a");
  CHECK(finds(false) == (loss == 3 ? "ok" : "lost"));
  row.write(5, std::nullopt);
  CHECK(finds(true) == (loss == 3 ? "ok" : "resurrected"));
  put.expires = second(10);
  CHECK(finds(true) == "expired");
  CHECK(excuses.uses("lost_key") == (loss == 3 ? 2 : 0));
}

TEST_CASE("row model: a lost owner lets a page at `one` miss only the writes that began before") {
  const int loss = GENERATE(2, 3);
  const bool is_delete = GENERATE(false, true);
  History history;
  history.lost("127.0.0.1", second(loss));
  OneRow row;
  row.write(is_delete ? 0 : 3, "a", "all");
  if (is_delete) row.write(3, std::nullopt, "all");
  RowRead read = OneRow::read(20, "one");
  read.excuse_for_miss = std::bind_front(&History::excuse_for_miss, &history, "key");
  const auto misses = [&] {
    return rule_of(row.model.judge_presence(read, is_delete, row.excuses));
  };
  const std::string broken = is_delete ? "resurrected" : "lost";
  CHECK(misses() == (loss == 3 ? "ok" : broken));
  CHECK(row.excuses.uses("lost_disk") == (loss == 3 ? 1 : 0));
  CHECK(row.model.is_excused(read) == (loss == 3 && !is_delete));
  read.level = "quorum";
  CHECK(misses() == broken);
}

TEST_CASE("row count: a loss widens the bounds only by the rows that it has struck") {
  const bool is_lost = GENERATE(false, true), is_on_old_disk = GENERATE(false, true);
  OneRow live, deleted, unwritten;
  live.write(1, "a");
  deleted.write(1, "a");
  deleted.write(3, std::nullopt);
  RowRead struck = OneRow::read(5);
  struck.is_lost = [is_lost](Instant) { return is_lost; };
  RowCount count;
  for (const OneRow* row : {&live, &deleted, &unwritten}) {
    count.add(row->model, OneRow::read(5), false);
    count.add(row->model, struck, is_on_old_disk);
  }
  CHECK(rule_of(count.judge(0, {})) == "unlisted");
  CHECK(rule_of(count.judge(1, {})) == (is_lost ? "ok" : "unlisted"));
  CHECK(rule_of(count.judge(2, {})) == "ok");
  CHECK(rule_of(count.judge(3, {})) == (is_lost || is_on_old_disk ? "ok" : "unlisted"));
  CHECK(rule_of(count.judge(4, {})) == "unlisted");
}

TEST_CASE("range deletes: a page keeps its limit, and advances") {
  const client::Range range{.prefix = "a:", .limit = 2, .after = "a:4"};
  client::RangeDeletion page;
  page.deleted = 2;
  CHECK(rule_of(judge_deletion(range, page)) == "ok");
  page.next = range.after;
  CHECK(rule_of(judge_deletion(range, page)) == "stalls");
  page.deleted = 3;
  CHECK(rule_of(judge_deletion(range, page)) == "order");
}

TEST_CASE("backup check: a restored row has the same values and expiry") {
  const client::Value kept{"a", "1"}, expiring{"a", "1", WallTime{50}};
  CHECK(rule_of(judge_restored("k", {kept}, {{"a", "2"}}, {}, false, {})) == "ok");
  CHECK(rule_of(judge_restored("k", {kept}, {}, {}, false, {})) == "restored");
  CHECK(rule_of(judge_restored("k", {}, {kept}, {}, false, {})) == "restored");
  CHECK(rule_of(judge_restored("k", {expiring}, {kept}, {}, false, {})) == "restored");
  CHECK(rule_of(judge_restored("k", {expiring}, {}, WallTime{60}, false, {})) == "ok");
  CHECK(rule_of(judge_restored("k", {expiring}, {}, WallTime{49}, false, {})) == "restored");
}

TEST_CASE("backup check: a refusal excuses a missing value, but no wrong one") {
  CHECK(rule_of(judge_restored("k", {{"a", "1"}}, {}, {}, true, {})) == "ok");
  CHECK(rule_of(judge_restored("k", {{"a", "1"}}, {{"b", "1"}}, {}, true, {})) == "restored");
}

TEST_CASE("salvage check: the sound records are the same afterwards") {
  using enum storage::Condition;
  const auto disk = [](storage::Condition condition, const Bytes& value) {
    DiskContents::Records records;
    records[{2, 7, "a:1"}] = {condition, value, 1};
    return records;
  };
  CHECK(rule_of(judge_salvage(disk(Sound, "x"), disk(Sound, "x"))) == "ok");
  CHECK(rule_of(judge_salvage(disk(Damaged, "x"), {})) == "ok");
  CHECK(rule_of(judge_salvage(disk(Sound, "x"), {})) == "salvage");
  CHECK(rule_of(judge_salvage(disk(Sound, "x"), disk(Damaged, "x"))) == "salvage");
  CHECK(rule_of(judge_salvage(disk(Sound, "x"), disk(Sound, "y"))) == "salvage");
  CHECK(rule_of(judge_salvage(disk(Missing, ""), disk(Sound, "x"))) == "salvage");
}

}  // namespace
}  // namespace parley::sim
