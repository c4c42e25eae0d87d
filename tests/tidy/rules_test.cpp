// Each rule of the simulator is in the manual, and has a planted bug that it must find by itself.
#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <sstream>
#include <string>

#include "tests/catch.h"
#include "tests/paths.h"

namespace {

using Rules = std::set<std::string>;

std::string text_below(const std::string& folder, const std::string& names) {
  const std::regex wanted(names);
  std::ostringstream text;
  for (const auto& file :
       std::filesystem::recursive_directory_iterator(parley::source_dir() + "/" + folder)) {
    if (std::regex_match(file.path().filename().string(), wanted))
      text << std::ifstream(file.path()).rdbuf();
  }
  return text.str();
}

Rules rules_in(const std::string& text, const std::string& pattern) {
  const std::regex rule(pattern);
  return {std::sregex_token_iterator(text.begin(), text.end(), rule, 1), {}};
}

// These are in the first column of the tables whose head is "rule".
Rules documented_rules() {
  std::istringstream lines(text_below("docs/develop", R"(simulation.*\.md)"));
  std::string cells;
  bool is_in_table = false;
  for (std::string line; std::getline(lines, line);) {
    is_in_table = line.starts_with(is_in_table ? "|" : "| rule |");
    if (is_in_table) cells += line.substr(0, line.find('|', 1));
  }
  return rules_in(cells, "`([a-z-]+)`");
}

std::string lacking(const Rules& rules, const Rules& in) {
  std::string out;
  for (const std::string& rule : rules) {
    if (!in.contains(rule)) out += " " + rule;
  }
  return out;
}

TEST_CASE("simulator: each rule that a checker names is in the manual") {
  const Rules named = rules_in(
      text_below("tests/sim", R"((?!.*_test\.).*\.(cpp|h))"),
      R"re((?:(?:fail_?|demand|wrong|served)\(|expect\([^";]*,|)re"
      R"re((?:Violation|Judgement|Finding|violation = |push_back\(\s*)\{)\s*"([a-z-]+)",)re");
  CHECK(named.size() > 60);
  CHECK_THAT(lacking(named, documented_rules()), Catch::Equals(""));
}

TEST_CASE("simulator: each rule has a planted bug that it must find") {
  const Rules documented = documented_rules();
  const Rules proved = rules_in(text_below("tests/sim/mutants", "mutants.txt"), R"(\n\w+/(\S+))");
  CHECK_THAT(lacking(documented, proved), Catch::Equals(""));
  CHECK_THAT(lacking(proved, documented), Catch::Equals(""));
}

}  // namespace
