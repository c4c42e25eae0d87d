#include "tools/cli/line/habits.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "base/split.h"
#include "base/text.h"
#include "values/table.h"

namespace parley::cli {
namespace {

using Words = std::vector<std::string>;

// What to type here, by the word of another program.
std::map<std::string, std::string> verb_aliases() {
  std::map<std::string, std::string> out = {{"version", "--version"}};
  for (const VerbRow& row : verb_rows()) {
    for (const std::string& alias : split(row.aliases, ",")) {
      const std::size_t colon = alias.find(':');
      out.emplace(trimmed(alias.substr(0, colon)),
                  row.name + (colon == std::string::npos ? "" : alias.substr(colon + 1)));
    }
  }
  return out;
}

const std::map<std::string_view, std::string_view> kNothing = {
    {"flush", "nothing to flush: what is acknowledged is on disk"},
    {"save", "nothing to save: what is acknowledged is on disk"},
    {"bgsave", "nothing to save: what is acknowledged is on disk"}};

// Other programs' names before the verb, and our own twice.
bool is_program(const std::string& word) {
  static const Words kPrograms = {"nodetool", "redis-cli",  "cqlsh",
                                  "parley",   "riak-admin", "etcdctl"};
  return std::find(kPrograms.begin(), kPrograms.end(), word) != kPrograms.end();
}

std::string path_of(const Words& words) {
  std::string out;
  for (const std::string& word : words) out += word + " ";
  return out;
}

// The path of a verb of this name that stands under another one.
std::string deeper(const Verb& node, const std::string& word, const std::string& path) {
  for (const Verb& verb : node.verbs) {
    if (!path.empty() && verb.name == word) return path + word;
    if (auto found = deeper(verb, word, path + verb.name + " "); !found.empty()) return found;
  }
  return {};
}

std::string did_you_mean(const std::string& words) { return "; did you mean `" + words + "`?"; }

// Empty: no other program has this word.
std::string habit_hint(const std::string& word) {
  const auto aliases = verb_aliases();
  if (aliases.contains(word)) return did_you_mean(aliases.at(word));
  if (const values::Row* row = values::find_row(word)) {
    return did_you_mean("apply KEY " + std::string(row->name));
  }
  const auto found = kNothing.find(word);
  return found == kNothing.end() ? "" : ": " + std::string(found->second);
}

}  // namespace

std::string verb_hint(const Verb& tree, const Words& before, const std::string& word,
                      const Words& after) {
  const std::string typed = lower_case(word);
  const Verb* node = &tree;
  for (const std::string& verb : before) node = node->find(verb);
  Words known;
  for (const Verb& verb : node->verbs) known.push_back(verb.name);
  if (node->find(typed) != nullptr) return did_you_mean(path_of(before) + typed);
  if (before.empty()) {
    if (is_program(typed) && !after.empty()) {
      if (tree.find(after.front()) != nullptr) return did_you_mean("parley " + after.front());
      return verb_hint(tree, before, after.front());
    }
    if (std::string hint = habit_hint(typed); !hint.empty()) return hint;
    for (const auto& alias : verb_aliases()) known.push_back(alias.first);
    for (const auto& habit : kNothing) known.emplace_back(habit.first);
  }
  const std::string elsewhere = deeper(tree, typed, "");
  const std::string near = nearest(typed, known);
  if (near.empty() || (before.empty() && !elsewhere.empty())) {
    return elsewhere.empty() ? "" : did_you_mean(elsewhere);
  }
  return node->find(near) == nullptr ? habit_hint(near) : did_you_mean(path_of(before) + near);
}

std::string option_hint(const Words& known, const std::string& option) {
  static const std::map<std::string_view, std::string_view> kHabits = {
      {"-p", "-e HOST:PORT"},
      {"--port", "-e HOST:PORT"},
      {"--host", "-e HOST:PORT"},
      {"-H", "-e HOST:PORT"},
      {"--server", "-e HOST:PORT"},
      {"-V", "--version"},
      {"--json", "-o json"},
      {"-j", "-o json"},
      {"--raw", "-o raw"},
      {"--level", "-c LEVEL"},
      {"-cl", "-c LEVEL"},
      {"--format", "-o FORM"},
      {"--replication-factor", "--rf N"},
      {"--force", "--yes"},
      {"--nx", "--if-absent"},
      {"--if-not-exists", "--if-absent"},
      {"--if-match", "--if-version VERSION"},
      {"--ex", "--ttl TIME"},
      {"--expire", "--ttl TIME"},
      {"--password", "--password-file FILE"},
      {"--pass", "--password-file FILE"},
      {"--cacert", "--ca-file FILE"},
      {"--secret", "--secret-file FILE"}};
  if (const auto found = kHabits.find(option); found != kHabits.end()) {
    return did_you_mean(std::string(found->second));
  }
  const std::string near = option.size() > 3 ? nearest(lower_case(option), known) : "";
  return near.empty() ? "" : did_you_mean(near);
}

}  // namespace parley::cli
