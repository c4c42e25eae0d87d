// False histories of a session, and each excuse beside what lies just outside of it.
#include "tests/sim/history/session_model.h"

#include "replication/version/expiry.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/history/story.h"

namespace parley::sim {
namespace {

// Calls take 10 ms, and clocks differ by up to 500 ms.
struct SessionStory : Story {
  using Kind = SessionModel::Kind;
  using Outcome = client::Outcome;
  using Version = replication::Sibling;

  explicit SessionStory(bool is_lww = false) {
    history.last_writer_wins = is_lww;
    history.set_owners("key", three_owners());
    model.set_clocks(500, false);
  }
  replication::Stamp stamp() const { return replication::next_stamp(fake::wall_at(now), 0); }
  Version dated(Version version, Expiry expiry, bool is_touch = false) const {
    set_expiry_item(version, {stamp() + (is_touch ? 1U : 0U),
                              replication::expiry_time(expiry, fake::wall_at(now))});
    if (history.last_writer_wins && !is_touch) version.stamp = stamp();
    return version;
  }
  Version store(const Version& version) {
    replication::VersionSet set;
    set.write({}, version);
    model.stored(set, now);
    return version;
  }
  // A node stores it only if it is acknowledged.
  Version call(Kind kind, Expiry expiry, Outcome outcome, const Version* touched = nullptr) {
    Version version{
        dot_of(1, ++calls), kind != Kind::Put, {}, kind == Kind::Put ? model.next_value() : ""};
    version.op.octets[0] = calls;
    model.begin(kind, version.op, context, expiry, now);
    version = touched != nullptr ? dated(*touched, expiry, true) : dated(version, expiry);
    if (outcome == Outcome::Ok) store(version);
    model.end(outcome, now += 10ms);
    return version;
  }
  Version write(Expiry expiry = {}, Outcome outcome = Outcome::Ok) {
    return call(Kind::Put, expiry, outcome);
  }
  Version touch(const Version& value, Expiry expiry, Outcome outcome = Outcome::Ok) {
    return call(Kind::Touch, expiry, outcome, &value);
  }
  // `yields`: the node keeps the stamp of `value`.
  Version touch_at_one(Version value, Expiry expiry, bool yields, bool is_cut_off = false) {
    model.begin(Kind::Touch, {{++calls}}, context, expiry, now += 1ms);
    model.set_at_one();
    set_expiry_item(value, {(yields ? expiry_item(value).touched : stamp()) | 1U,
                            replication::expiry_time(expiry, fake::wall_at(now))});
    store(value);
    if (is_cut_off) model.set_cut_off();
    model.end(Outcome::Ok, now += 10ms);
    return value;
  }
  void erase() { call(Kind::Delete, {}, Outcome::Ok); }
  // Returns the verdict so far.
  std::string get(const std::vector<Version>& shown, Duration after = 1ms) {
    client::ReadResult result;
    for (const Version& one : shown)
      result.values.push_back({one.value, to_text(one.dot), expiry_item(one).expires});
    model.judge(result, Period::at(now += after), is_kept);
    context = model.context_of(result);
    return verdict();
  }

  SessionModel model{history, "key", kQuorumScope};
  SessionModel::Context context;
  std::uint8_t calls = 0;
  bool is_kept = false;
};

TEST_CASE("session model: a value shows until its time, and no longer") {
  SessionStory story(GENERATE(false, true));
  const auto value = story.write(GENERATE(false, true) ? Expiry::after(5s)
                                                       : Expiry::at(fake::wall_at(story.now + 5s)));
  SECTION("a true history") {
    story.get({value}, 4900ms);
    CHECK(story.get({}, 100ms).empty());
    CHECK(story.history.excuses.judged("sessions") == 2);
  }
  SECTION("a clock is a little fast") { CHECK(story.get({}, 4600ms) == "(clock_slack)"); }
  SECTION("it ends early") { CHECK(story.get({}, 4400ms) == "lost"); }
  SECTION("it ends late") { CHECK(story.get({value}, 6100ms) == "expired"); }
  SECTION("it is given a day") {
    CHECK(story.get({story.dated(value, Expiry::after(24h))}) == "expired");
  }
  SECTION("it has lost its expiry") { CHECK(story.get({story.dated(value, {})}) == "expired"); }
  SECTION("a touch revives it") {
    story.now += 7s;
    CHECK(story.get({story.touch(value, {})}) == "expired");
  }
}

TEST_CASE("session model: an acknowledged touch takes effect, and a refused one does not") {
  SessionStory story(GENERATE(false, true));
  const auto value = story.write(Expiry::after(10s));
  SECTION("shorter") {
    CHECK(story.get({story.touch(value, Expiry::after(1s))}).empty());
    CHECK(story.get({value}, 3s) == "expired");
  }
  SECTION("longer") {
    CHECK(story.get({story.touch(value, {})}, 20s).empty());
    CHECK(story.get({}) == "lost");
  }
  SECTION("longer, and the old time shows") {
    story.touch(value, {});
    CHECK(story.get({value}) == "lost");
  }
  SECTION("refused") {
    CHECK(story.get({story.store(story.touch(value, {}, client::Outcome::NotWritten))}) ==
          "expired");
  }
}

TEST_CASE("session model: refused and replaced values do not show") {
  SessionStory story;
  auto value = story.write();
  story.get({value});
  story.erase();
  SECTION("refused") {
    CHECK(story.get({story.write({}, client::Outcome::NotWritten)}) == "ghost");
  }
  SECTION("replaced") { CHECK(story.get({value}) == "resurrected"); }
  SECTION("another attempt") {
    value.dot = dot_of(2, 1);
    CHECK(story.get({value}) == "resurrected");
  }
}

TEST_CASE("session model: an unknown write replaces nothing until a node has it") {
  SessionStory story(GENERATE(false, true));
  story.get({story.write()});
  const auto unknown = story.call(SessionModel::Kind::Delete, {}, client::Outcome::Unknown);
  const bool is_stored = GENERATE(false, true);
  if (is_stored) story.store(unknown);
  CHECK(story.get({}) == (is_stored ? "" : "lost"));
}

TEST_CASE("session model: an unknown write displaces only the puts below its stamp (lww)") {
  SessionStory story(true);
  const auto unknown = story.call(SessionModel::Kind::Delete, {}, client::Outcome::Unknown);
  story.get({});
  story.write();
  SECTION("no node has it") { CHECK(story.get({}) == "lost"); }
  SECTION("it has a lower stamp") {
    story.store(unknown);
    CHECK(story.get({}) == "lost");
  }
  SECTION("it has a higher stamp") {
    story.store(story.dated(unknown, {}));
    CHECK(story.get({}) == "(later_stamp)");
    CHECK(story.history.excuses.excused("sessions") == 1);
    story.write();
    CHECK(story.get({}) == "lost(later_stamp)");
  }
}

TEST_CASE("session model: a put outranks the acknowledged writes that it has seen (lww)") {
  SessionStory story(true);
  auto first = story.write();
  const bool has_seen = GENERATE(false, true);
  if (has_seen) story.get({first});
  story.write();
  first.dot = dot_of(2, 1);
  story.store(story.dated(first, {}));
  CHECK(story.get({}) == (has_seen ? "lost" : "(later_stamp)"));
}

TEST_CASE("session model: an unknown touch excuses the values that it has met, until the next") {
  SessionStory story;
  const auto value = story.write(), other = story.write();
  const auto touched = story.touch(value, Expiry::after(5s), client::Outcome::Unknown);
  SECTION("no node has it") { CHECK(story.get({other}, 6s) == "lost"); }
  SECTION("a node has it") {
    story.store(touched);
    SECTION("its value") { CHECK(story.get({other}, 6s) == "(unknown_touch)"); }
    SECTION("before its time") { CHECK(story.get({other}, 4s) == "lost"); }
    SECTION("another value") { CHECK(story.get({value}, 6s) == "lost"); }
    SECTION("after the next touch") {
      story.touch(value, {});
      CHECK(story.get({other}, 6s) == "lost");
    }
  }
}

TEST_CASE("session model: a touch at one may show, unless a delete or a majority outranks it") {
  SessionStory story(GENERATE(false, true));
  const auto value = story.write(Expiry::after(10s));
  story.get({value});
  const auto lengthen = [&] { return story.touch_at_one(value, Expiry::after(60s), true); };
  SECTION("it has not arrived") {
    lengthen();
    CHECK(story.get({}, 20s).empty());
  }
  SECTION("it has arrived") { CHECK(story.get({lengthen()}, 20s) == "(touch_at_one)"); }
  SECTION("after its time") { CHECK(story.get({lengthen()}, 62s) == "expired"); }
  SECTION("it ends the value early") {
    lengthen();
    CHECK(story.get({}, 5s) == "lost");
  }
  SECTION("it shortens the life although it yields") {
    story.touch_at_one(value, Expiry::after(1s), true);
    CHECK(story.get({}, 5s) == "lost");
  }
  SECTION("after a delete") {
    story.erase();
    CHECK(story.get({lengthen()}).starts_with("resurrected"));
  }
  SECTION("after a shortening") {
    story.touch(value, Expiry::after(1s));
    CHECK(story.get({lengthen()}, 3s) == "expired");
  }
  SECTION("before a shortening") {
    const auto lengthened = lengthen();
    story.touch(value, Expiry::after(1s));
    CHECK(story.get({lengthened}, 3s) == "expired");
  }
}

TEST_CASE("session model: a cut-off node takes no new stamp") {
  SessionStory story(GENERATE(false, true));
  const bool yields = GENERATE(false, true), is_cut_off = GENERATE(false, true);
  const auto ttl = GENERATE(5s, 60s);
  story.touch_at_one(story.write(Expiry::after(10s)), Expiry::after(ttl), yields, is_cut_off);
  CHECK(story.verdict() == (!yields && is_cut_off ? "expired" : ""));
}

TEST_CASE("session model: a late touch deletes only if it names a time, and no later value") {
  SessionStory story;
  const bool is_ttl = GENERATE(false, true);
  const Expiry expiry = is_ttl ? Expiry::after(1s) : Expiry::at(fake::wall_at(story.now + 1s));
  story.touch(story.write(), expiry, client::Outcome::Unknown);
  story.now += 3s;
  const auto tombstone = story.store({dot_of(2, 1), true, {}, ""});
  CHECK(story.get({}) == (is_ttl ? "lost" : "(unknown_touch)"));
  story.write();
  story.store(tombstone);
  CHECK(story.get({}) == (is_ttl ? "lost lost" : "lost(unknown_touch)"));
}

TEST_CASE("session model: the TTL of a late attempt counts from when a node stores it") {
  SessionStory story;
  const auto other = story.write(Expiry::after(5s));
  const auto sent = story.write(Expiry::after(5s), client::Outcome::Unknown);
  story.now += 20s;
  const auto late = story.store(story.dated(sent, Expiry::after(5s)));
  SECTION("within it") { CHECK(story.get({late}, 5s) == "(late_attempt)"); }
  SECTION("after it") { CHECK(story.get({late}, 6100ms) == "expired"); }
  SECTION("another value") { CHECK(story.get({other}) == "expired"); }
}

TEST_CASE("session model: a loss excuses only earlier writes of the keys that it strikes") {
  SessionStory story;
  story.write();
  std::string excuse;
  const bool is_struck = GENERATE(false, true);
  const std::string node = is_struck ? "127.0.0.1" : "127.0.0.4";
  story.history.lost(node, story.now);
  SECTION("one disk of three") {}
  SECTION("a quorum") {
    story.history.lost_quorum(is_struck ? "key" : "other", kAllScopes, node, story.now);
    if (is_struck) excuse = "(lost_quorum)";
  }
  SECTION("an old copy") {
    story.history.went_back(node, story.now);
    if (is_struck) excuse = "(old_copy)";
  }
  CHECK(story.get({}) == (excuse.empty() ? "lost" : excuse));
  story.write();
  CHECK(story.get({}) == (excuse.empty() ? "lost lost" : "lost" + excuse));
}

TEST_CASE("session model: a kept disk brings back only values that it can have") {
  SessionStory story;
  story.is_kept = GENERATE(false, true);
  const bool is_older = GENERATE(false, true);
  const auto value = story.write();
  story.get({value});
  story.erase();
  const bool is_owner = GENERATE(false, true);
  story.history.may_own = [is_owner](const auto&, const auto&) { return is_owner; };
  story.history.lost("127.0.0.1", is_older ? story.now : story.now - 1s);
  CHECK(story.get({value}) ==
        (story.is_kept && is_older && is_owner ? "(kept_old_disk)" : "resurrected"));
}

TEST_CASE("session model: clocks that are far off excuse the expiring values of their time") {
  SessionStory story;
  const auto lasting = story.write();
  const auto doubted = story.write(Expiry::after(5s));
  story.model.set_clocks(500, true);
  story.model.set_clocks(500, false);
  const auto later = story.write(Expiry::after(5s));
  SECTION("such a value") { CHECK(story.get({lasting, later}) == "(far_off_clocks)"); }
  SECTION("one without an expiry") { CHECK(story.get({later}) == "lost(far_off_clocks)"); }
  SECTION("one that is touched afterwards") {
    story.touch(doubted, {});
    CHECK(story.get({lasting, story.dated(later, {})}, 9s) == "lost");
  }
  SECTION("a later one") { CHECK(story.get({lasting}) == "lost(far_off_clocks)"); }
}

}  // namespace
}  // namespace parley::sim
