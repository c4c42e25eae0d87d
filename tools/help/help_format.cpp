#include "tools/help/help_format.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "tools/help/own_options.h"

namespace parley::help {
namespace {

constexpr std::size_t kColumns = 80;
constexpr std::size_t kNameColumns = 29;

using Options = std::vector<const CLI::Option*>;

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

Options options_of(const CLI::App& app, bool positional) {
  Options own = own_options(app);
  std::erase_if(own, [positional](const CLI::Option* option) {
    return option->get_group().empty() || option->get_positional() != positional;
  });
  return own;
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

std::string usage(const CLI::App& app, const std::string& name) {
  std::string out = "Usage: " + name;
  if (!options_of(app, false).empty()) out += " [OPTIONS]";
  for (const CLI::Option* option : options_of(app, true)) {
    const std::string word = option->get_name(true) + (takes_many(*option) ? "..." : "");
    out += option->get_required() ? " " + word : " [" + word + "]";
  }
  if (app.get_subcommands({}).empty()) return out + "\n";
  // A program without one has nothing to do, whatever CLI11 was told.
  const bool needed = app.get_parent() == nullptr || app.get_require_subcommand_min() > 0;
  return out + (needed ? " SUBCOMMAND\n" : " [SUBCOMMAND]\n");
}

// Newer versions shout the names of the groups that nobody named.
std::string heading(const std::string& group) {
  return group == "OPTIONS" ? "Options" : group == "SUBCOMMANDS" ? "Subcommands" : group;
}

// Under their headings, in the order in which these came.
template <typename Members, typename Line>
std::string in_groups(const Members& members, const Line& line) {
  std::vector<std::string> groups;
  for (const auto* member : members) {
    const bool known = std::find(groups.begin(), groups.end(), member->get_group()) != groups.end();
    if (!known && !member->get_group().empty()) groups.push_back(member->get_group());
  }
  std::string out;
  for (const std::string& group : groups) {
    out += "\n" + heading(group) + ":\n";
    for (const auto* member : members) {
      if (member->get_group() == group) out += line(*member);
    }
  }
  return out;
}

class HelpFormat final : public CLI::FormatterBase {
 public:
  std::string make_help(const CLI::App* app, std::string name, CLI::AppFormatMode) const override {
    const auto line = [](const CLI::Option& option) {
      return entry(name_of(option), option.get_description());
    };
    std::string out = app->get_description() + "\n" + usage(*app, name);
    const Options positionals = options_of(*app, true);
    if (!positionals.empty()) out += "\nPositionals:\n";
    for (const CLI::Option* option : positionals) out += line(*option);
    out += in_groups(options_of(*app, false), line);
    out += in_groups(app->get_subcommands({}), [](const CLI::App& verb) {
      return entry(verb.get_name(), verb.get_description());
    });
    return app->get_footer().empty() ? out : out + "\n" + app->get_footer() + "\n";
  }
};

}  // namespace

std::shared_ptr<CLI::FormatterBase> help_format() { return std::make_shared<HelpFormat>(); }

std::string help_entry(const std::string& name, const std::string& text) {
  const std::size_t end = name.rfind(' ', kColumns - 2);
  if (name.size() + 2 <= kColumns || end <= 2 || end == std::string::npos) return entry(name, text);
  return "  " + name.substr(0, end) + "\n" + help_entry(" " + name.substr(end), text);
}

}  // namespace parley::help
