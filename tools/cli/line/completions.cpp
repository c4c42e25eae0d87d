#include "tools/cli/line/completions.h"

#include <algorithm>
#include <cctype>

namespace parley::cli {
namespace {

// Where the words lead.
struct Place {
  std::vector<const Verb*> path;
  std::size_t positionals = 0;         // of the last verb
  const Parameter* waiting = nullptr;  // for its value

  explicit Place(const Verb& tree) : path{&tree} {}

  void take(const std::string& word) {
    const Parameter* anywhere = path.front()->find_option_below(word);
    if (waiting != nullptr) {
      waiting = nullptr;
    } else if (anywhere != nullptr && anywhere->is_separator) {
      positionals = std::max<std::size_t>(path.back()->arguments.size(), 2) - 1;
    } else if (word.starts_with("-") && word.size() > 1) {
      for (const Verb* verb : path) {
        const Parameter* option = verb->find_option(word);
        if (option != nullptr && !option->is_flag) waiting = option;
      }
    } else if (const Verb* verb = path.back()->find(word); verb != nullptr && positionals == 0) {
      path.push_back(verb);
    } else {
      ++positionals;
    }
  }
};

void add_options(const Place& place, std::vector<std::string>& out) {
  for (const Verb* verb : place.path) {
    for (const Parameter& option : verb->options) {
      out.insert(out.end(), option.names.begin(), option.names.end());
    }
  }
}

bool begins(const std::string& word, const std::string& prefix, bool fold) {
  const auto same = [fold](char a, char b) {
    const auto lower = [](char c) { return std::tolower(static_cast<unsigned char>(c)); };
    return fold ? lower(a) == lower(b) : a == b;
  };
  return word.size() >= prefix.size() &&
         std::equal(prefix.begin(), prefix.end(), word.begin(), same);
}

}  // namespace

std::vector<std::string> completions(const Verb& tree, const std::vector<std::string>& before,
                                     const std::string& prefix,
                                     const std::vector<std::string>& keyspaces) {
  Place place(tree);
  for (const std::string& word : before) place.take(word);
  std::vector<std::string> all;
  const Verb& verb = *place.path.back();
  if (place.waiting != nullptr) {
    all = place.waiting->offers(keyspaces);
  } else if (prefix.starts_with("-")) {
    add_options(place, all);
  } else {
    if (place.positionals == 0) {
      for (const Verb& sub : verb.verbs) all.push_back(sub.name);
    }
    if (place.positionals < verb.arguments.size()) {
      for (auto& word : verb.arguments[place.positionals].offers(keyspaces)) {
        all.push_back(std::move(word));
      }
    }
  }
  std::sort(all.begin(), all.end());
  std::vector<std::string> out;
  for (const bool fold : {false, true}) {
    if (!out.empty()) break;
    std::copy_if(all.begin(), all.end(), std::back_inserter(out),
                 [&](const std::string& word) { return begins(word, prefix, fold); });
  }
  return out;
}

}  // namespace parley::cli
