// SENTINEL and ROLE. Every node is a sentinel too, and the master has the name of the cluster.
#include <algorithm>

#include "api/redis/redis_commands.h"
#include "api/redis/redis_topology.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api {
namespace {

using InstanceFields = std::initializer_list<std::pair<std::string_view, std::string_view>>;

// Predis finds fields by their position, so an entry has all those of Redis 7, in its order. Times
// and offsets that no node measures are 0, and settings that none has are the defaults of Redis.
void describe_instance(const std::string& name, const RedisNode& node, std::string_view role,
                       InstanceFields of_role, RespAnswer& out) {
  const std::string port = std::to_string(node.at.port), id = redis_node_id(node.id);
  const InstanceFields common = {{"name", name},
                                 {"ip", node.at.address},
                                 {"port", port},
                                 {"runid", id},
                                 {"flags", role},
                                 {"link-pending-commands", "0"},
                                 {"link-refcount", "1"},
                                 {"last-ping-sent", "0"},
                                 {"last-ok-ping-reply", "0"},
                                 {"last-ping-reply", "0"},
                                 {"down-after-milliseconds", "30000"}};
  out.map(common.size() + of_role.size());
  for (const InstanceFields& fields : {common, of_role}) {
    for (const auto& [field, value] : fields) out.bytes(field).bytes(value);
  }
}

struct SentinelGroup {
  std::string name;
  std::vector<RedisNode> nodes;  // the master, and then its replicas
  NodeId self;

  const RedisNode& master() const { return nodes.front(); }
};

void sentinel_master_address(const SentinelGroup& group, RespAnswer& out) {
  out.array(2).bytes(group.master().at.address).bytes(std::to_string(group.master().at.port));
}

// The quorum is 1, since each node names the master by itself.
void sentinel_master(const SentinelGroup& group, RespAnswer& out) {
  const std::string others = std::to_string(group.nodes.size() - 1);
  describe_instance(group.name, group.master(), "master",
                    {{"info-refresh", "0"},
                     {"role-reported", "master"},
                     {"role-reported-time", "0"},
                     {"config-epoch", std::to_string(group.master().rank)},
                     {"num-slaves", others},
                     {"num-other-sentinels", others},
                     {"quorum", "1"},
                     {"failover-timeout", "180000"},
                     {"parallel-syncs", "1"}},
                    out);
}

void sentinel_masters(const SentinelGroup& group, RespAnswer& out) {
  sentinel_master(group, out.array(1));
}

void sentinel_replicas(const SentinelGroup& group, RespAnswer& out) {
  out.array(group.nodes.size() - 1);
  for (const RedisNode& node : std::span(group.nodes).subspan(1)) {
    describe_instance(to_text(node.at), node, "slave",
                      {{"info-refresh", "0"},
                       {"role-reported", "slave"},
                       {"role-reported-time", "0"},
                       {"master-link-down-time", "0"},
                       {"master-link-status", "ok"},
                       {"master-host", group.master().at.address},
                       {"master-port", std::to_string(group.master().at.port)},
                       {"slave-priority", "100"},
                       {"slave-repl-offset", "0"},
                       {"replica-announced", "1"}},
                      out);
  }
}

void sentinel_sentinels(const SentinelGroup& group, RespAnswer& out) {
  std::vector<RedisNode> others = group.nodes;
  std::erase_if(others, [&group](const RedisNode& node) { return node.id == group.self; });
  out.array(others.size());
  for (const RedisNode& node : others) {
    describe_instance(
        redis_node_id(node.id), node, "sentinel",
        {{"last-hello-message", "0"}, {"voted-leader", "?"}, {"voted-leader-epoch", "0"}}, out);
  }
}

void sentinel_check_quorum(const SentinelGroup& group, RespAnswer& out) {
  out.text("OK " + std::to_string(group.nodes.size()) +
           " usable Sentinels. Quorum and failover authorization can be reached");
}

void sentinel_my_id(const SentinelGroup& group, RespAnswer& out) {
  out.bytes(redis_node_id(group.self));
}

void sentinel_command(RedisSession& session, RedisCall&& call) {
  static const std::map<std::string, void (*)(const SentinelGroup&, RespAnswer&)> kAnswers = {
      {"GET-MASTER-ADDR-BY-NAME", sentinel_master_address},
      {"MASTER", sentinel_master},
      {"MASTERS", sentinel_masters},
      {"REPLICAS", sentinel_replicas},
      {"SLAVES", sentinel_replicas},
      {"SENTINELS", sentinel_sentinels},
      {"CKQUORUM", sentinel_check_quorum},
      {"MYID", sentinel_my_id}};
  const std::string what = capitals(call.words[1].substr(0, 64));
  const auto answer = kAnswers.find(what);
  if (answer == kAnswers.end()) {
    return session.refuse(call, "NOTSUPPORTED SENTINEL " + what +
                                    ": nodes choose the master by themselves; see parley status");
  }
  const bool takes_name = what != "MASTERS" && what != "MYID";
  if (call.words.size() != (takes_name ? 3U : 2U))
    return session.refuse(call, wrong_arguments("sentinel|" + what));
  const auto view = session.access.view();
  if (!view) return session.refuse(call, error_line(view.error(), ""));
  const SentinelGroup group{(*view)->cluster_name, redis_nodes(**view, RedisMode::Sentinel),
                            redis_self(**view)};
  RespAnswer out = session.answer();
  if (takes_name && call.words[2] != group.name) {
    if (what == "GET-MASTER-ADDR-BY-NAME") return call.done(out.no_array().take());
    return session.refuse(call, "ERR No such master with that name: it is called " + group.name);
  }
  if (group.nodes.empty()) return session.refuse(call, "NOTREADY: " + std::string(kNoMasterReason));
  answer->second(group, out);
  call.done(out.take());
}

void role_command(RedisSession& session, RedisCall&& call) {
  const RedisRole role = role_shown_to(session);
  RespAnswer out = session.answer();
  if (role.master) {
    out.array(5).bytes("slave").bytes(role.master->address).number(role.master->port);
    return call.done(out.bytes("connected").number(0).take());
  }
  out.array(3).bytes("master").number(0).array(role.replicas.size());
  for (const Endpoint& at : role.replicas)
    out.array(3).bytes(at.address).bytes(std::to_string(at.port)).bytes("0");
  call.done(out.take());
}

// StackExchange.Redis and Valkey GLIDE send no write to a replica, even if it is their only
// address. Before version 2.7 the former names itself only in the name of its connection.
bool writes_only_to_masters(const RedisTerms& terms) {
  return terms.library.starts_with("SE.Redis") || terms.library.starts_with("Glide") ||
         terms.name.find("(SE.Redis") != std::string::npos;
}

// Lettuce listens to its sentinels by this pattern. Other clients that use it expect only what
// programs publish.
bool is_sentinel_pattern(const RedisSession& session, ByteView pattern) {
  return session.terms.library.starts_with("Lettuce") && pattern == "*";
}

}  // namespace

RedisRole role_shown_to(const RedisSession& session) {
  const auto view = session.access.view();
  return view && !writes_only_to_masters(session.terms) ? redis_role(**view) : RedisRole{};
}

std::string keyspace_of_subscription(const RedisSession& session, const std::vector<Bytes>& words) {
  const auto may_read = [&session](const std::string& keyspace) {
    return session.access.permits(*session.caller, Right::Read, keyspace);
  };
  const bool is_sentinel = std::ranges::any_of(words, [&session](const Bytes& word) {
    return word == kSwitchMasterChannel || is_sentinel_pattern(session, word);
  });
  if (is_sentinel && !may_read(session.terms.keyspace) && session.redis_compat().value_or(false)) {
    for (unsigned database = 0; database < membership::kRedisDatabases; ++database) {
      if (std::string name = membership::redis_keyspace(database); may_read(name)) return name;
    }
  }
  return session.terms.keyspace;
}

Bytes encode_master_switch(const RedisSession& session, ByteView payload) {
  if (!session.subscriber) return {};
  RespAnswer out = session.answer();
  if (session.subscriber->has(pubsub::Match::Channel, Bytes(kSwitchMasterChannel)))
    out.push(3).bytes("message").bytes(kSwitchMasterChannel).bytes(payload);
  if (is_sentinel_pattern(session, "*") && session.subscriber->has(pubsub::Match::Pattern, "*"))
    out.push(4).bytes("pmessage").bytes("*").bytes(kSwitchMasterChannel).bytes(payload);
  return out.take();
}

std::vector<RedisRow> sentinel_commands() {
  return {{Right::Login,
           {"SENTINEL", 2, kAnyNumber},
           sentinel_command,
           "server",
           "Tells clients in Sentinel mode which node to use."},
          {Right::Login,
           {"ROLE", 1, 1},
           role_command,
           "server",
           "Tells whether this node is listed as the master or a replica. Both take writes."}};
}

}  // namespace parley::api
