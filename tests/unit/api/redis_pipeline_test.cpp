// When the commands of a Redis connection begin, and when its replies and messages leave.
#include "api/redis/redis_pipeline.h"

#include <iterator>
#include <map>
#include <sstream>

#include "api/redis/redis_commands.h"
#include "base/random.h"
#include "tests/catch.h"

namespace parley::api {
namespace {

// A connection without I/O. After each event it does all that the pipeline allows, and returns that
// as text: "begin 1 reply 1 message". Commands are numbered from 1 in the order of their arrival.
class Script {
 public:
  struct InFlight {
    RedisPipeline::SlotPtr slot;
    std::vector<Bytes> words;
  };

  // Semicolons separate the commands.
  std::string send(const std::string& commands) {
    std::istringstream all(commands);
    for (std::string line; std::getline(all, line, ';');) {
      std::istringstream words(line);
      unread_.push_back({{std::istream_iterator<Bytes>(words), {}}});
    }
    return advance();
  }
  // Each "#" in the command stands for a number that differs between the copies.
  std::string send_copies(std::size_t count, const std::string& command) {
    std::string commands;
    for (std::size_t i = 0; i < count; ++i) {
      for (const char c : command) commands += c == '#' ? std::to_string(i) : std::string(1, c);
      commands += ';';
    }
    return send(commands);
  }
  std::string finish(std::size_t number, std::size_t value_bytes = 0) {
    pipeline.on_reply(*in_flight.at(number).slot, std::to_string(number), value_bytes);
    in_flight.erase(number);
    return advance();
  }
  std::string notice(const std::string& text) {
    pipeline.push(text);
    return advance();
  }
  std::string message() {
    ++messages_;
    return advance();
  }
  std::string let_messages_leave(bool may) {
    may_send_messages_ = may;
    return advance();
  }
  std::string close() {
    pipeline.close();
    return advance();
  }

  RedisPipeline::Transaction transaction;
  std::vector<ByteView> queued_keys;
  bool is_subscriber = false;
  RedisPipeline pipeline{[this] { return queued_keys; }};
  std::map<std::size_t, InFlight> in_flight;
  std::size_t begun = 0;

 private:
  std::string advance() {
    std::string text;
    while (pipeline.has_reply()) text += " reply " + *pipeline.take_reply(messages_)->reply;
    for (; may_send_messages_ && pipeline.sendable_messages(messages_) > 0; --messages_) {
      pipeline.on_messages_sent(1);
      text += " message";
    }
    while (!pipeline.is_closing() && read_next() &&
           pipeline.may_begin(transaction, is_subscriber)) {
      auto [command, slot] = pipeline.begin(transaction, is_subscriber);
      in_flight[++begun] = {slot, command.words};
      text += " begin " + std::to_string(begun);
    }
    return text.erase(0, 1);
  }
  bool read_next() {
    if (pipeline.next || unread_.empty()) return pipeline.next.has_value();
    const RedisWord* word = word_of(unread_.front().words.front());
    REQUIRE(word != nullptr);
    pipeline.on_command(std::move(unread_.front()), *word, messages_);
    unread_.pop_front();
    return true;
  }

  std::deque<RedisCommand> unread_;
  std::size_t messages_ = 0;
  bool may_send_messages_ = true;
};

// Each row is an event and its effects.
void expect(std::initializer_list<std::pair<std::string, std::string>> rows) {
  int number = 0;
  for (const auto& row : rows) {
    INFO("row " << ++number);
    REQUIRE(row.first == row.second);
  }
}

TEST_CASE("redis pipeline: different keys run side by side, and replies keep their order") {
  Script c;
  expect({{c.send("SET a 1; GET b; PING"), "begin 1 begin 2 begin 3"},
          {c.finish(3), ""},
          {c.finish(1), "reply 1"},
          {c.finish(2), "reply 2 reply 3"}});
}

TEST_CASE("redis pipeline: commands that share a key follow each other, and none overtakes") {
  Script c;
  expect({{c.send("GET x; MSET a 1 b 2 a 3; GET b; GET c"), "begin 1 begin 2"},
          {c.finish(2), "begin 3 begin 4"},
          {c.send("DEL d c"), ""},
          {c.finish(3), ""},
          {c.finish(4), "begin 5"}});
}

TEST_CASE("redis pipeline: WAIT follows all earlier commands, and later ones run beside it") {
  Script c;
  expect({{c.send("SET a 1; SET b 2; WAIT 2 0; GET c"), "begin 1 begin 2"},
          {c.finish(1), "reply 1"},
          {c.finish(2), "reply 2 begin 3 begin 4"}});
}

TEST_CASE("redis pipeline: a command runs alone (it uses keys that it does not name, or watches)") {
  Script c;
  const std::string alone = GENERATE("SCAN 0", "KEYS *", "FLUSHDB", "WATCH w");
  expect({{c.send("SET a 1;" + alone + "; GET b; GET c"), "begin 1"},
          {c.finish(1), "reply 1 begin 2"},
          {c.finish(2), "reply 2 begin 3 begin 4"}});
}

TEST_CASE("redis pipeline: PUBLISH follows earlier writes, but not an earlier PUBLISH") {
  Script c;
  expect({{c.send("SET a 1; PUBLISH n x; PUBLISH n y; SET b 2; PUBLISH n z"), "begin 1"},
          {c.finish(1), "reply 1 begin 2 begin 3 begin 4"},
          {c.finish(2), "reply 2"},
          {c.finish(4), "begin 5"}});
}

TEST_CASE("redis pipeline: EXEC waits for the keys of its transaction, and then holds them") {
  Script c;
  expect({{c.send("SET a 1; SET other 2"), "begin 1 begin 2"}});
  c.transaction.emplace();
  c.queued_keys = {"a", "b"};
  expect({{c.send("EXEC"), ""}, {c.finish(1), "reply 1 begin 3"}});
  c.transaction.reset();
  expect({{c.send("GET b"), ""}, {c.finish(3), "begin 4"}});
}

TEST_CASE("redis pipeline: in a transaction EXEC waits for earlier writes, and PUBLISH does not") {
  Script c;
  expect({{c.send("SET a 1"), "begin 1"}});
  c.transaction = RedisTransaction{.publishes = true};
  expect({{c.send("PUBLISH n x; EXEC"), "begin 2"},
          {c.finish(2), ""},
          {c.finish(1), "reply 1 reply 2 begin 3"}});
}

TEST_CASE("redis pipeline: a large EXEC runs alone") {
  Script c;
  expect({{c.send("SET a 1"), "begin 1"}});
  c.transaction = RedisTransaction{.commands = RedisTransaction::kMaxCommands + 1};
  expect({{c.send("EXEC; PING"), ""},
          {c.finish(1), "reply 1 begin 2"},
          {c.finish(2), "reply 2 begin 3"}});
}

TEST_CASE("redis pipeline: only an EXEC on several keys waits while many keys are in flight") {
  Script c;
  c.send_copies(65, "MSET a# 1 b# 2");
  c.transaction.emplace();
  c.queued_keys = {"x"};
  expect({{c.send("EXEC"), "begin 66"}, {c.finish(66), ""}});
  c.queued_keys = {"x", "y"};
  expect({{c.send("EXEC"), ""}, {c.finish(1), "reply 1 begin 67"}});
}

TEST_CASE("redis pipeline: a subscriber gets the reply of EXEC, its messages, then later replies") {
  Script c;
  c.is_subscriber = true;
  c.transaction = RedisTransaction{.publishes = true};
  expect({{c.send("EXEC"), "begin 1"}});
  c.transaction.reset();
  expect({{c.send("PING"), ""},
          {c.message(), ""},
          {c.let_messages_leave(false), ""},
          {c.finish(1), "reply 1"},
          {c.let_messages_leave(true), "message begin 2"}});
}

TEST_CASE("redis pipeline: a command waits for the messages that came before it") {
  Script c;
  c.is_subscriber = true;
  expect({{c.let_messages_leave(false), ""},
          {c.send("GET a; GET a"), "begin 1"},
          {c.message(), ""},
          {c.finish(1), "reply 1 begin 2"},
          {c.send("PING"), ""},
          {c.let_messages_leave(true), "message begin 3"},
          {c.message(), "message"}});
}

TEST_CASE("redis pipeline: a notice follows the replies of the commands that have begun") {
  Script c;
  expect({{c.send("SUBSCRIBE +switch-master"), "begin 1"},
          {c.notice("switch"), ""},
          {c.finish(1), "reply 1 reply switch"}});
}

TEST_CASE("redis pipeline: commands in flight and waiting replies are bounded") {
  Script c;
  c.send_copies(600, "SET k# v");
  CHECK(c.begun == 128);
  for (std::size_t number = 2; number <= c.begun; ++number) c.finish(number);
  CHECK(c.begun == 512);  // All their replies wait for the first one.
  c.finish(1);
  CHECK(c.begun == 600);
}

TEST_CASE("redis pipeline: reads begin a few at a time until their values turn out to be small") {
  Script c;
  c.send_copies(200, GENERATE("GET k#", "SET k# v GET"));
  CHECK(c.begun == 15);  // A sixteenth value of 256 KiB would exceed 4 MiB with the keys.
  c.finish(1, 8_MiB);
  for (std::size_t number = 2; number <= 3; ++number) c.finish(number, 2_MiB);
  CHECK(c.begun == 15);
  for (std::size_t number = 4; number <= 15; ++number) c.finish(number, 10);
  CHECK(c.in_flight.size() > 15);
}

TEST_CASE("redis pipeline: a command above the limit of bytes begins once it is alone") {
  Script c;
  expect({{c.send("PING; SET a " + std::string(4_MiB, 'v') + "; PING"), "begin 1"},
          {c.finish(1), "reply 1 begin 2"},
          {c.finish(2), "reply 2 begin 3"}});
}

TEST_CASE("redis pipeline: after close() no command begins, and the replies still leave") {
  Script c;
  expect({{c.send("SET a 1; GET a"), "begin 1"}, {c.close(), ""}, {c.finish(1), "reply 1"}});
  CHECK(c.pipeline.slots() == 0);
}

TEST_CASE("redis pipeline: a waiting command or an unanswered WATCH keeps a connection open") {
  Script c;
  c.send("GET a");
  CHECK(c.pipeline.is_between_commands());
  c.send("WATCH a");
  CHECK_FALSE(c.pipeline.is_between_commands());
  CHECK(c.finish(1) == "reply 1 begin 2");
  CHECK_FALSE(c.pipeline.is_between_commands());
  c.finish(2);
  CHECK(c.pipeline.is_between_commands());
}

// The commands of the following test name their keys by single letters.
bool may_overlap(const std::vector<Bytes>& earlier, const std::vector<Bytes>& later) {
  if (earlier[0] == "SCAN" || later[0] == "SCAN" || later[0] == "WAIT") return false;
  if (later[0] == "PUBLISH") return earlier[0] == "PUBLISH";
  return std::ranges::none_of(later, [&](const Bytes& word) {
    return word.size() == 1 && std::ranges::count(earlier, word) > 0;
  });
}

TEST_CASE("redis pipeline: exactly the independent commands overlap (random schedules)") {
  Random random(static_cast<std::uint64_t>(GENERATE(range(1, 21))));
  const auto draw = [&random] {
    const std::string key(1, static_cast<char>('a' + random.below(6)));
    const std::string other(1, static_cast<char>('a' + random.below(6)));
    const std::vector<std::vector<Bytes>> all = {
        {"GET", key},         {"SET", key, "new"},        {"DEL", key, other}, {"PING"},
        {"WAIT", "00", "00"}, {"PUBLISH", "news", "new"}, {"SCAN", "00"}};
    return all[random.below(random.below(2) == 0 ? 3 : all.size())];
  };
  Script c;
  std::vector<std::vector<Bytes>> sent;
  std::size_t replies = 0;
  while (sent.size() < 100 || !c.in_flight.empty()) {
    std::string effects;
    if (sent.size() < 100 && (c.in_flight.empty() || random.below(2) == 0)) {
      std::string line;
      for (const Bytes& word : sent.emplace_back(draw())) line += word + " ";
      effects = c.send(line);
    } else {
      const auto index = static_cast<std::ptrdiff_t>(random.below(c.in_flight.size()));
      effects = c.finish(std::next(c.in_flight.begin(), index)->first);
    }
    std::istringstream words(effects);
    for (std::string effect, number; words >> effect >> number;) {
      if (effect == "reply") REQUIRE(number == std::to_string(++replies));
    }
    bool next_may_begin = c.begun < sent.size();
    for (auto one = c.in_flight.begin(); one != c.in_flight.end(); ++one) {
      for (auto later = std::next(one); later != c.in_flight.end(); ++later)
        REQUIRE(may_overlap(one->second.words, later->second.words));
      next_may_begin = next_may_begin && may_overlap(one->second.words, sent[c.begun]);
    }
    REQUIRE_FALSE(next_may_begin);  // Nothing waits without a reason.
  }
  CHECK(replies == sent.size());
}

}  // namespace
}  // namespace parley::api
