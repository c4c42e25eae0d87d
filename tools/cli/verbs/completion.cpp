// `parley completion`: a script for bash or zsh that completes verbs, options and their values.
#include <cstdio>
#include <string>

#include "tools/cli/line/verb.h"

namespace parley::cli {
namespace {

// Only a cluster that the environment names is asked. Bash expands what it is to offer, so nothing
// but plain names may pass.
constexpr const char* kListKeyspaces =
    "_parley_keyspaces() {\n"
    "  [ -n \"${PARLEY_ENDPOINTS-}\" ] &&\n"
    "    \"$1\" keyspace list -o raw --timeout 500ms 2>/dev/null | grep -x '[a-z0-9_-]*' ||\n"
    "    echo default\n"
    "}\n";

struct Dialect {
  const char* head;
  const char* words;  // the typed words, the program's name being number 0, as ${words[@]}
  const char* offer;  // completes with the words in $1
  const char* files;
  const char* folders;
  const char* foot;
};

constexpr Dialect kBash = {
    "# Completion of parley for bash: source <(parley completion bash)\n",
    "  local typed=(\"${COMP_WORDS[@]}\") last=$COMP_CWORD\n",
    "_parley_offer() { COMPREPLY=($(compgen -W \"$1\" -- \"${COMP_WORDS[COMP_CWORD]}\")); }\n",
    "COMPREPLY=($(compgen -f -- \"${COMP_WORDS[COMP_CWORD]}\"))",
    "COMPREPLY=($(compgen -d -- \"${COMP_WORDS[COMP_CWORD]}\"))",
    "complete -F _parley parley\n"};

constexpr Dialect kZsh = {
    "#compdef parley\n"
    "# Completion of parley for zsh: source <(parley completion zsh), after compinit; or this "
    "text\n"
    "# as a file _parley in a folder of $fpath.\n",
    "  emulate -L zsh\n  setopt ksh_arrays\n"
    "  local -a typed\n  typed=(\"${words[@]}\")\n  local last=$((CURRENT - 1))\n",
    "_parley_offer() { local -a offered; offered=(${=1}); compadd -a offered; }\n",
    "_files",
    "_files -/",
    "if [ \"$funcstack[1]\" = _parley ]; then _parley \"$@\"; else compdef _parley parley; fi\n"};

std::string joined(const std::vector<std::string>& words) {
  std::string out;
  for (const std::string& word : words) out += (out.empty() ? "" : " ") + word;
  return out;
}

// Written while the tree is walked; a verb's place is "/hints/drop", the program's "".
struct Cases {
  const Dialect& dialect;
  std::string verbs, values, words;

  std::string offer_of(const Parameter& parameter) const {
    const std::string& type = parameter.type;
    if (type == "FILE" || type == "PROGRAM") return dialect.files;
    if (type == "DIRECTORY") return dialect.folders;
    if (type == "KEYSPACE") return R"sh(_parley_offer "$(_parley_keyspaces "${typed[0]}")")sh";
    const std::string said = joined(parameter.offers({}));
    return said.empty() ? ":" : "_parley_offer '" + said + "'";
  }

  void add(const Verb& node, const std::string& place, const std::string& inherited) {
    std::string options = inherited, plain;
    for (const Parameter& option : node.options) {
      options += (options.empty() ? "" : " ") + joined(option.names);
      if (option.is_flag) continue;
      std::string patterns;
      for (const std::string& name : option.names) {
        patterns += (patterns.empty() ? "" : "|") + place + "*:" + name;
      }
      values += "    " + patterns + ") " + offer_of(option) + "; return ;;\n";
    }
    for (const Verb& verb : node.verbs) {
      verbs += (verbs.empty() ? "" : "|") + place + "/" + verb.name;
      plain += (plain.empty() ? "" : " ") + verb.name;
      add(verb, place + "/" + verb.name, options);
    }
    const Parameter first = node.arguments.empty() ? Parameter{} : node.arguments.front();
    const std::string more = joined(first.offers({}));
    if (!more.empty()) plain += (plain.empty() ? "" : " ") + more;
    words += "    " + (place.empty() ? "''" : place) + ") plain='" + plain + "' options='" +
             options + "'";
    if (first.type == "FILE" || first.type == "KEYSPACE") {
      words += "; case \"${typed[last]}\" in -*) ;; *) " + offer_of(first) + "; return ;; esac";
    }
    if (first.type == "DIRECTORY") {
      // Unless the word may become an option or a verb.
      std::string others = "-*";
      for (const Verb& verb : node.verbs) others += "|''|" + verb.name.substr(0, 1) + "*";
      words += "; case \"${typed[last]}\" in " + others + ") ;; *) " + offer_of(first) +
               "; return ;; esac";
    }
    if (node.arguments.size() > 1 && !node.arguments.back().choices.empty()) {
      words += R"(; [ "${typed[last-1]}" = )" + node.name + " ] || plain='" +
               joined(node.arguments.back().choices) + "'";
    }
    words += " ;;\n";
  }
};

std::string script(const Dialect& dialect) {
  Cases cases{dialect, {}, {}, {}};
  cases.add(verb_tree(), "", "");
  return std::string(dialect.head) + dialect.offer + kListKeyspaces + "_parley() {\n" +
         dialect.words +
         "  local place='' i plain='' options=''\n"
         "  for ((i = 1; i < last; i++)); do\n"
         "    case \"$place/${typed[i]}\" in\n"
         "      " +
         cases.verbs +
         ") place=\"$place/${typed[i]}\" ;;\n"
         "    esac\n"
         "  done\n"
         "  case \"$place:${typed[last-1]}\" in\n" +
         cases.values +
         "  esac\n"
         "  case \"$place\" in\n" +
         cases.words +
         "  esac\n"
         "  case \"${typed[last]}\" in\n"
         "    -*) _parley_offer \"$options\" ;;\n"
         "    *) _parley_offer \"$plain\" ;;\n"
         "  esac\n"
         "}\n" +
         dialect.foot;
}

struct CompletionArgs {
  std::string shell;

  UsageError check(CommandLine&) const {
    if (shell == "bash" || shell == "zsh") return std::nullopt;
    return "completion is for bash or zsh, not '" + shell + "'";
  }
};

ExitCode print_completion(const CommandLine&, const CompletionArgs& args) {
  std::fputs(script(args.shell == "zsh" ? kZsh : kBash).c_str(), stdout);
  return kOk;
}

}  // namespace

void declare_completion(Verb& verb) {
  auto& args = verb.define("Print a Tab completion script for bash or zsh", print_completion);
  verb.argument("SHELL", args.shell, "The shell that will run the script").type = "bash|zsh";
}

}  // namespace parley::cli
