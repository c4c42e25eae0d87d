#include "tools/cli/line/typed_words.h"

#include <map>

#include "tests/catch.h"
#include "tools/cli/line/level_word.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

using Words = std::vector<std::string>;

TypedWords typed(const Words& words) {
  static const Verb kTree = verb_tree();
  return tell_apart(kTree, words);
}
std::string wrong(const Words& words) { return typed(words).wrong.value_or(""); }
bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("typed words: a text is a text, whatever it looks like", "[cli]") {
  for (const std::string text :
       {"[]",  "[[]]",   "[[11]]",   "[a,b]", "{}", "{\"a\":[1]}", "a=b",    "=",  "",
        " ",   "\"q\"",  "'q'",      "-",     "-5", "-.5",         "- item", "%%", "++",
        "get", "status", "\xff\xfe", "w0",    "--", "--help",      "-h",     "-x"}) {
    INFO("'" << text << "'");
    const bool guarded = text.size() > 1 && text[0] == '-' && std::isalpha(text.back()) != 0;
    const Words direct = {"put", text, text}, behind = {"put", "-c", "one", "--", text, text};
    for (const Words& words : guarded || text == "--" ? std::vector<Words>{behind}
                                                      : std::vector<Words>{direct, behind}) {
      const TypedWords out = typed(words);
      CHECK_FALSE(out.wrong);
      CHECK_FALSE(out.help);
      CHECK(out.verbs == Words{"put"});
      CHECK(out.texts == Words{text, text});
    }
  }
  CHECK(typed({"consistency", "explain", "set"}).texts == Words{"set"});
}

TEST_CASE("typed words: options before their verb, joined, with = or a space", "[cli]") {
  for (const Words& words : {Words{"get", "k", "-c", "one", "-y"}, Words{"-c", "one", "get", "k"},
                             Words{"get", "--consistency=one", "k"}, Words{"get", "-cone", "k"},
                             Words{"get", "-c=one", "k"}, Words{"-yc", "one", "get", "k"}}) {
    const TypedWords out = typed(words);
    INFO(out.wrong.value_or(""));
    CHECK_FALSE(out.wrong);
    CHECK(out.value_of("-c", "--consistency") == "one");
    CHECK(out.texts == Words{"k"});
  }
  CHECK(typed({"get", "k", "-o", "raw", "--output=json"}).value_of("-o", "--output") == "json");
  CHECK(typed({"cluster", "up", "--", "--log-level", "debug"}).texts ==
        Words{"--log-level", "debug"});
}

// It is looked for before its verb is known.
void collect(const Verb& node, std::map<std::string, bool>& takes_value) {
  for (const Parameter& option : node.options) {
    for (const std::string& name : option.names) {
      const auto [known, is_new] = takes_value.emplace(name, !option.is_flag);
      INFO(node.name << " " << name);
      CHECK((is_new || known->second == !option.is_flag));
    }
  }
  for (const Verb& verb : node.verbs) collect(verb, takes_value);
}
TEST_CASE("typed words: an option takes a value under every verb or under none", "[cli]") {
  std::map<std::string, bool> takes_value;
  collect(verb_tree(), takes_value);
  CHECK(takes_value.size() > 40);
}

TEST_CASE("typed words: habits from other programs are answered with what to use", "[cli]") {
  const std::vector<std::pair<Words, std::string>> habits = {
      {{"set", "k", "v"}, "no verb `set`; did you mean `put`?"},
      {{"SET", "k", "v"}, "no verb `SET`; did you mean `put`?"},
      {{"delete", "k"}, "did you mean `del`?"},
      {{"keys", "*"}, "did you mean `scan`?"},
      {{"kyes", "*"}, "did you mean `scan`?"},
      {{"sett", "k", "v"}, "did you mean `put`?"},
      {{"hset", "k", "v"}, "did you mean `apply KEY HSET`?"},
      {{"delte", "k"}, "did you mean `del`?"},
      {{"gte", "k"}, "did you mean `get`?"},
      {{"up"}, "did you mean `cluster up`?"},
      {{"quit"}, "no verb `quit` (`parley help` lists them)"},
      {{"test"}, "no verb `test` (`parley help` lists them)"},
      {{"stauts"}, "no verb `stauts`; did you mean `status`?"},
      {{"STATUS"}, "did you mean `status`?"},
      {{"nodetool", "status"}, "did you mean `parley status`?"},
      {{"nodetool", "gossipinfo"}, "did you mean `gossip`?"},
      {{"parley", "repair"}, "did you mean `parley repair`?"},
      {{"partition", "1", "/", "2"}, "did you mean `fault partition`?"},
      {{"hints", "dorp"}, "no verb `hints dorp`; did you mean `hints drop`?"},
      {{"frobnicate"}, "no verb `frobnicate` (`parley help` lists them)"},
      {{"get", "k", "--consistancy", "one"}, "did you mean `--consistency`?"},
      {{"status", "-p", "7199"}, "did you mean `-e HOST:PORT`?"},
      {{"get", "k", "--no-such-flag"}, "no option `--no-such-flag`"}};
  for (const auto& [words, text] : habits) {
    INFO(wrong(words));
    CHECK(has(wrong(words), text));
    CHECK_FALSE(has(wrong(words), "\n"));
  }
}

TEST_CASE("typed words: what is missing or too much is named in the order typed", "[cli]") {
  CHECK(wrong({"put", "k"}) == "VALUE is required: `parley put KEY VALUE`");
  CHECK(wrong({"put"}) == "KEY is required: `parley put KEY VALUE`");
  CHECK(has(wrong({"put", "k", "hello", "big", "world"}), "'big' is one argument too many"));
  CHECK(has(wrong({"status", "now"}), "`status` takes no 'now'"));
  CHECK(has(wrong({"status", "-c", "one"}), "`status` takes no -c"));
  CHECK(has(wrong({"-c", "one", "status"}), "`status` takes no -c"));
  CHECK(wrong({"get", "k", "-c"}) == "-c wants LEVEL after it");
  CHECK(has(wrong({"fault"}), "fault wants one of partition, "));
  CHECK(wrong({"put", "k", "-x"}) ==
        "`put` takes no -x (a text that begins with - goes behind --)");
}

TEST_CASE("typed words: -h is help only where nothing follows that is no verb", "[cli]") {
  for (const Words& words :
       {Words{"-h"}, Words{"get", "-h"}, Words{"get", "k", "-h"}, Words{"-h", "get"},
        Words{"--help"}, Words{"nonsense", "--help"}, Words{"put", "--help", "k", "v", "w"}}) {
    INFO(wrong(words));
    CHECK(typed(words).help);
    CHECK_FALSE(typed(words).wrong);
  }
  for (const Words& words : {Words{"-h", "10.0.0.1", "status"}, Words{"status", "-h", "10.0.0.1"},
                             Words{"-h", "db1", "get", "k"}, Words{"nonsense", "-h"},
                             Words{"get", "k", "l", "-h"}, Words{"-h10.0.0.1", "status"}}) {
    CHECK(typed(words).wrong);
  }
  CHECK(has(wrong({"-h", "10.0.0.1", "status"}), "-e 10.0.0.1"));
}

TEST_CASE("level word: in any case, and Cassandra's numbers", "[cli]") {
  for (const auto& [typed, meant] :
       std::vector<std::pair<std::string, std::string>>{{"QUORUM", "quorum"},
                                                        {"LOCAL_QUORUM", "local_quorum"},
                                                        {"All", "all"},
                                                        {"one", "one"},
                                                        {"ANY", "any"},
                                                        {"2", "2"},
                                                        {"one ", "one"},
                                                        {"\tQuorum\n", "quorum"},
                                                        {"TWO", "2"}}) {
    CHECK(*level_word(typed) == meant);
  }
  for (const std::string none : {"", "03", "0", "+1", "-1", "most", " "}) {
    INFO(none);
    CHECK_FALSE(level_word(none));
  }
  CHECK(has(level_word("local-quorum").error().message, "did you mean local_quorum?"));
  CHECK(has(level_word("qourum").error().message, "did you mean quorum?"));
}

TEST_CASE("receipt: told in a script only where some replica lacks the write", "[cli]") {
  client::WriteResult result;
  result.replicas = {{"a", "127.0.0.1", "durable", ""}, {"b", "127.0.0.2", "pending", ""}};
  CHECK_FALSE(is_worth_telling(result));
  for (const std::string state : {"hinted", "failed", "no_answer"}) {
    result.replicas[1].state = state;
    CHECK(is_worth_telling(result));
  }
}

TEST_CASE("table: no line is wider than its terminal, if one column fits", "[cli]") {
  const Rows rows = {{"--", "Address", "Load", "Host ID", "Rack"},
                     {"UN", "127.144.214.1", "76.3 KiB", "f6247f14", "default"}};
  CHECK(folded_table_text(rows, 2, 80) == table_text(rows));
  const std::string folded = folded_table_text(rows, 2, 30);
  CHECK(widest_line(folded) <= 30);
  for (const std::string& cell : rows[1]) CHECK(has(folded, cell));
}

}  // namespace
}  // namespace parley::cli
