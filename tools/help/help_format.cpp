#include "tools/help/help_format.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

namespace parley::help {
namespace {

constexpr std::size_t kColumns = 80;
constexpr std::size_t kNameColumns = 29;

// `name`, and beside it what it does; below it where the name is too long.
std::string entry(const std::string& name, const std::string& text) {
  std::string out = "  " + name;
  std::size_t column = out.size();
  if (column + 2 > kNameColumns) column = kColumns;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const bool begins = column < kNameColumns;
    if (begins) {
      out.append(kNameColumns - column, ' ');
      column = kNameColumns;
    } else if (column + 1 + word.size() > kColumns) {
      out += "\n" + std::string(kNameColumns, ' ');
      column = kNameColumns;
    } else {
      out += ' ';
      ++column;
    }
    out += word;
    column += word.size();
  }
  return out + "\n";
}

bool takes_many(const CLI::Option& option) {
  return option.get_expected_max() >= CLI::detail::expected_max_vector_size;
}

std::string name_of(const CLI::Option& option) {
  std::string out = option.get_positional() ? option.get_name(true) : option.get_name(false, true);
  const std::string type = option.get_type_size() == 0 ? "" : option.get_type_name();
  if (!type.empty() && type != out) out += " " + type;
  if (takes_many(option)) out += " ...";
  return option.get_required() ? out + " REQUIRED" : out;
}

class HelpFormat final : public CLI::FormatterBase {
 public:
  std::string make_help(const CLI::App* app, std::string name, CLI::AppFormatMode) const override {
    Page page{app->get_description(), name + " [OPTIONS]", {}, app->get_footer()};
    for (const bool positional : {true, false}) {
      for (const CLI::Option* option : app->get_options()) {
        if (option->get_group().empty() || option->get_positional() != positional) continue;
        // Newer versions shout the name of the group that nobody named.
        const std::string group =
            option->get_group() == "OPTIONS" ? "Options" : option->get_group();
        page.entries.push_back(
            {positional ? "Positionals" : group, name_of(*option), option->get_description()});
        if (!positional) continue;
        const std::string word = option->get_name(true) + (takes_many(*option) ? "..." : "");
        page.usage += option->get_required() ? " " + word : " [" + word + "]";
      }
    }
    return page_text(page);
  }
};

}  // namespace

std::string page_text(const Page& page) {
  std::string out = page.description + "\nUsage: " + page.usage + "\n";
  std::vector<std::string> groups;
  for (const Entry& first : page.entries) {
    if (std::find(groups.begin(), groups.end(), first.group) != groups.end()) continue;
    groups.push_back(first.group);
    out += "\n" + first.group + ":\n";
    for (const Entry& one : page.entries) {
      if (one.group == first.group) out += entry(one.name, one.text);
    }
  }
  return page.footer.empty() ? out : out + "\n" + page.footer + "\n";
}

std::shared_ptr<CLI::FormatterBase> help_format() { return std::make_shared<HelpFormat>(); }

std::string help_entry(const std::string& name, const std::string& text) {
  const std::size_t end = name.rfind(' ', kColumns - 2);
  if (name.size() + 2 <= kColumns || end <= 2 || end == std::string::npos) return entry(name, text);
  return "  " + name.substr(0, end) + "\n" + help_entry(" " + name.substr(end), text);
}

}  // namespace parley::help
