// Each command that a rule of the doctor can print is run by a test on real processes, and each
// critical finding has an alert.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "tests/catch.h"
#include "tests/paths.h"

namespace {

using Names = std::set<std::string>;
using NamesByKey = std::map<std::string, Names>;

std::string text_of_files(const std::string& folder, const std::string& ending) {
  std::ostringstream text;
  for (const auto& file :
       std::filesystem::directory_iterator(parley::source_dir() + "/" + folder)) {
    if (file.path().string().ends_with(ending)) text << std::ifstream(file.path()).rdbuf();
  }
  return text.str();
}

Names captures(const std::string& text, const std::regex& pattern) {
  return {std::sregex_token_iterator(text.begin(), text.end(), pattern, 1), {}};
}

Names finding_ids(const std::string& severity) {
  return captures(text_of_files("api/doctor", "diagnosis.cpp"),
                  std::regex(R"re(\{"(\w+)", )re" + severity));
}

// The text of each function and constant, without comments. It begins in the first column.
std::map<std::string, std::string> definitions_in(const std::string& source) {
  const std::regex head(R"(^\w[^(=]*?(\w+)(?:\(|\[| =))"), comment("(^| )// .*");
  std::map<std::string, std::string> out;
  std::istringstream lines(source);
  std::smatch match;
  for (std::string line, name; std::getline(lines, line);) {
    line = std::regex_replace(line, comment, "");
    if (std::regex_search(line, match, head)) name = match[1];
    out[name] += line + "\n";
  }
  return out;
}

// The verbs that each rule prints, itself or through what it uses. A plain `parley doctor` is left
// out, since every test of a cure runs that.
NamesByKey offered_verbs(const std::string& source, const Names& rules) {
  const std::regex seam(R"("\s*\n\s*"|`parley doctor`)"), literal(R"("(?:[^"\\\n]|\\.)*")"),
      word(R"((\w+))");
  const std::regex verb(R"((?:`parley |command_text\(\s*"|`)([a-z][a-z-]*(?: [a-z][a-z-]*)?))");
  NamesByKey own, uses, out;
  for (const auto& [name, text] : definitions_in(source)) {
    own[name] = captures(std::regex_replace(text, seam, ""), verb);
    uses[name] = captures(std::regex_replace(text, literal, ""), word);
  }
  for (const std::string& rule : rules) {
    INFO(rule);
    REQUIRE(own.contains(rule));
    Names seen = {rule};
    for (std::vector<std::string> left = {rule}; !left.empty();) {
      const std::string name = left.back();
      left.pop_back();
      out[rule].insert(own[name].begin(), own[name].end());
      for (const std::string& used : uses[name]) {
        if (own.contains(used) && seen.insert(used).second) left.push_back(used);
      }
    }
  }
  return out;
}

// The verbs that tests run with the class Cure, which itself sees to it that the finding goes.
NamesByKey tested_verbs(const std::string& tests) {
  const std::regex use(R"re(Cure (\w+)\([^";]*"(\w+)"|\b(\w+)\.run\(\s*"([^"]+)")re");
  std::map<std::string, std::string> id_of_variable;
  NamesByKey out;
  std::istringstream statements(tests);
  for (std::string one; std::getline(statements, one, ';');) {
    if (one.find("Cure ") == one.npos && one.find(".run(") == one.npos) continue;
    for (std::sregex_iterator at(one.begin(), one.end(), use), end; at != end; ++at) {
      if ((*at)[1].matched)
        id_of_variable[at->str(1)] = at->str(2);
      else
        out[id_of_variable[at->str(3)]].insert(at->str(4) + " ");
    }
  }
  return out;
}

Names untested(const NamesByKey& offered, NamesByKey tested) {
  Names out;
  for (const auto& [id, verbs] : offered) {
    for (const std::string& verb : verbs) {
      const auto runs_it = [&verb](const std::string& run) { return run.starts_with(verb + " "); };
      if (std::ranges::none_of(tested[id], runs_it)) out.insert(id + ": " + verb);
    }
  }
  return out;
}

TEST_CASE("cures: a test runs each command of each finding (see tests/process/cures.h)") {
  const NamesByKey offered = offered_verbs(text_of_files("api/doctor", ".cpp"), finding_ids("k"));
  REQUIRE(offered.at("node_loss") == Names{"consistency set", "keyspace alter"});
  CHECK(untested(offered, tested_verbs(text_of_files("tests/process", "_test.cpp"))) == Names{});
}

TEST_CASE("cures: a command without a test is noticed (in a helper, a constant or two lines)") {
  const std::string source =
      "constexpr const char* kMend = \"`chown -R`\";\n"
      "std::string helper() { return kMend + command_text(\"dc add\", {}); }\n"
      "// `parley comment`\n"
      "Found sick(const Cluster&) {\n"
      "  return helper() + \"`parley hints` and `parley \"\n"
      "                    \"fault heal`.\";\n"
      "}\n";
  const std::string tests =
      R"(Cure a(c, 0, "sick"); Cure b(c, 0, "other"); a.run("hints"); b.run("dc add");)";
  CHECK(untested(offered_verbs(source, {"sick"}), tested_verbs(tests)) ==
        Names{"sick: chown", "sick: dc add", "sick: fault heal"});
}

TEST_CASE("alerts: each critical finding has one that pages, and each names a real finding") {
  const std::string alerts = text_of_files("docs/monitoring", "alerts.yml");
  const Names paged =
      captures(alerts, std::regex(R"(severity: page\}\s+annotations:\s+finding: (\w+))"));
  const Names all = finding_ids("k"), critical = finding_ids("kCritical");
  REQUIRE(critical.contains("majority_down"));
  for (const std::string& id : critical) {
    INFO(id);
    CHECK(paged.contains(id));
  }
  for (const std::string& id : captures(alerts, std::regex(R"( finding: (\w+))"))) {
    INFO(id);
    CHECK(all.contains(id));
  }
}

}  // namespace
