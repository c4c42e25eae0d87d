#include "tools/daemon/reload.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/server_output.h"

namespace parley::daemon {
namespace {

// Read from the NodeConfig whenever they count, and by one floor only. The others went into
// something that was built at the start, or were told to other nodes (docs/reference/options.md).
constexpr std::array<std::string_view, 34> kLive = {"serve.max_connections",
                                                    "serve.first_message_timeout",
                                                    "serve.message_timeout",
                                                    "serve.send_timeout",
                                                    "serve.max_timeout",
                                                    "serve.drain",
                                                    "rpc.dial_timeout",
                                                    "rpc.max_unsent_bytes",
                                                    "rpc.max_calls",
                                                    "membership.sync_interval",
                                                    "membership.max_clock_offset",
                                                    "membership.check_room",
                                                    "replication.max_key_bytes",
                                                    "replication.replica_timeout",
                                                    "replication.read_hedge",
                                                    "replication.forward_hedge",
                                                    "replication.max_hint_bytes",
                                                    "replication.max_hint_age",
                                                    "replication.max_in_flight",
                                                    "replication.max_write_bytes",
                                                    "replication.slow_request",
                                                    "replication.slow_disk",
                                                    "replication.max_sweep_rate",
                                                    "repair.min_copy_rate",
                                                    "repair.min_hint_rate",
                                                    "repair.max_rate",
                                                    "repair.call_timeout",
                                                    "repair.batch_bytes",
                                                    "repair.list_keys",
                                                    "repair.max_background_repairs",
                                                    "repair.hint_retry",
                                                    "repair.hint_batches_in_flight",
                                                    "purge.after",
                                                    "log-level"};

using ShownSetting = std::pair<std::string, std::string>;

std::string text_of(LogLevel level) {
  constexpr std::array kNames = {"debug", "info", "warn", "error", "off"};
  return kNames.at(static_cast<std::size_t>(level));
}

std::string comma_separated(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? "" : ",") + name;
  return out;
}

// Everything that can be said, in one order for every DaemonConfig.
std::vector<ShownSetting> settings_of(const DaemonConfig& config) {
  const node::NodeConfig& node = config.node;
  std::string seeds;
  for (const Endpoint& seed : node.seeds) seeds += (seeds.empty() ? "" : ",") + to_text(seed);
  std::vector<ShownSetting> out = {
      {"log-level", text_of(config.log_level)},
      {"data-dir", node.data_dir},
      {"listen", node.listen},
      {"advertise", config.advertise ? to_text(*config.advertise) : ""},
      {"client-port", std::to_string(node.configured_client_port())},
      {"peer-port", std::to_string(node.peer_port)},
      {"http-port", std::to_string(node.http_port)},
      {"api-port", std::to_string(node.api_port)},
      {"redis-port", std::to_string(node.redis_port)},
      {"allowed-hosts", comma_separated(node.allowed_hosts)},
      {"seeds", seeds},
      {"found", node.found ? "true" : "false"},
      {"name", node.node_name},
      {"replace", node.replace},
      {"cluster", node.cluster},
      {"upgrade-without", comma_separated(config.upgrade_without)},
      {"compatible-with", node.features == membership::kFeatures
                              ? ""
                              : name_of(membership::newest_formats(node.features))},
      {"conflict-rule", node.conflict_rule ? membership::to_text(*node.conflict_rule) : ""},
      {"redis-cluster", node.redis_cluster ? "true" : "false"},
      {"redis-compat", node.redis_compat ? "true" : "false"},
      {"rack", node.rack},
      {"dc", node.dc},
      {"nodes", config.nodes ? std::to_string(*config.nodes) : "auto"},
      {"vnodes", std::to_string(node.vnodes)},
      {"allow-faults", node.allow_faults ? "true" : "false"},
      {"wan-delay", duration_text(node.wan_delay)},
      {"console-token", config.console_token},
      {"secret-file", node.secret_file},
      {"tls-name", comma_separated(node.tls_names)},
      {"tls-cert", node.tls_cert},
      {"tls-key", node.tls_key},
      {"insecure", node.insecure ? "true" : "false"}};
  for (const OptionGroup* group : node.groups()) {
    for (const OptionBase* option : group->options()) {
      out.emplace_back(group->name() + "." + option->name(), option->text());
    }
  }
  return out;
}

}  // namespace

void take_changes(DaemonConfig& running, const DaemonConfig& read, const Logger& log) {
  // What is said here is to be seen with either level.
  set_log_level(std::min(running.log_level, read.log_level));
  const auto before = settings_of(running), after = settings_of(read);
  std::size_t changed = 0, waiting = 0;
  for (std::size_t i = 0; i < before.size(); ++i) {
    const auto& [name, from] = before[i];
    const std::string& to = after[i].second;
    if (from == to) continue;
    const bool live = std::find(kLive.begin(), kLive.end(), name) != kLive.end();
    if (live && name.find('.') != std::string::npos) (void)running.node.set_option(name, to);
    if (live) {
      log.info("daemon.option_changed", {{"option", name}, {"from", from}, {"to", to}});
      ++changed;
    } else if (name == "console-token" || name == "secret-file" || name == "tls-key") {
      // The value is a secret, or may be one by mistake.
      log.warn("daemon.needs_restart", {{"option", name}});
      ++waiting;
    } else {
      log.warn("daemon.needs_restart", {{"option", name}, {"from", from}, {"to", to}});
      ++waiting;
    }
  }
  log.info("daemon.reloaded", {{"changed", changed}, {"need_restart", waiting}});
  running.typed_options = read.typed_options;
  running.log_level = read.log_level;
  set_log_level(running.log_level);
}

}  // namespace parley::daemon
