#include "tools/cli/line/typed_words.h"

#include <algorithm>
#include <cctype>

#include "tools/cli/line/habits.h"

namespace parley::cli {
namespace {

using Words = std::vector<std::string>;

bool is_option(const std::string& word) {
  if (word.size() < 2 || word[0] != '-') return false;
  return word[1] == '-' || std::isalpha(static_cast<unsigned char>(word[1])) != 0;
}

const OptionNode* option_of(const CommandNode& verb, const std::string& name) {
  for (const OptionNode& option : verb.options) {
    if (std::find(option.names.begin(), option.names.end(), name) != option.names.end()) {
      return &option;
    }
  }
  return nullptr;
}
const OptionNode* option_below(const CommandNode& verb, const std::string& name) {
  const OptionNode* found = option_of(verb, name);
  for (auto sub = verb.verbs.begin(); found == nullptr && sub != verb.verbs.end(); ++sub) {
    found = option_below(*sub, name);
  }
  return found;
}

class Teller {
 public:
  Teller(const CommandNode& tree, const Words& words) : path_{&tree}, words_(words) {}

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

  std::string name() const {
    std::string out;
    for (const std::string& verb : out_.verbs) out += (out.empty() ? "" : " ") + verb;
    return out;
  }
  // "parley put KEY VALUE"
  std::string usage() const {
    std::string out = "parley " + name();
    for (const std::string& text : path_.back()->texts) out += " " + text;
    return out;
  }

  void take_word(const std::string& word, bool is_literal) {
    const CommandNode& node = *path_.back();
    const auto verb = std::find_if(node.verbs.begin(), node.verbs.end(),
                                   [&word](const CommandNode& one) { return one.name == word; });
    if (!node.texts.empty() && (verb == node.verbs.end() || !out_.texts.empty())) {
      out_.texts.push_back(word);
      if (is_literal) ++out_.literal_texts;
      if (out_.texts.size() == node.texts_most + 1) {
        refuse("'" + word + "' is one word too many for `" + usage() +
               "`; quotes keep a text together");
      }
      return;
    }
    if (verb != node.verbs.end()) {
      path_.push_back(&*verb);
      out_.verbs.push_back(word);
    } else if (node.name == "login") {  // the word may be the password, so it is not shown
      refuse(
          "`login` takes no name or password here: it asks for the password, or reads it from "
          "standard input or --password-file");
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
  const OptionNode* find(const std::string& option) {
    for (auto verb = path_.rbegin(); verb != path_.rend(); ++verb) {
      if (const OptionNode* found = option_of(**verb, option)) return found;
    }
    return option_below(*path_.back(), option);
  }

  void unknown(const std::string& option) {
    Words known;
    for (const CommandNode* verb : path_) {
      for (const OptionNode& one : verb->options) {
        known.insert(known.end(), one.names.begin(), one.names.end());
      }
    }
    const bool elsewhere = option_below(*path_.front(), option) != nullptr;
    std::string why = elsewhere ? "`" + name() + "` takes no " + option
                                : "no option `" + option + "`" + option_hint(known, option);
    const bool may_be_text = !path_.back()->texts.empty() && !why.ends_with('?');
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
    const OptionNode* found = find(option);
    if (found == nullptr) return unknown(option);
    if (!found->takes_value) {
      out_.options.emplace_back(word, std::nullopt);
      if (option == "--then") out_.texts_before_then.push_back(out_.texts.size());
    } else if (equals != std::string::npos) {
      out_.options.emplace_back(option, word.substr(equals + 1));
    } else {
      take_value(option, *found);
    }
  }

  // Several may be joined, the last with its value: -yc2.
  void take_short(const std::string& word) {
    for (std::size_t i = 1; i < word.size(); ++i) {
      const std::string option = {'-', word[i]};
      if (option == "-h") return i + 1 == word.size() ? take_help() : unknown(word);
      const OptionNode* found = find(option);
      if (found == nullptr) return unknown(i == 1 ? word : option);
      if (!found->takes_value) {
        out_.options.emplace_back(option, std::nullopt);
        continue;
      }
      const std::string rest = word.substr(i + 1);
      if (rest.empty()) return take_value(option, *found);
      out_.options.emplace_back(option, rest.starts_with('=') ? rest.substr(1) : rest);
      return;
    }
  }

  void take_value(const std::string& option, const OptionNode& declared) {
    if (at_ < words_.size()) {
      out_.options.emplace_back(option, words_[at_++]);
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
                                  [&host](const CommandNode& one) { return one.name == host; });
    if (host.empty() || verb || is_option(host)) return;
    refuse("-h is help and takes no word; -e names the node to ask: -e " + host);
  }

  void check_whole() {
    const CommandNode& node = *path_.back();
    for (const auto& [option, value] : out_.options) {
      const std::string plain = option.substr(0, option.find('='));
      const bool of_verb = std::any_of(path_.begin(), path_.end(), [&](const CommandNode* verb) {
        return option_of(*verb, plain) != nullptr;
      });
      if (!of_verb && !out_.verbs.empty()) refuse("`" + name() + "` takes no " + plain);
    }
    if (out_.texts.size() < node.texts_least) {
      refuse(node.texts[out_.texts.size()] + " is required: `" + usage() + "`");
    }
    if (!node.wants_verb) return;
    std::string verbs;
    for (const CommandNode& verb : node.verbs) verbs += (verbs.empty() ? "" : ", ") + verb.name;
    refuse(name() + " wants one of " + verbs);
  }

  std::vector<const CommandNode*> path_;
  const Words& words_;
  std::size_t at_ = 0;
  TypedWords out_;
  bool bare_help_ = false;
};

}  // namespace

std::optional<std::string> TypedWords::value_of(const std::string& short_name,
                                                const std::string& long_name) const {
  for (auto option = options.rbegin(); option != options.rend(); ++option) {
    if (option->first == short_name || option->first == long_name) return option->second;
  }
  return std::nullopt;
}

TypedWords tell_apart(const CommandNode& tree, const Words& words) {
  return Teller(tree, words).run();
}

}  // namespace parley::cli
