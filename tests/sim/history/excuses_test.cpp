// The register of excuses, and each excuse of History beside what lies just outside of it.
#include "tests/sim/history/excuses.h"

#include <filesystem>
#include <fstream>
#include <sstream>

#include "replication/version/retry_log.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/paths.h"
#include "tests/sim/history/story.h"
#include "tests/sim/run/judged_share.h"

namespace parley::sim {
namespace {

const auto kFirstDot = dot_of(1, 1), kSecondDot = dot_of(1, 2), kOtherDot = dot_of(2, 1);

std::string source_text(const std::filesystem::path& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

struct ExcuseStory : Story {
  ExcuseStory() { history.set_owners("key", three_owners()); }
  // A period that ends with the call that begins now, or just before it.
  History::CallTest period(bool has_call) const {
    return [until = has_call ? now : now - 1ms](const CallRoute& call) {
      return call.key == "key" && call.begun <= until;
    };
  }
  // Only the first owner has it.
  void weak_put(const std::string& level, const std::string& state = "durable") {
    const auto number = begin({}, {});
    auto reply = ok_write(kFirstDot, {});
    history.write(number).level = reply.level = level;
    history.write(number).memory = state == "memory";
    reply.required = 1;
    reply.replicas[0].state = state;
    reply.replicas[1].state = "pending";
    if (state == "hinted") reply.hint_holders = {reply.replicas[0].hint_holder = "127.0.0.4"};
    end(number, reply);
  }
  void store(WriteNumber write, const replication::Dot& dot, replication::Stamp stamp = 0) {
    replication::VersionSet set;
    set.write({}, {dot, false, history.write(write).op, "v", stamp});
    history.stamps.add("key", set.siblings().front(), true);
    history.note_attempts("127.0.0.1", set, now);
  }
  void give_up(WriteNumber write) {
    end(write, no_write(client::Outcome::Unknown, ErrorCode::Unknown), 1s);
  }
};

TEST_CASE("excuses: a grant holds for its name, its key and its period, and uses are counted") {
  Excuses excuses;
  const Instant from{10s}, until{20s};
  excuses.grant("old_copy", "key", Period::since(from));
  excuses.end("old_copy", "key", until);
  excuses.end("old_copy", "key", until + 1s);
  CHECK(excuses.covers("old_copy", "key", Period::at(from)));
  CHECK(excuses.use("old_copy", "key", Period::since(until)));
  CHECK_FALSE(excuses.use("old_copy", "key", Period::up_to(from - 1ms)));
  CHECK_FALSE(excuses.use("old_copy", "key", Period::since(until + 1ms)));
  CHECK_FALSE(excuses.use("old_copy", "other", Period::at(from)));
  CHECK_FALSE(excuses.use("lost_disk", "key", Period::at(from)));
  CHECK(excuses.uses("old_copy") == 1);
}

TEST_CASE("excuses: each kind of client has its own share (one is blind, one counts nothing)") {
  Excuses excuses;
  excuses.count("listed keys", true, 999);
  excuses.count("listed keys", false);
  excuses.count("sessions", false);
  excuses.expect("writes");
  TopicCounts run, set;
  excuses.add_to(run);
  std::stringstream pipe;
  run.write(pipe);
  set.add(pipe);
  CHECK(judged_shares(set) ==
        std::map<std::string, std::uint64_t>{{"listed keys", 99}, {"sessions", 0}, {"writes", 0}});
}

TEST_CASE("excuses: the manual has the rows of the register, and no others") {
  const std::string page = source_text(source_dir() + "/docs/develop/simulation-excuses.md");
  std::set<std::string> lines;
  std::istringstream in(page);
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("| `")) lines.insert(line);
  }
  for (const ExcuseRow& row : excuse_table()) {
    std::ostringstream line;
    line << "| `" << row.name << "` | " << row.reason << " | " << row.extent << " |";
    INFO(line.str());
    CHECK(lines.erase(line.str()) == 1);
  }
  CHECK(lines == std::set<std::string>());
}

TEST_CASE("excuses: each has one row, and a checker that names it") {
  std::string checkers;
  for (const auto& file :
       std::filesystem::recursive_directory_iterator(source_dir() + "/tests/sim")) {
    const std::string name = file.path().filename();
    if (file.is_regular_file() && !name.ends_with("_test.cpp") && name != "excuse_table.cpp")
      checkers += source_text(file.path());
  }
  for (const ExcuseRow& row : excuse_table()) {
    INFO(row.name);
    CHECK(std::ranges::count(excuse_table(), row.name, &ExcuseRow::name) == 1);
    CHECK(checkers.find('"' + std::string(row.name) + '"') != std::string::npos);
  }
}

TEST_CASE("excuses: a lost quorum takes along the earlier calls of its key") {
  const auto [key, after, is_excused] = GENERATE(table<std::string, Duration, bool>(
      {{"key", 0ms, true}, {"other", 0ms, false}, {"key", -1ms, false}}));
  ExcuseStory story;
  for (const auto& node : three_owners()) story.history.lost(node, story.now + after);
  story.history.lost_quorum(key, kAllScopes, "a centre", story.now + after);
  const auto read = story.begin_read();
  story.put(kFirstDot);
  story.end_read(read, {}, {});
  story.end_state({}, {});
  CHECK(story.verdict() == (is_excused ? "(lost_quorum)" : "lost"));
  for (const char* kind : {"reads", "writes"}) {
    CHECK(story.history.excuses.excused(kind) == (is_excused ? 1U : 0U));
    CHECK(story.history.excuses.judged(kind) == (is_excused ? 0U : 1U));
  }
}

TEST_CASE("excuses: a lost disk takes along the earlier writes that only it had") {
  const auto [node, is_later, verdict] =
      GENERATE(table<std::string, bool, std::string>({{"127.0.0.1", true, "(lost_disk)"},
                                                      {"127.0.0.4", true, "missed lost"},
                                                      {"127.0.0.1", false, "missed lost"}}));
  ExcuseStory story;
  if (!is_later) story.history.lost(node, story.now - 1ms);
  story.weak_put("one");
  if (is_later) story.history.lost(node, story.now - 1ms);
  story.read({}, {}, "all");
  story.end_state({}, {});
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: a weak write may be gone only for its own reason") {
  ExcuseStory story;
  std::string verdict;
  SECTION("a hint") {
    const bool is_later = GENERATE(false, true);
    const bool is_holder = GENERATE(false, true);
    story.history.lost(is_holder ? "127.0.0.4" : "127.0.0.5",
                       is_later ? story.now : story.now - 1ms);
    story.weak_put("any", "hinted");
    verdict = is_later && is_holder ? "(lost_disk)" : "lost";
  }
  SECTION("in memory, beside a durable one") {
    story.weak_put("one", "memory");
    story.put(kOtherDot);
    verdict = "lost(memory_write)";
  }
  story.end_state({}, {});
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: a removal lets reads miss only the earlier writes of its node's keys") {
  const auto [node, after, verdict] =
      GENERATE(table<std::string, Duration, std::string>({{"127.0.0.1", 0ms, "lost(lone_copy)"},
                                                          {"127.0.0.4", 0ms, "missed lost"},
                                                          {"127.0.0.1", -1ms, "missed lost"}}));
  ExcuseStory story;
  story.history.begin_removal(node);
  story.history.end_removals(story.now + after);
  story.weak_put("one");
  story.read({}, {}, "all");
  story.end_state({}, {});
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: the key of a removed only owner is judged again when the removal has ended") {
  ExcuseStory story;
  story.history.begin_removal("127.0.0.1");
  story.history.lost_quorum("key", kAllScopes, "127.0.0.1", Instant::max());
  const bool has_ended = GENERATE(false, true);
  story.history.end_removals(has_ended ? story.now - 1ms : story.now);
  story.put(kFirstDot);
  story.read({}, {});
  CHECK(story.found() == (has_ended ? "backwards unseen" : ""));
}

TEST_CASE("excuses: the loss of most disks spares a key that keeps its quorum") {
  ExcuseStory story;
  const bool is_spared = GENERATE(false, true);
  story.put(kFirstDot);
  story.history.lost_most(story.now - 1ms, {is_spared ? "key" : "other"});
  CHECK(story.history.is_void("key", story.begun) != is_spared);
  story.read({}, {});
  CHECK(story.found() == (is_spared ? "backwards unseen" : ""));
}

TEST_CASE("excuses: a receipt may fit another factor only until the change has ended") {
  ExcuseStory story;
  Spreads spreads;
  spreads.add({{3}});
  spreads.add({{5}});
  const bool has_centres = GENERATE(false, true);
  story.history.replicas[1] = {3, 5, has_centres ? &spreads : nullptr};
  Factors& factors = story.history.factors[1];
  factors.add({{3}});
  std::string verdict = "receipt receipt";
  SECTION("it has ended") {
    factors.settle({{5}}, story.now - 1ms);
    SECTION("another keyspace changes") { story.history.factors[2].add({{3}}); }
    SECTION("a change to a third factor begins") {
      factors.add({{4}});
      verdict += "(changed_factor)";
    }
    SECTION("an old disk returns") {
      story.history.lost("127.0.0.4", story.now);
      verdict = "(changed_factor)";
    }
  }
  SECTION("it ends during the call") {
    factors.settle({{5}}, story.now);
    verdict = "(changed_factor)";
  }
  auto reply = ok_write(kFirstDot, {});
  if (has_centres) reply.dc = "east";
  story.end(story.begin({}, {}), reply);
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: a read may miss a write only if the owners of its key have changed since") {
  const auto [after, moved, verdict] =
      GENERATE(table<Duration, std::string, std::string>({{-1ms, "other", "missed"},
                                                          {-1ms, "key", "(changed_factor)"},
                                                          {0ms, "other", "(changed_factor)"}}));
  ExcuseStory story;
  story.history.replicas[1] = {3, 5};
  story.history.factors[1].add({{5}});
  story.history.factors[1].settle({{3}}, story.now + after);
  story.history.has_moved = [one = moved](const std::string& key, Instant) { return key == one; };
  story.weak_put("one");
  story.now += 1ms;
  story.read({}, {}, "2");
  CHECK(story.found().empty());
  story.read({}, {}, "3");
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: an unmarked retry brings back only another version of its own write") {
  const auto [is_repeated, took, verdict] =
      GENERATE(table<bool, Duration, std::string>({{true, 5ms, "(repeated_call)"},
                                                   {false, 14ms, "resurrected"},
                                                   {false, 15ms, "resurrected"}}));
  ExcuseStory story;
  const auto put = story.begin({}, {});
  story.end(put, ok_write(kFirstDot, {}), took);
  const auto erase = story.put(kSecondDot, vector_with({kFirstDot}), {put}, true);
  story.again(is_repeated ? put : erase);
  const bool is_other = GENERATE(false, true);
  story.read({{put, is_other ? kOtherDot : kFirstDot}}, vector_with({kSecondDot, kOtherDot}));
  CHECK(story.verdict() == (is_other ? verdict : "resurrected"));
}

TEST_CASE("excuses: an attempt is forgotten only by a later restart of the node that had it") {
  const auto [node, after, verdict] =
      GENERATE(table<std::string, Duration, std::string>({{"127.0.0.1", 1ms, "(forgotten_attempt)"},
                                                          {"127.0.0.2", 1ms, "resurrected"},
                                                          {"127.0.0.1", -1ms, "resurrected"}}));
  ExcuseStory story;
  const auto put = story.begin({}, {});
  story.give_up(put);
  story.store(put, kFirstDot);
  story.history.process_ended(node, story.now + after);
  const auto by = story.put(kSecondDot, vector_with({kFirstDot}), {put});
  story.end_state({{put, kOtherDot}, {by, kSecondDot}}, vector_with({kSecondDot, kOtherDot}));
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: a late attempt wins only by its stamp, and not if it was acknowledged (lww)") {
  const auto [is_acked, stamp, verdict] = GENERATE(table<bool, replication::Stamp, std::string>(
      {{false, 9, "(later_stamp)"}, {false, 6, "latest(later_stamp)"}, {true, 9, "resurrected"}}));
  ExcuseStory story;
  story.history.last_writer_wins = true;
  const auto put = story.begin({}, {});
  is_acked ? story.end(put, ok_write(kFirstDot, {}), 1s) : story.give_up(put);
  story.store(put, kFirstDot, 5);
  story.store(story.put(kSecondDot, vector_with({kFirstDot}), {put}), kSecondDot, 7);
  story.store(put, kOtherDot, stamp);
  story.end_state({{put, kOtherDot}}, vector_with({kSecondDot, kOtherDot}));
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: a confirmed attempt gives way only to later writes of its key (lww)") {
  const auto [key, stamp, verdict] = GENERATE(
      table<std::string, replication::Stamp, std::string>({{"key", 6, "(confirmed_attempt)"},
                                                           {"other", 6, "latest latest"},
                                                           {"key", 4, "latest latest"}}));
  ExcuseStory story;
  story.history.last_writer_wins = true;
  const auto doubled = story.put(kFirstDot), other = story.put(kOtherDot);
  story.store(doubled, kSecondDot, 9);
  story.store(other, kOtherDot, stamp);
  const auto context = vector_with({kSecondDot, kOtherDot});
  auto logged = context;
  logged.set_retries({{{{story.history.write(doubled).op}, kFirstDot, 5, true, {1}}}});
  story.history.stamps.add_confirmed(key, logged);
  story.read({{other, kOtherDot}}, context);
  story.end_state({{other, kOtherDot}}, context);
  CHECK(story.verdict() == verdict);
}

TEST_CASE("excuses: attempts are misdated and stamps refused only where clocks are wrong") {
  ExcuseStory story;
  const bool are_wrong = GENERATE(false, true);
  story.history.last_writer_wins = true;
  story.history.may_refuse_stamp = story.period(are_wrong);
  story.history.may_be_dated = [are_wrong](const auto&, WallTime) { return are_wrong; };
  story.history.max_dating_error = 150ms;
  story.store(story.begin({}, {}), kFirstDot,
              replication::next_stamp(fake::wall_at(story.now + 151ms), 0));
  story.end(story.begin({}, {}), no_write(client::Outcome::NotWritten, ErrorCode::ClockSkew));
  CHECK(story.verdict() == (are_wrong ? "(misdated_attempt)(clock_refusal)" : "time receipt"));
}

TEST_CASE("excuses: a delete of unknown version is replaced only by writes that began later") {
  ExcuseStory story;
  const bool is_later = GENERATE(false, true);
  const auto put = story.put(kFirstDot);
  WriteNumber last = is_later ? 0 : story.put(kOtherDot);
  story.give_up(story.begin(vector_with({kFirstDot}), {put}, true));
  if (is_later) last = story.put(kOtherDot, vector_with({kSecondDot}));
  story.end_state({{last, kOtherDot}}, vector_with({kSecondDot, kOtherDot}));
  CHECK(story.verdict() == (is_later ? "(unseen_delete)" : "lost"));
}

TEST_CASE("history: an own dot explains the end of its own delete, and of no other") {
  const bool is_its_dot = GENERATE(false, true);
  ExcuseStory story;
  story.put(kFirstDot, {}, {}, true);
  const auto last = story.put(kOtherDot);
  story.history.write(last).own_dots = {is_its_dot ? kFirstDot : kSecondDot};
  story.end_state({{last, kOtherDot}}, vector_with({kSecondDot, kOtherDot}));
  CHECK(story.found() == (is_its_dot ? "" : "lost"));
}

TEST_CASE("excuses: a receipt is excused only by the circumstances of its own call") {
  ExcuseStory story;
  const bool applies = GENERATE(false, true);
  auto reply = ok_write(kFirstDot, {});
  Spreads spreads;
  std::string excuse;
  SECTION("it may have been sent twice") {
    reply.context = token_of(vector_with({kFirstDot, kOtherDot}));
    excuse = "(covered_attempt)";
  }
  SECTION("it may have been sent twice, and names the other dot by itself") {
    replication::CausalContext context;
    context.own_dots = {kFirstDot, kOtherDot};
    reply.context = Bytes(17, '-') + replication::encode_context(context);
    excuse = "(covered_attempt)";
  }
  SECTION("it meets a hand-over") {
    story.history.set_owners("key", {});
    reply.outcome = client::Outcome::Unknown;
    reply.error = Error{ErrorCode::Unknown, "", 0};
    if (applies) reply.replicas.push_back({"", "127.0.0.4", "pending", ""});
    excuse = "(split_acks)";
  }
  SECTION("its node has no centre") {
    spreads.add({{3, 0, 0}});
    story.history.replicas[1].spreads = &spreads;
    story.history.may_lack_dc = story.period(applies);
    excuse = "(no_centre)";
  }
  std::string level = "quorum";
  SECTION("its node hears of the centres during the call") {
    spreads.add({{3, 0, 0}});
    story.history.replicas[1].spreads = &spreads;
    story.history.may_lack_dc = story.period(applies);
    level = "local_quorum";
    reply.dc = kDcNames[0];
    excuse = "(no_centre)";
  }
  const WriteNumber write = story.begin({}, {});
  story.history.write(write).level = level;
  story.end(write, reply, applies ? 15ms : 14ms);
  CHECK(story.verdict() == (applies ? excuse : "receipt"));
}

TEST_CASE("excuses: a write that has its acks is unknown only where clocks are wrong") {
  ExcuseStory story;
  const bool are_wrong = GENERATE(false, true);
  story.history.last_writer_wins = true;
  story.history.may_refuse_stamp = story.period(are_wrong);
  client::WriteResult reply = ok_write(kFirstDot, {});
  reply.outcome = client::Outcome::Unknown;
  reply.error = Error{ErrorCode::Unknown, "the write may have got a wrong time"};
  story.end(story.begin({}, {}), reply);
  CHECK(story.verdict() == (are_wrong ? "(clock_refusal)" : "receipt"));
}

TEST_CASE("excuses: a pause extends a call only until its client goes on") {
  ExcuseStory story;
  const Call call{story.now, 2s, story.now + 5s};
  story.history.check_deadline("key", "a read", call, story.now + 5s);
  CHECK(story.verdict() == "(paused_client)");
  story.history.check_deadline("key", "a read", call, story.now + 5006ms);
  CHECK(story.found() == "deadline");
}

}  // namespace
}  // namespace parley::sim
