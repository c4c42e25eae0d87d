// SENTINEL and ROLE. Every node is a sentinel too, and the master has the name of the cluster.
#include <algorithm>

#include "api/redis/redis_commands.h"
#include "api/redis/redis_topology.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api {
namespace {

void describe_instance(const RedisNode& node, const char* role, Parameters fields,
                       RespAnswer& out) {
  fields.insert({{"name", to_text(node.at)},
                 {"ip", node.at.address},
                 {"port", std::to_string(node.at.port)},
                 {"runid", redis_node_id(node.id)},
                 {"flags", role}});
  out.map(fields.size());
  for (const auto& [name, value] : fields) out.bytes(name).bytes(value);
}

// `nodes` is not empty.
void answer_sentinel(std::string_view what, const membership::View& view,
                     std::vector<RedisNode> nodes, RespAnswer& out) {
  const RedisNode master = nodes.front();
  const std::string port = std::to_string(master.at.port);
  if (what == "GET-MASTER-ADDR-BY-NAME") {
    out.array(2).bytes(master.at.address).bytes(port);
  } else if (what == "SENTINELS") {
    std::erase_if(nodes,
                  [self = redis_self(view)](const RedisNode& node) { return node.id == self; });
    out.array(nodes.size());
    for (const RedisNode& node : nodes) describe_instance(node, "sentinel", {}, out);
  } else if (what == "REPLICAS" || what == "SLAVES") {
    const Parameters link = {
        {"master-host", master.at.address}, {"master-port", port}, {"master-link-status", "ok"}};
    out.array(nodes.size() - 1);
    for (const auto& node : std::span(nodes).subspan(1))
      describe_instance(node, "slave", link, out);
  } else {
    if (what == "MASTERS") out.array(1);
    const std::string others = std::to_string(nodes.size() - 1);
    describe_instance(
        master, "master",
        {{"name", view.cluster_name}, {"num-slaves", others}, {"num-other-sentinels", others}},
        out);
  }
}

void sentinel_command(RedisSession& session, RedisCall&& call) {
  constexpr std::string_view kServed[] = {
      "GET-MASTER-ADDR-BY-NAME", "MASTER", "MASTERS", "REPLICAS", "SENTINELS", "SLAVES"};
  const std::string what = capitals(call.words[1].substr(0, 64));
  if (std::ranges::count(kServed, what) == 0) {
    return session.refuse(call, "NOTSUPPORTED SENTINEL " + what +
                                    ": nodes choose the master by themselves; see parley status");
  }
  if (call.words.size() != (what == "MASTERS" ? 2U : 3U))
    return session.refuse(call, wrong_arguments("sentinel|" + what));
  const auto view = session.access.view();
  if (!view) return session.refuse(call, error_line(view.error(), ""));
  const std::string& name = (*view)->cluster_name;
  if (what != "MASTERS" && call.words[2] != name)
    return session.refuse(call, "ERR No such master with that name: it is called " + name);
  auto nodes = redis_nodes(**view, RedisMode::Sentinel);
  if (nodes.empty()) return session.refuse(call, "NOTREADY: " + std::string(kNoMasterReason));
  RespAnswer out = session.answer();
  answer_sentinel(what, **view, std::move(nodes), out);
  call.done(out.take());
}

// Clients ask it to learn whether they may write here, which they may at every node.
void role_command(RedisSession& session, RedisCall&& call) {
  call.done(session.answer().array(3).bytes("master").number(0).array(0).take());
}

// Lettuce listens to its sentinels by this pattern. Other clients that use it expect only what
// programs publish.
bool is_sentinel_pattern(const RedisSession& session, ByteView pattern) {
  return session.terms.is_lettuce && pattern == "*";
}

}  // namespace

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
           "Answers master, since every node takes writes."}};
}

}  // namespace parley::api
