// The table of verbs is whole, and a line is read as its verb's row and declarations say.
#include "tools/cli/line/verb_table.h"

#include <set>

#include "base/split.h"
#include "base/text.h"
#include "tests/catch.h"
#include "tools/cli/line/verb.h"

namespace parley::cli {
namespace {

void visit_verbs(const Verb& above, const std::function<void(const Verb&, const Verb&)>& visit) {
  for (const Verb& verb : above.verbs) {
    INFO(verb.row.name);
    visit(above, verb);
    visit_verbs(verb, visit);
  }
}

// The login is given, so that none is read from the environment or from a file.
CommandLine read_line(std::vector<std::string> words) {
  words.insert(words.begin(), {"-e", "127.0.0.1"});
  CommandLine line;
  line.credentials.secret_file = "no such file";
  REQUIRE_FALSE(read_command_line(words, line).has_value());
  return line;
}

TEST_CASE("verb table: each row becomes one verb, and no name or alias stands twice", "[cli]") {
  std::set<std::string> names;
  visit_verbs(verb_tree(), [&names](const Verb&, const Verb& verb) {
    CHECK(names.insert(verb.row.name).second);
  });
  CHECK(names.size() == verb_rows().size());
  for (const VerbRow& row : verb_rows()) {
    for (const std::string& alias : split(row.aliases, ",")) {
      const std::string word(trimmed(alias.substr(0, alias.find(':'))));
      INFO(row.name << ": " << alias);
      CHECK((is_name(word) && word == lower_case(word)));
      CHECK(names.insert(word).second);
    }
  }
}

TEST_CASE("verb table: each verb has help, a group, and something to do", "[cli]") {
  visit_verbs(verb_tree(), [](const Verb& above, const Verb& verb) {
    CHECK_FALSE(verb.summary.empty());
    const std::string group = verb.row.group;
    CHECK_FALSE(group.empty());
    CHECK((group == "Subcommands") == (above.row.declare != nullptr));
    if (verb.verbs.empty()) CHECK((!verb.wants_verb && (verb.run || verb.rewrite != nullptr)));
    CHECK((verb.row.timeout >= 1ms && verb.row.timeout <= std::chrono::hours(1)));
    if (verb.row.has(kOwnLogin)) CHECK(static_cast<bool>(verb.check));
    // A shell finds a verb through the one above it.
    if (verb.row.is_in_shell() && above.row.declare != nullptr) CHECK(above.row.is_in_shell());
  });
}

TEST_CASE("verb table: each parameter has help, and can be told from the others", "[cli]") {
  const Verb program = verb_tree();
  visit_verbs(program, [&program](const Verb&, const Verb& verb) {
    std::set<std::string> names;
    for (const Parameter& option : verb.options) {
      INFO(option.name());
      CHECK_FALSE(option.help.empty());
      CHECK(option.type.empty() == option.is_flag);
      for (const std::string& name : option.names) {
        CHECK(names.insert(name).second);
        CHECK((name.starts_with("--") || (name.starts_with('-') && name.size() == 2)));
        CHECK((option.name() == "--help" || program.find_option(name) == nullptr));
      }
    }
    for (std::size_t i = 0; i < verb.arguments.size(); ++i) {
      CHECK_FALSE(verb.arguments[i].help.empty());
      const bool is_last = i + 1 == verb.arguments.size();
      CHECK((is_last || (verb.arguments[i].is_required && !verb.arguments[i].target.is_list)));
    }
  });
}

TEST_CASE("command line: a verb's check may change what its row says", "[cli]") {
  CHECK(read_line({"repair"}).timeout == 2s);
  CHECK(read_line({"repair", "--wait"}).timeout == 60s);
  CHECK(read_line({"repair", "--wait", "--timeout", "1s"}).timeout == 1s);
  CHECK(read_line({"batch", "file"}).timeout == 10s);
  CHECK(read_line({"apply", "k", "HSET", "a", "1"}).writes);
  CHECK_FALSE(read_line({"apply", "k", "HGET", "a"}).writes);
  CHECK(read_line({"remove", "n1", "--yes"}).writes);
  CHECK_FALSE(read_line({"remove", "n1"}).writes);
  CHECK_FALSE(read_line({"topology", "plan", "remove", "n1", "--yes"}).writes);
  CHECK(read_line({"export", "-"}).needs == Needs::Cluster);
  CHECK(read_line({"export", "-", "--data-dir", "d"}).needs == Needs::Endpoints);
}

TEST_CASE("command line: the last value counts, and a flag may have one", "[cli]") {
  CHECK(read_line({"-k", "a", "get", "k", "--keyspace=b"}).keyspace == "b");
  CHECK(read_line({"consistency", "show", "-k", "a"}).keyspace == "a");
  for (const std::string value : {"", "true", "ON", "y", "1", "20"}) {
    CHECK(read_line({"status", "--yes=" + value}).yes);
  }
  for (const std::string value : {"false", "Off", "n", "0", "-1"}) {
    CHECK_FALSE(read_line({"status", "-y", "--yes=" + value}).yes);
  }
}

TEST_CASE("parameter: every value is checked, and a list takes them all", "[cli]") {
  Verb verb;
  CommandLine line;
  std::uint8_t count = 0;
  std::vector<std::string> list;
  const Parameter number = verb.option("-n,--count", "N", count, "help");
  CHECK_FALSE(number.assign({"1", "200"}, line));
  CHECK(count == 200);
  CHECK(number.assign({"-1", "2"}, line) == "--count: a whole number is wanted, not '-1'");
  CHECK(number.assign({"1234567890"}, line) == "--count: 1234567890 is too large");
  CHECK(number.assign({"256"}, line) == "Could not convert: --count = 256");
  CHECK_FALSE(verb.option("--list", "TEXT", list, "help").assign({"[a,b]", "", "{}"}, line));
  CHECK(list == std::vector<std::string>{"[a,b]", "", "{}"});
  for (const char* type : {"KEYSPACE", "LEVEL"})
    CHECK(verb.option("--name", type, list, "help").assign({""}, line) == "--name: it is empty");
}

}  // namespace
}  // namespace parley::cli
