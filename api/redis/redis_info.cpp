// INFO: those sections and fields of Redis that have a meaning here.
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "api/redis/redis_commands.h"
#include "base/text.h"

namespace parley::api {
namespace {

// Libraries choose their commands by it. Those that are served have the forms of this version.
constexpr const char* kRedisVersion = "7.0.0";
// Monitors ask often, so only this many keys are counted. The estimate is right to about 1 %.
constexpr std::size_t kInfoSampleKeys = 10'000;

std::string info_line(const std::string& name, const std::string& value) {
  return name + ":" + value + "\r\n";
}

std::string info_line(const std::string& name, std::uint64_t value) {
  return info_line(name, std::to_string(value));
}

std::string metric_line(const RedisSession& session, const char* name, const char* metric) {
  const auto value = session.port.metrics.total(metric);
  return value ? info_line(name, std::to_string(std::llround(*value))) : "";
}

std::string server_info(const RedisSession& session) {
  const Duration uptime = session.access.loop().now() - session.port.opened;
  return info_line("redis_version", kRedisVersion) + info_line("redis_mode", "standalone") +
         info_line("server_name", "parley") + info_line("tcp_port", session.port.port) +
         info_line("uptime_in_seconds", std::to_string(uptime / 1s)) +
         info_line("uptime_in_days", std::to_string(uptime / 24h));
}

std::string clients_info(const RedisSession& session) {
  return metric_line(session, "connected_clients", "redis_connections") +
         info_line("maxclients", session.port.max_connections);
}

std::string memory_info(const RedisSession& session) {
  return metric_line(session, "used_memory", "process_resident_memory_bytes") +
         metric_line(session, "used_memory_rss", "process_resident_memory_bytes") +
         info_line("maxmemory", "0") + info_line("maxmemory_policy", "noeviction");
}

std::string stats_info(const RedisSession& session) {
  return info_line("total_connections_received", session.port.accepted) +
         metric_line(session, "total_commands_processed", "redis_commands_total") +
         metric_line(session, "rejected_connections", "redis_connections_refused_total") +
         metric_line(session, "total_error_replies", "redis_errors_total");
}

std::string errors_info(const RedisSession& session) {
  std::map<std::string, std::uint64_t> by_reason;
  for (const auto& entry : session.port.metrics.entries("redis_command_errors_total")) {
    by_reason[entry.labels.back().second] += entry.counter->value();
  }
  std::string text;
  for (const auto& [reason, count] : by_reason) {
    text += info_line("errorstat_" + reason, "count=" + std::to_string(count));
  }
  return text;
}

std::string parley_info(const RedisSession& session) {
  const auto view = session.access.view();
  std::string text =
      info_line("parley_version", PARLEY_VERSION) + info_line("loading", view ? "0" : "1");
  if (!view) return text;
  return text + info_line("node", to_text((*view)->self)) +
         info_line("members", (*view)->members.size());
}

struct InfoSection {
  const char* name;
  std::string (*lines)(const RedisSession&);
  Right right = Right::Observe;
};

constexpr InfoSection kInfoSections[] = {
    {"Server", server_info, Right::Login},
    {"Clients", clients_info},
    {"Memory", memory_info},
    {"Stats", stats_info},
    {"Replication", [](const RedisSession&) { return info_line("role", "master"); }, Right::Login},
    {"Errorstats", errors_info},
    {"Cluster", [](const RedisSession&) { return info_line("cluster_enabled", "0"); },
     Right::Login}};

// Clients send a plain INFO when they connect, so that one asks no other node and has no Keyspace.
void info_command(RedisSession& session, RedisCall&& call) {
  std::set<std::string> asked;
  for (std::size_t i = 1; i < call.words.size(); ++i) asked.insert(lower_case(call.words[i]));
  const bool all = asked.contains("all") || asked.contains("everything");
  const bool usual = all || asked.empty() || asked.contains("default");
  std::string text = "# Parley\r\n" + parley_info(session);
  for (const auto& [name, lines, right] : kInfoSections) {
    if (!session.access.permits(*session.caller, right)) continue;
    if (!usual && !asked.contains(lower_case(name))) continue;
    text += std::string("\r\n# ") + name + "\r\n" + lines(session);
  }
  const bool may_count =
      session.access.permits(*session.caller, Right::Read, session.terms.keyspace);
  if (!may_count || !session.access.view() || (!all && !asked.contains("keyspace"))) {
    return call.done(session.answer().bytes(text).take());
  }
  count_keys(session, std::move(call), kInfoSampleKeys,
             [text, out = session.answer()](const RedisCall& asker,
                                            const Result<std::int64_t>& keys) mutable {
               if (keys) text += "\r\n# Keyspace\r\n";
               if (keys && *keys > 0) {
                 text += info_line("db0", "keys=" + std::to_string(*keys) + ",expires=0,avg_ttl=0");
               }
               asker.done(out.bytes(text).take());
             });
}

}  // namespace

std::vector<RedisRow> info_commands() {
  return {{Right::Login,
           {"INFO", 1, kAnyNumber},
           info_command,
           "server",
           "Tells the state of this node."}};
}

}  // namespace parley::api
