#include "tools/daemon/daemon_config.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <map>
#include <ranges>

#include <filesystem>
#include "base/address.h"
#include "base/print_stderr.h"
#include "base/text.h"
#include "tools/daemon/config_file.h"
#include "tools/daemon/environment.h"
#include "tools/daemon/exit_code.h"
#include "tools/daemon/home_path.h"
#include "tools/daemon/machine/node_report.h"
#include "tools/help/help_format.h"

namespace parley::daemon {
namespace {

Error wrong(const Word& word, const std::string& why) { return invalid(word.source + " " + why); }
Error wrong(const Word& word, const Error& why) {
  return invalid(word.source + ": " + why.message);
}

Status apply_number(const Told& told, const char* name, const std::string& what, std::uint64_t most,
                    std::uint64_t& out, std::uint64_t least = 1) {
  const Word* word = told.find(name);
  if (word == nullptr) return Done{};
  const std::string_view text = trimmed(word->text);
  std::uint64_t value = 0;
  const auto end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, value);
  if (parsed.ec != std::errc{} || parsed.ptr != end || value < least || value > most) {
    return wrong(*word, "must be " + what + " in " + std::to_string(least) + ".." +
                            std::to_string(most) + ", not '" + word->text + "'");
  }
  out = value;
  return Done{};
}

Status apply_nodes(const Told& told, DaemonConfig& config) {
  const Word* word = told.find("nodes");
  if (word != nullptr && lower_case(trimmed(word->text)) == "auto") {
    config.nodes.reset();
    return Done{};
  }
  std::uint64_t count = 1;
  Status applied = apply_number(told, "nodes", "auto or a number", kMaxNodes, count);
  config.nodes = static_cast<NodeNumber>(count);
  return applied;
}

Status apply_ports(const Told& told, node::NodeConfig& node) {
  for (const auto& [name, port] :
       {std::pair{"client-port", &node.client_port}, std::pair{"peer-port", &node.peer_port},
        std::pair{"http-port", &node.http_port}}) {
    std::uint64_t value = *port;
    Status applied = apply_number(told, name, "a port", 65535, value);
    if (!applied) return applied;
    *port = static_cast<std::uint16_t>(value);
  }
  std::uint64_t api_port = node.api_port;
  Status applied = apply_number(told, "api-port", "a port", 65535, api_port, 0);
  if (!applied) return applied;
  node.api_port = static_cast<std::uint16_t>(api_port);
  node.api_port_asked = told.find("api-port") != nullptr;
  std::uint64_t redis_port = node.redis_port;
  applied = apply_number(told, "redis-port", "a port", 65535, redis_port, 0);
  if (!applied) return applied;
  node.redis_port = static_cast<std::uint16_t>(redis_port);
  return Done{};
}

Status apply_addresses(const Told& told, node::NodeConfig& node) {
  if (const Word* word = told.find("listen")) {
    if (parse_place(word->text, 0).ok()) {
      return wrong(*word, "is an address alone, not '" + word->text +
                              "': the ports are --client-port, --peer-port and --http-port");
    }
    // "::1:7400" was meant to have a port; "fd00::1:7400" may be the address of this machine.
    const std::string_view text = trimmed(word->text);
    const auto place = parse_place(text, node.client_port);
    if (!place && canonical_address(text.substr(0, text.rfind(':'))) == "::1") {
      return wrong(*word, place.error());
    }
    auto host = parse_host(text);
    if (!host) return wrong(*word, host.error());
    node.listen = std::move(*host);
  }
  if (const Word* word = told.find("advertise")) {
    auto place = parse_place(word->text, node.peer_port);
    if (!place) return wrong(*word, place.error());
    node.advertise = std::move(*place);
  }
  if (const Word* word = told.find("allowed-hosts")) {
    const Status allowed = node.allow_hosts(word->text);
    if (!allowed) return wrong(*word, allowed.error());
  }
  for (const Word& word : told.seeds) {
    const auto seeds = parse_places(word.text, node.peer_port);
    if (!seeds) return wrong(word, seeds.error());
    for (const Endpoint& seed : *seeds) {
      const bool known = std::find(node.seeds.begin(), node.seeds.end(), seed) != node.seeds.end();
      if (!known) node.seeds.push_back(seed);
    }
  }
  return Done{};
}

Status apply_tls_names(const Told& told, node::NodeConfig& node) {
  const Word* word = told.find("tls-name");
  if (word == nullptr) return Done{};
  for (const std::string& name : split_list(word->text)) {
    const std::string wildcard = name.starts_with("*.") ? "*." : "";
    const auto host = parse_host(name.substr(wildcard.size()));
    if (!host)
      return wrong(*word,
                   "takes host names and addresses without a scheme or port, not '" + name + "'");
    node.tls_names.push_back(wildcard + *host);
  }
  return Done{};
}

// A node that founds a cluster by itself, off loopback, is secured without any flag.
void choose_own_secret(DaemonConfig& config) {
  node::NodeConfig& node = config.node;
  if (!node.secret_file.empty() || node.insecure || is_loopback_address(node.listen)) return;
  std::error_code unknown;
  const std::string file = node.data_dir + "/secret";
  const bool founds = node.seeds.empty() &&
                      !std::filesystem::exists(node.data_dir + "/parley.db", unknown) &&
                      !std::filesystem::exists(node.data_dir + "/runs", unknown);
  config.has_own_secret = founds || std::filesystem::exists(file, unknown);
  if (config.has_own_secret) node.secret_file = file;
}

// What the service unit's LoadCredential has found counts unless another file is named.
void add_credential(const std::vector<std::string>& variables, Told& told) {
  constexpr std::string_view kFolder = "CREDENTIALS_DIRECTORY=";
  for (const std::string& variable : variables) {
    if (!variable.starts_with(kFolder)) continue;
    const std::string file = variable.substr(kFolder.size()) + "/parley.secret";
    std::error_code unknown;
    if (std::filesystem::exists(file, unknown))
      told.words.emplace("secret-file", Word{file, "the credential parley.secret"});
  }
}

Status apply_words(const Told& told, DaemonConfig& config) {
  node::NodeConfig& node = config.node;
  for (const auto& [name, value] :
       {std::pair{"cluster", &node.cluster}, std::pair{"rack", &node.rack},
        std::pair{"dc", &node.dc}, std::pair{"replace", &node.replace},
        std::pair{"name", &node.node_name}, std::pair{"console-token", &node.console_token}}) {
    if (const Word* word = told.find(name)) *value = trimmed(word->text);
  }
  for (const auto& [name, value] :
       {std::pair{"data-dir", &node.data_dir}, std::pair{"secret-file", &node.secret_file},
        std::pair{"tls-cert", &node.tls_cert}, std::pair{"tls-key", &node.tls_key}}) {
    const Word* word = told.find(name);
    if (word == nullptr) continue;
    auto path = home_path(word->text);
    if (!path) return wrong(*word, path.error());
    *value = std::move(*path);
  }
  if (const Word* word = told.find("conflict-rule")) {
    node.conflict_rule = membership::parse_conflict_rule(lower_case(trimmed(word->text)));
    if (!node.conflict_rule) return wrong(*word, "must be siblings or lww");
  }
  if (const Word* word = told.find("compatible-with")) {
    const auto release = membership::parse_release(trimmed(word->text));
    if (!release) {
      return wrong(*word, "must be " + membership::release_names() +
                              ": a node can keep to the formats of no other release");
    }
    node.features = membership::features_of(*release);
  }
  if (const Word* word = told.find("upgrade-without"))
    config.upgrade_without = split_list(word->text);
  if (const Word* word = told.find("wan-delay")) {
    const auto delay = parse_duration(word->text);
    if (!delay) return wrong(*word, delay.error());
    if (*delay > 1s) return wrong(*word, "must be at most 1s");
    node.wan_delay = *delay;
  }
  if (const Word* word = told.find("log-level")) {
    const std::map<std::string, LogLevel> levels = {{"debug", LogLevel::Debug},
                                                    {"info", LogLevel::Info},
                                                    {"warn", LogLevel::Warn},
                                                    {"warning", LogLevel::Warn},
                                                    {"error", LogLevel::Error}};
    const auto level = levels.find(lower_case(trimmed(word->text)));
    if (level == levels.end()) return wrong(*word, "must be debug, info, warn or error");
    config.log_level = level->second;
  }
  for (const auto& [name, value] :
       {std::pair{"found", &node.found}, std::pair{"allow-faults", &node.allow_faults},
        std::pair{"insecure", &node.insecure}, std::pair{"redis-compat", &node.redis_compat},
        std::pair{"redis-cluster", &node.redis_cluster}}) {
    const Word* word = told.find(name);
    if (word == nullptr) continue;
    const auto on = parse_switch(word->text);
    if (!on) return wrong(*word, on.error());
    *value = *on;
  }
  return Done{};
}

// A node knows only its flags and options. If the one that it names first came from a variable or
// the file, that place is named.
Error with_source(const Told& told, const std::string& message) {
  std::size_t first = message.npos;
  std::string out = message;
  const auto consider = [&](const std::string& name, const std::string& source, bool replaces) {
    const std::size_t at = message.find(name);
    if (at >= first || source.starts_with("--")) return;
    first = at;
    const bool is_subject = replaces && message.starts_with(name + " ");
    out = is_subject ? source + message.substr(name.size()) : source + ": " + message;
  };
  for (const auto& [name, word] : told.words) consider("--" + name, word.source, true);
  for (const OptionWord& option : std::views::reverse(told.options))
    consider(node::option_name(option.name), option.value.source, false);
  if (!told.seeds.empty()) consider(" seeds", told.seeds.back().source, false);
  return invalid(out);
}

// The table of docs/reference/options.md.
void print_options(const node::NodeConfig& node) {
  std::printf("| option | default | bounds | what it does |\n|---|---|---|---|\n");
  for (const OptionGroup* group : node.groups()) {
    for (const OptionBase* option : group->options()) {
      const std::string name = group->name() + "." + option->name();
      std::printf("| `%s` | %s | %s | %s |\n", name.c_str(), option->text().c_str(),
                  option->bounds_text().c_str(), option->doc().c_str());
    }
  }
}

// What CLI11 fills in.
struct Flags {
  std::map<std::string, std::string> texts;
  std::map<std::string, std::vector<std::string>> lists;
  std::map<std::string, bool> switches;
  std::string config_file;
  bool check_only = false, print_options = false;
};

void declare(CLI::App& app, Flags& flags) {
  app.set_help_flag("-h,--help", "Print this help and exit.");
  app.add_option("--config", flags.config_file, "Read settings from this TOML file.")
      ->type_name("FILE");
  for (const Setting& setting : all_settings()) {
    const std::string flag = "--" + setting.name;
    switch (setting.kind) {
      case Setting::Kind::Text:
      case Setting::Kind::Number:
      case Setting::Kind::NumberOrAuto:
        app.add_option(flag, flags.texts[setting.name], setting.doc)
            ->type_name(setting.placeholder);
        break;
      case Setting::Kind::Switch:
        app.add_flag(flag, flags.switches[setting.name], setting.doc);
        break;
      default:
        app.add_option(flag, flags.lists[setting.name], setting.doc)
            ->type_name(setting.placeholder)
            ->allow_extra_args(false);
    }
  }
  app.add_flag("--check-config", flags.check_only,
               "Check flags, variables and the file, and exit.");
  app.add_flag("--print-options", flags.print_options, "Print all tuning options and exit.");
  app.set_version_flag("--version", std::string("parleyd ") + PARLEY_VERSION)
      ->description("Print the version and exit.");
  app.footer(
      "Defaults are in brackets. A setting can also be an environment variable or a\n"
      "line of the file: --data-dir DIR is PARLEYD_DATA_DIR=DIR or data_dir = \"DIR\".\n"
      "Likewise, --set serve.drain=5s is PARLEYD_SERVE__DRAIN=5s, or drain = \"5s\" in\n"
      "the table [serve]. Flags override variables, and variables override the file.");
}

Result<Told> told_by(const CLI::App& app, const Flags& flags) {
  Told told;
  for (const Setting& setting : all_settings()) {
    const std::string flag = "--" + setting.name;
    const CLI::Option* option = app.get_option(flag);
    // An empty value is a script's unset variable: the default would not be what was meant.
    for (const std::string& value : option->results()) {
      if (trimmed(value).empty()) return invalid(flag + " must not be empty");
    }
    if (option->count() == 0) continue;
    if (setting.kind == Setting::Kind::Switch) {
      told.words[setting.name] = {flags.switches.at(setting.name) ? "true" : "false", flag};
    } else if (setting.kind == Setting::Kind::List) {
      Word& word = told.words[setting.name] = {"", flag};
      for (const std::string& value : flags.lists.at(setting.name)) word.text += value + ",";
    } else if (setting.kind == Setting::Kind::Seeds) {
      for (const std::string& value : flags.lists.at(setting.name)) {
        told.seeds.push_back({value, flag});
      }
    } else if (setting.kind == Setting::Kind::Options) {
      for (const std::string& value : flags.lists.at(setting.name)) {
        if (const Status read = read_options({value, flag}, told); !read) return read.error();
      }
    } else {
      told.words[setting.name] = {flags.texts.at(setting.name), flag};
    }
  }
  return told;
}

// Flags, then variables, then the file that either of them names.
Result<Told> gather(const CLI::App& app, const Flags& flags,
                    const std::vector<std::string>& variables, const node::NodeConfig& node) {
  std::vector<std::string> groups, options;
  for (const OptionGroup* group : node.groups()) groups.push_back(group->name());
  for (const auto& [name, value] : node.option_values()) options.push_back(name);
  auto told = told_by(app, flags);
  if (!told) return told;
  const auto environment = read_environment(variables, options);
  if (!environment) return environment.error();
  told->add_beneath(environment->told);
  if (app.get_option("--config")->count() > 0 && flags.config_file.empty()) {
    return invalid("--config must not be empty");
  }
  const std::string& said =
      flags.config_file.empty() ? environment->config_file : flags.config_file;
  if (said.empty()) return told;
  const auto path = home_path(said);
  if (!path) return invalid("--config: " + path.error().message);
  const auto file = read_config_file(*path, groups, options);
  if (!file) return file.error();
  told->add_beneath(*file);
  return told;
}

}  // namespace

Status apply(const Told& told, DaemonConfig& config) {
  node::NodeConfig& node = config.node;
  for (const auto step : {apply_ports, apply_addresses, apply_tls_names}) {
    if (Status applied = step(told, node); !applied) return applied;
  }
  if (Status applied = apply_words(told, config); !applied) return applied;
  if (Status applied = apply_nodes(told, config); !applied) return applied;
  config.advertise = node.advertise;
  config.console_token = node.console_token;
  Status counted = apply_number(told, "vnodes", "a number", 1024, node.vnodes);
  if (!counted) return counted;
  for (const OptionWord& option : told.options) {
    const Status set = node.set_option(option.name, option.value.text);
    if (!set) return wrong(option.value, set.error());
    config.typed_options.insert(node::option_name(option.name));
  }
  choose_own_secret(config);
  const Status sound = node.check();
  return sound ? sound : with_source(told, sound.error().message);
}

int read_command_line(int argc, char** argv, const std::vector<std::string>& variables,
                      DaemonConfig& config) {
  CLI::App app("parleyd: one node of a Parley cluster", "parleyd");
  app.formatter(help::help_format());
  Flags flags;
  declare(app, flags);
  try {
    app.parse(argc, argv);
  } catch (const CLI::Success& e) {
    return app.exit(e);
  } catch (const CLI::ParseError& e) {
    print_stderr("parleyd: %s\n", e.what());
    return kMisconfigured;
  }
  if (flags.print_options) {
    print_options(config.node);
    return 0;
  }
  config.check_only = flags.check_only;
  auto told = gather(app, flags, variables, config.node);
  if (told) add_credential(variables, *told);
  const Status done = told ? apply(*told, config) : Status(told.error());
  if (done) return -1;
  print_stderr("parleyd: %s\n", done.error().message.c_str());
  return kMisconfigured;
}

}  // namespace parley::daemon
