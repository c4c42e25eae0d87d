// Histories of sessions that the checker has to reject, each beside the nearest one that is right.
#include "tests/sim/own_writes/session_history.h"

#include "tests/catch.h"

namespace parley::sim {
namespace {

// One key with two sessions, `ann` and `bob`. Each answer is the broken rule and its excuse.
struct SessionStory {
  using Kind = SessionHistory::Kind;
  using Known = SessionHistory::Known;
  explicit SessionStory(bool is_lww = false) : history(is_lww) {
    facts.call = Period::at(Instant{} + 10s);
    answer.level = "one";
    receipt.outcome = client::Outcome::Ok;
    receipt.replicas = {{"A", "", "durable", ""}};
  }

  static std::string text(const std::optional<Finding>& finding) {
    if (!finding) return "";
    return finding->rule + (finding->excuse != nullptr ? std::string("/") + finding->excuse : "");
  }
  // The writes have the numbers 0, 1 and so on.
  std::string write(Known& session, const SessionHistory::Write& write, std::uint64_t stamp = 0) {
    const std::size_t number = history.begin(write);
    if (stamp != 0) history.stored(number, {stamp, {}});
    history.end(number, receipt);
    if (receipt.outcome != client::Outcome::Ok || write.kind == Kind::Touch) return "";
    return text(history.wrote(session, number, receipt, facts));
  }
  std::string read(Known& session, const std::vector<std::size_t>& numbers,
                   const std::string& version = "first") {
    std::vector<SessionHistory::Shown> shown;
    shown.reserve(numbers.size());
    for (const std::size_t number : numbers) shown.push_back({number, version});
    const auto verdict = history.read(session, shown, answer, facts);
    seen = verdict.basis;
    return text(verdict.finding);
  }
  std::string service() const { return text(history.judge_service(ann, answer, facts)); }

  SessionHistory history;
  Known ann, bob;
  SessionHistory::Basis seen;  // by the last read
  SessionHistory::Facts facts;
  client::ReadResult answer;
  client::WriteResult receipt;
};

}  // namespace

TEST_CASE("session history: a read shows every write of its session", "[own-writes]") {
  SessionStory story;
  story.write(story.ann, {});
  story.write(story.ann, {});
  CHECK(story.read(story.bob, {}).empty());
  SECTION("both") { CHECK(story.read(story.ann, {0, 1}).empty()); }
  SECTION("only the last") { CHECK(story.read(story.ann, {1}) == "behind"); }
  SECTION("none") { CHECK(story.read(story.ann, {}) == "behind"); }
  SECTION("after a fallback") {
    story.answer.is_degraded = story.answer.is_partial = true;
    CHECK(story.read(story.ann, {0}).empty());
    story.answer.is_degraded = story.answer.is_partial = false;
    CHECK(story.read(story.ann, {0}) == "behind");
  }
  SECTION("after a loss") {
    story.answer.is_degraded = story.facts.is_lost = true;
    CHECK(story.read(story.ann, {0}).empty());
    story.answer.is_degraded = false;
    CHECK(story.read(story.ann, {0}).empty());
    CHECK(story.read(story.ann, {1}) == "behind");
  }
  SECTION("of a serial key") {
    story.history.make_serial();
    CHECK(story.read(story.ann, {}) == "behind/serial_in_session");
    CHECK(story.read(story.ann, {7}) == "phantom");
  }
}

TEST_CASE("session history: only a write that has seen a value explains its absence",
          "[own-writes]") {
  using Kind = SessionStory::Kind;
  const bool has_seen = GENERATE(false, true), is_delete = GENERATE(false, true);
  SessionStory story;
  story.write(story.ann, {});
  has_seen ? story.read(story.bob, {0}) : story.read(story.bob, {});
  story.write(story.bob, {is_delete ? Kind::Delete : Kind::Put, story.seen});
  const auto shown = is_delete ? std::vector<std::size_t>{} : std::vector<std::size_t>{1};
  CHECK(story.read(story.ann, shown) == (has_seen ? "" : "behind"));
}

TEST_CASE("session history: a refused write explains nothing, and never shows", "[own-writes]") {
  SessionStory story;
  story.write(story.ann, {});
  story.read(story.bob, {0});
  story.receipt.outcome = client::Outcome::NotWritten;
  story.write(story.bob, {SessionStory::Kind::Delete, story.seen});
  story.write(story.bob, {});
  CHECK(story.read(story.bob, {2}) == "ghost");
  CHECK(story.read(story.ann, {}) == "behind");
}

TEST_CASE("session history: what a session knows to be replaced stays away", "[own-writes]") {
  SessionStory story;
  story.write(story.bob, {});
  story.read(story.bob, {0});
  SECTION("by a value that it has read") {
    story.write(story.bob, {SessionStory::Kind::Put, story.seen});
    CHECK(story.read(story.ann, {1}).empty());
    CHECK(story.read(story.ann, {0, 1}) == "behind");
  }
  SECTION("by its own delete") {
    story.write(story.bob, {SessionStory::Kind::Delete, story.seen});
    CHECK(story.read(story.ann, {0}).empty());
    SECTION("the same version") { CHECK(story.read(story.bob, {0}) == "behind"); }
    SECTION("another") { CHECK(story.read(story.bob, {0}, "second") == "behind/second_version"); }
  }
  SECTION("by a delete whose effect it has read") {
    story.write(story.ann, {SessionStory::Kind::Delete, story.seen});
    CHECK(story.read(story.bob, {}).empty());
    CHECK(story.read(story.bob, {0}) == "behind");
  }
}

TEST_CASE("session history: a plain write replaces the earlier ones of its session",
          "[own-writes]") {
  SessionStory story;
  story.write(story.ann, {});
  const bool is_marked = GENERATE(false, true);
  story.receipt.is_degraded = story.receipt.is_partial = story.facts.allows_mark = is_marked;
  story.write(story.ann, {.reads = SessionHistory::Reads::All});
  CHECK(story.read(story.ann, {0, 1}) == (is_marked ? "" : "behind"));
}

TEST_CASE("session history: a value may be missing once its time may have come", "[own-writes]") {
  using Kind = SessionStory::Kind;
  const bool is_touched = GENERATE(false, true);
  SessionStory story;
  const Instant expires = story.facts.call.until + 2s;
  story.write(story.ann, {Kind::Put, {}, is_touched ? Instant::max() : expires});
  if (is_touched) story.write(story.bob, {Kind::Touch, {}, expires});
  story.facts.clock_error = 1s;
  SECTION("too early") { CHECK(story.read(story.ann, {}) == "behind"); }
  story.facts.clock_error = 2s;
  SECTION("in time") { CHECK(story.read(story.ann, {}).empty()); }
  SECTION("but not a later one") {
    story.write(story.ann, {});
    CHECK(story.read(story.ann, {}) == "behind");
  }
}

TEST_CASE("session history: a batch may replace what was written until it ended", "[own-writes]") {
  const bool has_ended = GENERATE(false, true);
  SessionStory story;
  story.write(story.ann, {});
  story.receipt.outcome = has_ended ? client::Outcome::Ok : client::Outcome::Unknown;
  story.write(story.bob, {.reads = SessionHistory::Reads::All});
  story.receipt.outcome = client::Outcome::Ok;
  story.write(story.ann, {});
  CHECK(story.read(story.ann, {1}) == (has_ended ? "behind" : ""));
}

TEST_CASE("session history: neither reads nor writes go back (last writer wins)", "[own-writes]") {
  using Kind = SessionStory::Kind;
  SessionStory story(true);
  story.write(story.bob, {Kind::Delete}, 10);
  story.write(story.bob, {}, 20);
  story.write(story.ann, {}, 30);
  SECTION("an earlier value") { CHECK(story.read(story.ann, {1}) == "behind"); }
  SECTION("an earlier delete") { CHECK(story.read(story.ann, {}) == "behind"); }
  SECTION("a later delete") {
    story.write(story.bob, {Kind::Delete}, 40);
    CHECK(story.read(story.ann, {}).empty());
    CHECK(story.read(story.ann, {2}) == "behind");
  }
  SECTION("an equal stamp with a lower dot") {
    story.history.stored(story.history.begin({}), {30, {{}, 1}});
    CHECK(story.read(story.ann, {3}).empty());
    CHECK(story.read(story.ann, {2}) == "behind");
  }
  SECTION("a write with a slow clock") {
    CHECK(story.write(story.bob, {}, 25).empty());
    CHECK(story.write(story.ann, {}, 26) == "outranked");
  }
}

TEST_CASE("session history: a read is refused only while an owner is out of reach",
          "[own-writes]") {
  SessionStory story;
  story.answer.error = Error{ErrorCode::Unavailable, "no replica is fresh enough"};
  story.answer.answered = 2;
  CHECK(story.service().empty());
  SECTION("all have answered") { story.answer.answered = 3; }
  SECTION("nothing is broken") { story.facts.is_calm = true; }
  CHECK(story.service() == "blocked");
}

TEST_CASE("session history: a mark needs a cause", "[own-writes]") {
  SessionStory story;
  story.write(story.ann, {});
  story.answer.is_degraded = true;
  CHECK(story.service() == "marked");
  story.receipt.is_degraded = true;
  CHECK(story.write(story.ann, {}) == "marked");
  story.receipt.is_degraded = false;
  SECTION("a purge") { story.facts.is_purged = true; }
  SECTION("a lost disk") { story.facts.is_lost = true; }
  SECTION("a move") { story.facts.has_moved = true; }
  SECTION("a hint") {
    story.receipt.replicas = {{"A", "", "hinted", "B"}};
    story.write(story.ann, {});
  }
  SECTION("a fallback, unless all owners are in reach") {
    story.facts.allows_mark = story.facts.is_calm = true;
    CHECK(story.service() == "marked");
    story.facts.is_calm = false;
  }
  CHECK(story.service().empty());
}

TEST_CASE("session history: a replica that has all of a session is enough", "[own-writes]") {
  SessionStory story;
  story.write(story.ann, {});
  story.answer.trace = {{"A", "", "read", 0, 50, "ok"}, {"B", "", "read", 50, 900, "ok"}};
  CHECK(story.service() == "needless");
  SECTION("a hedge") { story.answer.trace[1].sent_us = 40; }
  SECTION("a second hedge") {
    story.answer.trace.insert(story.answer.trace.begin() + 1, {"C", "", "read", 25, -1, ""});
    story.answer.trace[2].sent_us = 51;
    CHECK(story.service() == "needless");
    story.answer.trace[2].sent_us = 50;
  }
  SECTION("it has failed") { story.answer.trace[0].outcome = "storage"; }
  SECTION("the session has strayed") {
    story.receipt.replicas = {{"B", "", "durable", ""}};
    story.write(story.ann, {});
  }
  CHECK(story.service().empty());
}

}  // namespace parley::sim
