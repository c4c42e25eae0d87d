#include "tools/cli/line/typed_words.h"

#include <algorithm>
#include <cctype>

#include "tools/cli/line/habits.h"
#include "tools/cli/line/verb.h"

namespace parley::cli {
namespace {

using Words = std::vector<std::string>;

bool is_option(const std::string& word) {
  if (word.size() < 2 || word[0] != '-') return false;
  return word[1] == '-' || std::isalpha(static_cast<unsigned char>(word[1])) != 0;
}

class Teller {
 public:
  Teller(const Verb& tree, const Words& words) : path_{&tree}, words_(words) {}

  TypedWords run() {
    for (bool ended = false; at_ < words_.size();) {
      const std::string& word = words_[at_++];
      if (!ended && word == "--")
        ended = true;
      else if (ended || !is_option(word))
        take_word(word, ended);
      else if (word.starts_with("--"))
        take_long(word);
      else
        take_short(word);
    }
    if (!out_.help && !out_.version) check_whole();
    if (out_.help && bare_help_) out_.wrong.reset();
    return std::move(out_);
  }

 private:
  void refuse(const std::string& why) {
    if (!out_.wrong) out_.wrong = why;
  }

  void add(const std::string& option, std::string value) {
    out_.options.push_back({option, std::move(value), out_.texts.size()});
  }

  std::string name() const {
    std::string out;
    for (const std::string& verb : out_.verbs) out += (out.empty() ? "" : " ") + verb;
    return out;
  }
  // "parley put KEY VALUE"
  std::string usage() const {
    std::string out = "parley " + name();
    for (const Parameter& argument : path_.back()->arguments) out += " " + argument.usage();
    return out;
  }

  void take_word(const std::string& word, bool is_literal) {
    const Verb& node = *path_.back();
    const auto verb = std::find_if(node.verbs.begin(), node.verbs.end(),
                                   [&word](const Verb& one) { return one.name == word; });
    if (!node.arguments.empty() && (verb == node.verbs.end() || !out_.texts.empty())) {
      out_.texts.push_back(word);
      if (is_literal) ++out_.literal_texts;
      if (!node.arguments.back().target.is_list && out_.texts.size() > node.arguments.size()) {
        refuse("'" + word + "' is one argument too many for `" + usage() +
               "`; quotes keep a text together");
      }
      return;
    }
    if (verb != node.verbs.end()) {
      path_.push_back(&*verb);
      out_.verbs.push_back(word);
    } else if (node.stray_word_refusal != nullptr) {
      refuse(node.stray_word_refusal);
    } else if (node.verbs.empty()) {
      refuse("`" + name() + "` takes no '" + word + "'");
    } else {
      const Words after(words_.begin() + static_cast<std::ptrdiff_t>(at_), words_.end());
      const std::string whole = name() + (out_.verbs.empty() ? "" : " ") + word;
      const std::string hint = verb_hint(*path_.front(), out_.verbs, word, after);
      const std::string help =
          " (`parley help" + (out_.verbs.empty() ? "" : " " + name()) + "` lists them)";
      refuse("no verb `" + whole + "`" + hint + (hint.starts_with(':') ? "" : help));
    }
  }

  // Those of the verbs so far, or of one that may follow.
  const Parameter* find(const std::string& option) {
    for (auto verb = path_.rbegin(); verb != path_.rend(); ++verb) {
      if (const Parameter* found = (*verb)->find_option(option)) return found;
    }
    return path_.back()->find_option_below(option);
  }

  void unknown(const std::string& option) {
    Words known;
    for (const Verb* verb : path_) {
      for (const Parameter& one : verb->options) {
        known.insert(known.end(), one.names.begin(), one.names.end());
      }
    }
    const bool elsewhere = path_.front()->find_option_below(option) != nullptr;
    std::string why = elsewhere ? "`" + name() + "` takes no " + option
                                : "no option `" + option + "`" + option_hint(known, option);
    const auto& arguments = path_.back()->arguments;
    if ((option == "--ttl" || option == "--expires-at") && !arguments.empty() &&
        arguments.front().names.front() == "KEY") {
      return refuse(why + ": parley expire KEY 1h sets the TTL of any key, also of a CRDT");
    }
    const bool may_be_text = !arguments.empty() && !why.ends_with('?');
    if (may_be_text) why += " (a text that begins with - goes behind --)";
    refuse(why);
  }

  void take_long(const std::string& word) {
    const auto equals = word.find('=');
    const std::string option = word.substr(0, equals);
    if (option == "--help") {
      out_.help = bare_help_ = true;
      return;
    }
    if (option == "--version") {
      out_.version = true;
      return;
    }
    const Parameter* found = find(option);
    if (found == nullptr) return unknown(option);
    const std::string value = equals == std::string::npos ? "" : word.substr(equals + 1);
    if (found->is_flag) return add(option, value.empty() ? "true" : value);
    return equals == std::string::npos ? take_value(option, *found) : add(option, value);
  }

  // Several may be joined, the last with its value: -yc2.
  void take_short(const std::string& word) {
    for (std::size_t i = 1; i < word.size(); ++i) {
      const std::string option = {'-', word[i]};
      if (option == "-h") return i + 1 == word.size() ? take_help() : unknown(word);
      const Parameter* found = find(option);
      if (found == nullptr) return unknown(i == 1 ? word : option);
      if (found->is_flag) {
        add(option, "true");
        continue;
      }
      const std::string rest = word.substr(i + 1);
      if (rest.empty()) return take_value(option, *found);
      return add(option, rest.starts_with('=') ? rest.substr(1) : rest);
    }
  }

  void take_value(const std::string& option, const Parameter& declared) {
    if (at_ < words_.size()) {
      add(option, words_[at_++]);
    } else {
      refuse(option + " wants " + (declared.type.empty() ? "a value" : declared.type) +
             " after it");
    }
  }

  // In other programs -h names a host. Help is no answer to such a line: a health check would
  // always be green.
  void take_help() {
    out_.help = true;
    const std::string host = at_ < words_.size() ? words_[at_] : "";
    const auto& verbs = path_.back()->verbs;
    const bool verb = std::any_of(verbs.begin(), verbs.end(),
                                  [&host](const Verb& one) { return one.name == host; });
    if (host.empty() || verb || is_option(host)) return;
    refuse("-h is help and takes no value; -e names the node to ask: -e " + host);
  }

  void check_whole() {
    const Verb& node = *path_.back();
    for (const TypedOption& option : out_.options) {
      const bool of_verb = std::any_of(path_.begin(), path_.end(), [&](const Verb* verb) {
        return verb->find_option(option.name) != nullptr;
      });
      if (!of_verb && !out_.verbs.empty()) refuse("`" + name() + "` takes no " + option.name);
    }
    const std::size_t given = out_.texts.size();
    if (given < node.arguments.size() && node.arguments[given].is_required) {
      refuse(node.arguments[given].usage() + " is required: `" + usage() + "`");
    }
    if (!node.wants_verb) return;
    std::string verbs;
    for (const Verb& verb : node.verbs) verbs += (verbs.empty() ? "" : ", ") + verb.name;
    refuse(name() + " wants one of " + verbs);
  }

  std::vector<const Verb*> path_;
  const Words& words_;
  std::size_t at_ = 0;
  TypedWords out_;
  bool bare_help_ = false;
};

}  // namespace

std::optional<std::string> TypedWords::value_of(const std::string& short_name,
                                                const std::string& long_name) const {
  for (auto option = options.rbegin(); option != options.rend(); ++option) {
    if (option->name == short_name || option->name == long_name) return option->value;
  }
  return std::nullopt;
}

TypedWords tell_apart(const Verb& tree, const Words& words) { return Teller(tree, words).run(); }

}  // namespace parley::cli
