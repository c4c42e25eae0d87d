#include "tools/cli/shell/shell_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdio>

#include "base/level_advice.h"
#include "base/option.h"
#include "base/print_stderr.h"
#include "base/split.h"
#include "base/text.h"
#include "tools/cli/line/completions.h"
#include "tools/cli/line/habits.h"
#include "tools/cli/line/level_word.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/shell/shell_words.h"
#include "tools/cli/verbs/machine_counts.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

std::string upper(std::string word) {
  for (char& c : word) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return word;
}

std::string level_text(const std::string& level) {
  return level.empty() ? "the keyspace's default" : level;
}

// nullptr: there is no verb of this name.
const VerbRow* row_named(const std::string& name) {
  const auto rows = verb_rows();
  const auto found = std::ranges::find(rows, name, &VerbRow::name);
  return found == rows.end() ? nullptr : &*found;
}

bool is_shell_verb(const std::string& name) {
  const VerbRow* row = row_named(name);
  return row != nullptr && row->is_in_shell();
}

// The whole names of the verbs that a shell also offers by their last word.
std::vector<std::vector<std::string>> shortcuts() {
  std::vector<std::vector<std::string>> out;
  for (const VerbRow& row : verb_rows()) {
    if (row.has(kShellShortcut)) out.push_back(split(row.name, " "));
  }
  return out;
}

}  // namespace

struct ShellSession::Command {
  const char* name;
  const char* usage;
  const char* doc;  // "": not in the list
  int (ShellSession::*run)(const Words&);
  std::vector<std::string> words;  // that may follow,
  std::string type;                // and what else, also after them: see Parameter::type
};

const std::vector<ShellSession::Command>& ShellSession::commands() {
  static const std::vector<Command> kCommands = {
      {"CONSISTENCY",
       "[READ|WRITE] [LEVEL|DEFAULT]",
       "show or set the levels",
       &ShellSession::consistency,
       {"READ", "WRITE", "DEFAULT"},
       "LEVEL"},
      {"CONTEXT",
       "[KEY | CLEAR]",
       "show kept contexts, or forget all",
       &ShellSession::context,
       {"CLEAR"},
       ""},
      {"KEYSPACE", "[NAME]", "show or set the keyspace", &ShellSession::use, {}, "KEYSPACE"},
      {"USE", "NAME", "set the keyspace", &ShellSession::use, {}, "KEYSPACE"},
      {"TRACING",
       "[ON|OFF]",
       "show when each replica answers",
       &ShellSession::tracing,
       {"ON", "OFF"},
       ""},
      {"SERIAL", "", "", &ShellSession::serial, {}, ""},
      {"HELP", "[VERB]", "show this list, or a verb's options", &ShellSession::help, {}, ""},
      {"EXIT", "", "leave, as QUIT and Ctrl-D do", &ShellSession::exit, {}, ""},
      {"QUIT", "", "", &ShellSession::exit, {}, ""}};
  return kCommands;
}

ShellSession::ShellSession(const CommandLine& shell, bool input_taken)
    : shell_(shell),
      input_taken_(input_taken),
      keyspace_(shell.keyspace),
      read_level_(shell.level),
      write_level_(shell.level),
      tracing_(shell.trace) {}

int ShellSession::greet() {
  const auto client = client_for(shell_);
  if (!client) return fail(shell_, client.error());
  const auto status = (*client)->status();
  if (!status) return failed(shell_, status.error());
  const auto machines = machines_of(*status);
  const auto up =
      std::ranges::count_if(machines, [](const auto& one) { return one.nodes_up() > 0; });
  print_stderr("cluster %s: %td of %zu %s up. help lists what there is, exit ends.\n",
               status->cluster_name.c_str(), up, machines.size(), unit_of(*status));
  learn_keyspaces(**client);
  return kOk;
}

// For completion only, so it is no error if the node or the user cannot list them.
void ShellSession::learn_keyspaces(client::Client& client) {
  const auto list = client.keyspaces();
  if (!list) return;
  keyspaces_.clear();
  for (const auto& keyspace : list->keyspaces) keyspaces_.insert(keyspace.name);
}

Verb ShellSession::tree() {
  Verb tree = verb_tree();
  std::erase_if(tree.verbs, [](const Verb& verb) { return !verb.row.is_in_shell(); });
  const std::vector<Verb> verbs = tree.verbs;
  for (const Words& shortcut : shortcuts()) {
    const Verb* verb = &tree;
    for (const std::string& name : shortcut) verb = verb->find(name);
    tree.verbs.push_back(Verb(*verb));
  }
  for (const Command& command : commands()) {
    Verb node;
    node.name = command.name;
    if (!command.type.empty()) node.optional_argument("", {}, "").type = command.type;
    for (const std::string& word : command.words) {
      Verb more;
      more.name = word;
      more.arguments = node.arguments;
      node.verbs.push_back(std::move(more));
    }
    if (node.name == "HELP") node.verbs = verbs;
    // `consistency` and `keyspace` are both: what follows says which.
    for (Verb& verb : tree.verbs) {
      if (upper(verb.name) != node.name) continue;
      verb.verbs.insert(verb.verbs.end(), node.verbs.begin(), node.verbs.end());
      verb.arguments = node.arguments;
    }
    tree.verbs.push_back(std::move(node));
  }
  return tree;
}

std::vector<std::string> ShellSession::complete(const std::string& text,
                                                std::string& prefix) const {
  const std::size_t begin = text.find_last_of(" \t") + 1;  // 0 where there is none
  prefix = text.substr(begin);
  if (text.find_first_of("'\"\\") != std::string::npos) return {};  // quotes: not a plain word
  return completions(tree(), split(text.substr(0, begin), " \t"), prefix,
                     {keyspaces_.begin(), keyspaces_.end()});
}

int ShellSession::run(const std::string& line) {
  auto words = shell_words(line);
  if (!words) return refuse(words.error().message);
  if (words->empty()) return kOk;
  const std::string name = upper(words->front());
  const bool names_verb = words->size() > 1 && is_shell_verb(lower_case(name) + " " + (*words)[1]);
  for (const Command& command : commands()) {
    if (name == command.name && !names_verb) return (this->*command.run)(*words);
  }
  words->front() = lower_case(words->front());
  for (const Words& shortcut : shortcuts()) {
    if (words->front() != shortcut.back()) continue;
    words->insert(words->begin(), shortcut.begin(), shortcut.end() - 1);
  }
  return run_verb(std::move(*words));
}

// --- verbs of the command line ---

int ShellSession::run_verb(Words words) {
  if (const VerbRow* row = row_named(words.front()); row != nullptr && row->has(kRunsProgram)) {
    return refuse("'" + words.front() + "' runs a program, so it is not for this shell");
  }
  if (!words.front().starts_with("-") && !is_shell_verb(words.front())) {
    return refuse("'" + words.front() + "' is nothing that this shell knows" +
                  verb_hint(tree(), {}, words.front(), {words.begin() + 1, words.end()}) +
                  " (help lists what is)");
  }
  static constexpr const char* kForms[] = {"table", "json", "raw"};
  std::string endpoints;
  for (const std::string& one : shell_.endpoints) endpoints += (endpoints.empty() ? "" : ",") + one;
  Words all = {"-o", kForms[static_cast<std::size_t>(shell_.output)], "-e", endpoints};
  if (shell_.timeout_given) all.insert(all.end(), {"--timeout", duration_text(shell_.timeout)});
  all.insert(all.end(), words.begin(), words.end());
  CommandLine line;
  line.credentials = shell_.credentials;
  line.dc = shell_.dc;
  line.keyspace = keyspace_;
  line.input_taken = input_taken_;
  line.trace = tracing_;
  line.contexts = contexts_;
  line.shell_output = shell_.output;
  if (const auto ended = read_command_line(all, line)) return *ended;
  if (!line.verb.is_in_shell()) {
    return refuse(fmt::format("'{}' is not for a shell", line.verb.name));
  }
  if (line.shell_refusal) return refuse(*line.shell_refusal);
  const auto client = client_for(line);
  if (!client) return fail(line, client.error());
  if (line.level.empty()) line.level = line.writes ? write_level_ : read_level_;
  const ExitCode code = line.run(*client, line);
  if (code == kOk && line.verb.has(kKeyspaceNames)) learn_keyspaces(**client);
  once_.reset();
  return exit_code_when_printed(line, code);
}

// Other endpoints or another deadline are for the one line that names them.
Result<client::Client*> ShellSession::client_for(const CommandLine& line) {
  const bool as_usual = line.endpoints == shell_.endpoints && line.timeout == shell_.timeout &&
                        line.credentials == shell_.credentials && line.dc == shell_.dc &&
                        !line.verb.has(kStreams);
  auto& place = as_usual ? client_ : once_;
  if (place == nullptr) {
    client::ClientOptions options = client_options(line);
    options.learn_ring = line.verb.has(kStreams);
    auto made = client::Client::make(std::move(options));
    if (!made) return made.error();
    place = std::move(*made);
  }
  return place.get();
}

// --- commands about the session ---

int ShellSession::consistency(const Words& words) {
  Words rest(words.begin() + 1, words.end());
  const bool read_only = !rest.empty() && upper(rest.front()) == "READ";
  const bool write_only = !rest.empty() && upper(rest.front()) == "WRITE";
  if (read_only || write_only) rest.erase(rest.begin());
  if (rest.size() > 1) return refuse("CONSISTENCY takes [READ|WRITE] [LEVEL|DEFAULT]");
  if (!rest.empty()) {
    const bool usual = lower_case(rest.front()) == "default";
    const auto level = usual ? Result<std::string>("") : level_word(rest.front());
    if (!level_advice(lower_case(rest.front())).empty())
      return refuse("CONSISTENCY: " + level.error().message);
    if (!level) {
      return refuse("CONSISTENCY: '" + rest.front() +
                    "' is none of serial, all, quorum, local_quorum, each_quorum, one, any, a "
                    "number from 1 on, DEFAULT");
    }
    if (!write_only) read_level_ = *level;
    if (!read_only) write_level_ = *level;
  }
  if (shell_.output == OutputForm::Json) {
    print_json({{"read", level_json(read_level_)}, {"write", level_json(write_level_)}});
  } else {
    if (!write_only) print_line("read " + level_text(read_level_));
    if (!read_only) print_line("write " + level_text(write_level_));
  }
  return kOk;
}

int ShellSession::context(const Words& words) {
  if (words.size() > 2) return refuse("CONTEXT takes [KEY | CLEAR]");
  if (words.size() == 2 && words[1] == "CLEAR") {
    contexts_->clear();
    return kOk;
  }
  if (words.size() == 2) return print_context(words[1]);
  std::vector<std::vector<std::string>> rows = {{"KEYSPACE", "KEY", "BYTES"}};
  Json kept = Json::array();
  for (const auto& entry : contexts_->newest_first()) {
    const std::string key = is_utf8(entry.key) ? entry.key : "0x" + to_hex(entry.key);
    rows.push_back({entry.keyspace, key, std::to_string(entry.context.size())});
    kept.push_back(
        {{"keyspace", entry.keyspace}, {"key", key}, {"context", to_base64url(entry.context)}});
  }
  if (shell_.output == OutputForm::Json)
    print_json({{"contexts", std::move(kept)}});
  else
    print_table(rows);
  return kOk;
}

int ShellSession::print_context(const Bytes& key) {
  const Bytes* kept = contexts_->find(keyspace_, key);
  if (shell_.output == OutputForm::Json) {
    print_json({{"context", kept == nullptr ? Json(nullptr) : Json(to_base64url(*kept))}});
  } else if (kept != nullptr) {
    print_line(to_base64url(*kept));
  }
  if (kept != nullptr) return kOk;
  print_stderr("parley: no context is kept for this key: get it first\n");
  return kNegative;
}

int ShellSession::use(const Words& words) {
  if (words.size() > 2) return refuse("KEYSPACE takes one NAME");
  if (words.size() == 1) {
    print_line(keyspace_);
    return kOk;
  }
  CommandLine line = shell_;
  const auto client = client_for(line);
  if (!client) return fail(line, client.error());
  const auto found = (*client)->keyspace(words[1]);
  if (!found) return failed(line, found.error());
  keyspace_ = found->name;
  keyspaces_.insert(found->name);
  return kOk;
}

int ShellSession::tracing(const Words& words) {
  const std::string word = words.size() == 2 ? upper(words[1]) : "";
  if (words.size() > 2 || (words.size() == 2 && word != "ON" && word != "OFF")) {
    return refuse("TRACING takes [ON|OFF]");
  }
  if (words.size() == 2) tracing_ = word == "ON";
  if (shell_.output == OutputForm::Json)
    print_json({{"tracing", tracing_}});
  else
    print_line(tracing_ ? "tracing on" : "tracing off");
  return kOk;
}

int ShellSession::serial(const Words&) {
  return refuse(
      "there is no SERIAL CONSISTENCY: conditions are always serial, and CONSISTENCY serial sets "
      "the level of other requests");
}

int ShellSession::exit(const Words&) {
  ended_ = true;
  return kOk;
}

int ShellSession::help(const Words& words) {
  if (words.size() > 1) {
    Words verb(words.begin() + 1, words.end());
    verb.push_back("--help");
    return run_verb(std::move(verb));
  }
  std::vector<std::vector<std::string>> rows;
  for (const Command& command : commands()) {
    if (*command.doc == '\0') continue;
    rows.push_back({std::string(command.name) + " " + command.usage, command.doc});
  }
  std::set<std::string> names;
  for (const Verb& verb : verb_tree().verbs) {
    if (verb.row.is_in_shell() && !verb.row.has(kUnlisted)) names.insert(verb.name);
  }
  std::string text = "Verbs of the command line:\n ";
  std::size_t column = 1;
  for (const std::string& name : names) {
    if (column + name.size() + 1 > 78) {
      text += "\n ";
      column = 1;
    }
    text += " " + name;
    column += name.size() + 1;
  }
  for (const Words& shortcut : shortcuts()) text += " " + shortcut.back();
  text += "\n'help get' or 'get --help' shows a verb's options.\n\nShell commands:\n";
  std::string table = table_text(rows);
  for (std::size_t at = 0; at < table.size();) {
    const std::size_t end = table.find('\n', at);
    text += "  " + table.substr(at, end - at) + "\n";
    at = end + 1;
  }
  std::fputs(text.c_str(), stdout);
  return kOk;
}

int ShellSession::refuse(const std::string& why) const {
  return print_usage_error(shell_.output, why);
}

}  // namespace parley::cli
