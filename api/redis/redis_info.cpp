// INFO: those sections and fields of Redis that have a meaning here.
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "api/redis/redis_commands.h"
#include "base/text.h"
#include "membership/layout/keyspace_edits.h"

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
  return info_line("redis_version", kRedisVersion) + info_line("redis_mode", session.port.mode()) +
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

std::string replication_info(const RedisSession& session) {
  const RedisRole role = role_shown_to(session);
  std::string text = info_line("role", role.master ? "slave" : "master");
  if (role.master) {
    text += info_line("master_host", role.master->address) +
            info_line("master_port", role.master->port) + info_line("master_link_status", "up") +
            info_line("master_sync_in_progress", "0") + info_line("slave_repl_offset", "0") +
            info_line("slave_read_only", "0");
  }
  text += info_line("connected_slaves", role.replicas.size());
  for (std::size_t i = 0; i < role.replicas.size(); ++i) {
    const Endpoint& at = role.replicas[i];
    text += info_line(
        "slave" + std::to_string(i),
        "ip=" + at.address + ",port=" + std::to_string(at.port) + ",state=online,offset=0,lag=0");
  }
  return text + info_line("master_repl_offset", "0");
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
  if ((*view)->has_dcs()) text += info_line("dc", (*view)->dc_name((*view)->self_dc));
  return text + info_line("node", to_text((*view)->self)) +
         info_line("members", (*view)->members.size());
}

struct InfoSection {
  const char* name;
  std::string (*lines)(const RedisSession&);
  Right right = Right::Observe;
};

constexpr InfoSection kInfoSections[] = {{"Server", server_info, Right::Login},
                                         {"Clients", clients_info},
                                         {"Memory", memory_info},
                                         {"Stats", stats_info},
                                         {"Replication", replication_info, Right::Login},
                                         {"Errorstats", errors_info},
                                         {"Cluster",
                                          [](const RedisSession& session) {
                                            return info_line("cluster_enabled",
                                                             session.port.is_cluster ? "1" : "0");
                                          },
                                          Right::Login}};

struct KeyCounts {
  RedisCall call;
  std::string text;  // of the other sections
  RespAnswer out;
  std::size_t left = 0;
  std::map<unsigned, std::int64_t> keys = {};  // by database
  bool failed = false;

  // A database without a line is empty, so the section is whole or left out.
  void add(unsigned database, const Result<std::int64_t>& counted) {
    failed = failed || !counted;
    if (counted && *counted > 0) keys[database] = *counted;
    if (--left > 0) return;
    std::string section = "\r\n# Keyspace\r\n";
    for (const auto& [number, count] : keys) {
      section += info_line("db" + std::to_string(number),
                           "keys=" + std::to_string(count) + ",expires=0,avg_ttl=0");
    }
    call.done(out.bytes(failed ? text : text + section).take());
  }
};

// Answers with the text, and the sizes of the databases that the user may read.
void add_keyspaces(RedisSession& session, RedisCall&& call, std::string text) {
  const auto view = session.access.view();
  const unsigned databases = !view ? 0 : (*view)->redis_compat ? membership::kRedisDatabases : 1;
  std::map<unsigned, kv::Plan> plans;
  for (unsigned database = 0; database < databases; ++database) {
    const std::string name = membership::redis_keyspace(database);
    if ((*view)->keyspace(name) == nullptr) continue;
    if (!session.access.permits(*session.caller, Right::Read, name)) continue;
    const auto plan = session.plan_in(name, call, kv::Operation::Scan);
    if (!plan) return;
    plans.emplace(database, *plan);
  }
  if (plans.empty()) return call.done(session.answer().bytes(text).take());
  const auto counts = std::make_shared<KeyCounts>(
      KeyCounts{std::move(call), std::move(text), session.answer(), plans.size()});
  for (const auto& [database, plan] : plans) {
    count_keys(session, plan, kInfoSampleKeys, std::bind_front(&KeyCounts::add, counts, database));
  }
}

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
  if (all || asked.contains("keyspace"))
    return add_keyspaces(session, std::move(call), std::move(text));
  call.done(session.answer().bytes(text).take());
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
