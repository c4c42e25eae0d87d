// The page on going back names each flag and option that the last release refuses.
#include <fstream>
#include <regex>
#include <set>
#include <sstream>
#include <string>

#include "tests/catch.h"
#include "tests/paths.h"

namespace {

using Settings = std::set<std::string>;

std::string source_text(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(parley::source_dir() + "/" + path).rdbuf();
  return text.str();
}

// They come from the page that `./dev reference` writes.
Settings todays_settings() {
  const std::regex row(R"(^\| `([-\w.]+)[^`]*` \| [^`])");
  Settings names;
  std::istringstream lines(source_text("docs/reference/options.md"));
  for (std::string line; std::getline(lines, line);) {
    if (std::smatch match; std::regex_search(line, match, row)) names.insert(match[1]);
  }
  return names;
}

Settings released_settings() {
  Settings names;
  std::istringstream lines(source_text("tests/golden/options/98e31955.txt"));
  for (std::string name; lines >> name;) names.insert(name);
  return names;
}

// The text from `first` to the end of its sentence, which ends with a setting.
std::string sentence_from(const std::string& page, const std::string& first) {
  const std::size_t begin = page.find(first);
  return begin == page.npos ? "" : page.substr(begin, page.find("`.", begin) + 1 - begin);
}

TEST_CASE("going back: the page names every setting that the last release lacks") {
  const std::string sentence =
      sentence_from(source_text("docs/operate/upgrade.md"), "The settings that came with 0.7.0");
  const Settings today = todays_settings(), released = released_settings();
  REQUIRE(today.size() > 100);
  REQUIRE(released.size() > 100);
  for (const std::string& name : today) {
    CAPTURE(name, sentence);
    const bool is_named = sentence.find("`" + name + "`") != sentence.npos;
    CHECK(is_named != released.contains(name));
  }
}

}  // namespace
