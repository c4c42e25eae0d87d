#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "tools/cli/print/output.h"
#include "tools/cli/print/room_text.h"
#include "tools/cli/security/verbs_security.h"
#include "tools/cli/verbs/verbs.h"

namespace parley::cli {
namespace {

template <typename T>
ExitCode failed(const CommandLine& line, const Result<T>& result, const std::string& before = "") {
  const bool connected = result.error().code != ErrorCode::Unreachable;
  const bool changes =
      line.verb == "hints drop" || line.verb == "repair" || line.verb == "consistency set";
  Error error = result.error();
  error.message = before + error.message;
  return changes ? fail(line, error, connected) : fail_read(line, error, connected);
}

// What is missing from what was asked of all nodes: in the table's case the names are prose.
void name_silent(const CommandLine& line, const std::vector<std::string>& no_answer) {
  if (line.output == OutputForm::Json) return;
  for (const std::string& address : no_answer) {
    std::fprintf(stderr, "no answer from %s\n", address.c_str());
  }
}

// Nobody shall take what was broken on purpose for the world's own doing.
void name_faults(const CommandLine& line, const client::ClusterStatus& status) {
  if (line.output == OutputForm::Json) return;
  for (const auto& node : status.nodes) {
    if (node.faults == 0) continue;
    std::fprintf(stderr, "%s has %llu faults put on it: parley fault list\n", node.address.c_str(),
                 static_cast<unsigned long long>(node.faults));
  }
}

// Either the JSON, or the table.
ExitCode print(const CommandLine& line, const Json& json, const Rows& rows, std::size_t fixed = 1) {
  if (line.output == OutputForm::Json)
    print_json(json);
  else
    print_table(rows, fixed);
  return kOk;
}

// Where the terminal is too narrow for whole ids, their beginnings tell nodes apart.
void shorten_ids(Rows& rows, std::size_t column) {
  constexpr std::size_t kDigits = 8;
  const std::size_t width = terminal_width();
  if (width == 0 || widest_line(table_text(rows)) <= width) return;
  for (std::size_t i = 1; i < rows.size(); ++i) {
    rows[i][column].resize(std::min(rows[i][column].size(), kDigits));
  }
}

// Racks that are shown, and do not count.
void name_idle_racks(const CommandLine& line, const client::ClusterStatus& status) {
  if (line.output == OutputForm::Json || status.spreads_over_racks) return;
  const auto& nodes = status.nodes;
  const bool several = std::any_of(nodes.begin(), nodes.end(), [&](const auto& node) {
    return node.rack != nodes.front().rack;
  });
  if (!several) return;
  std::fprintf(stderr,
               "note: replicas are not spread over racks, as the first node of this cluster had no "
               "--rack, or ran an earlier version\n");
}

bool changes_factor(client::Client& client, const client::ClusterStatus& status) {
  if (status.layout == 0) return false;
  const auto list = client.keyspaces();
  return list && std::ranges::any_of(list->keyspaces, &client::KeyspaceInfo::later_factor);
}

// The table stands without this, so a node that cannot tell (one of the first release) is no error.
void name_progress(client::Client& client, const client::ClusterStatus& status) {
  const bool changes = std::any_of(status.nodes.begin(), status.nodes.end(),
                                   [](const auto& node) { return !node.status.ends_with('N'); });
  if (!changes && !changes_factor(client, status)) return;
  const auto change = client.ring_change();
  if (!change || change->kind == client::RingChangeKind::None) return;
  std::fprintf(stderr, "%s; %s\n", progress_text(*change).c_str(), change->state.c_str());
}

// A node's fair share of the keys goes by its virtual nodes, and is at most all of them.
Json balance_json(const client::ClusterStatus& status) {
  double copies = 0, vnodes = 0;
  for (const auto& node : status.nodes) {
    copies += node.owns;
    if (node.owns > 0) vnodes += node.tokens;
  }
  Json rows = Json::array();
  for (const auto& node : status.nodes) {
    if (node.owns <= 0 || node.tokens == 0) continue;
    const double fair = std::min(1.0, copies * node.tokens / vnodes);
    rows.push_back({{"address", node.address},
                    {"vnodes", node.tokens},
                    {"owns", node.owns},
                    {"of_fair_share", node.owns / fair}});
  }
  return rows;
}

// On standard error, since scripts read the table of virtual nodes from standard output.
void tell_balance(const Json& balance) {
  for (const Json& row : balance) {
    std::fprintf(stderr, "%s owns %.1f%% of the keys, %.2f times its fair share\n",
                 row.at("address").get<std::string>().c_str(), row.at("owns").get<double>() * 100,
                 row.at("of_fair_share").get<double>());
  }
}

}  // namespace

ExitCode status(client::Client& client, const CommandLine& line) {
  const auto result = client.status(line.keyspace);
  if (!result.ok()) return failed(line, result);
  Rows rows = {{"--", "Address", "Load", "Tokens", "Owns", "Hints-for", "Host ID", "Rack", "Free"}};
  for (const auto& node : result->nodes) {
    rows.push_back({node.status, node.address, bytes_text(node.load_bytes),
                    std::to_string(node.tokens), fmt::format("{:.1f}%", node.owns * 100),
                    std::to_string(node.hints_for), node.node, node.rack, free_text(node)});
  }
  constexpr std::size_t kIdColumn = 6;
  shorten_ids(rows, kIdColumn);
  if (line.output != OutputForm::Json) {
    std::fprintf(stderr, "cluster %s  ring %s  views %s\n", result->cluster_name.c_str(),
                 result->ring_digest.c_str(), result->views_agree ? "agree" : "differ");
  }
  name_faults(line, *result);
  if (line.output != OutputForm::Json && !result->nodes.empty()) {
    const std::string head = "Datacenter: " + result->nodes.front().dc;
    print_line(head + "\n" + std::string(head.size(), '=') +
               "\nStatus=Up/Down\n|/ State=Normal/Leaving/Joining/Moving");
  }
  Json json = api::status_json(*result);
  const auto secrets = client.security();  // a node of an earlier version cannot tell
  if (secrets && !secrets->empty()) json["security"] = security_json(*secrets);
  print(line, json, rows, 2);
  name_idle_racks(line, *result);
  if (line.output != OutputForm::Json) {
    for (const auto& text : room_warnings(*result)) std::fprintf(stderr, "%s\n", text.c_str());
    name_progress(client, *result);
    name_waiting(result->waiting);
    for (const std::string& address : result->missed_change) {
      print_note(address + " has missed a change, and has yet to catch up");
    }
    warn_of_purge(result->purge);
    if (secrets) name_secrets(*secrets);
  }
  name_silent(line, result->no_answer);
  return kOk;
}

ExitCode ring(client::Client& client, const CommandLine& line) {
  const auto result = client.ring();
  if (!result.ok()) return failed(line, result);
  Json vnodes = Json::array();
  Rows rows = {{"SLOT", "TOKEN", "ADDRESS", "NODE", "RACK"}};
  for (const auto& vnode : result->vnodes) {
    const std::string token = fmt::format("{:016x}", static_cast<std::uint64_t>(vnode.slot) << 48);
    vnodes.push_back({{"slot", vnode.slot},
                      {"token", token},
                      {"address", vnode.address},
                      {"node", vnode.node},
                      {"rack", vnode.rack}});
    rows.push_back({std::to_string(vnode.slot), token, vnode.address, vnode.node, vnode.rack});
  }
  const auto nodes = client.status(line.keyspace);
  if (!nodes && nodes.error().code == ErrorCode::NotFound) return failed(line, nodes);
  const Json balance = nodes ? balance_json(*nodes) : Json::array();
  print(line, {{"digest", result->digest}, {"vnodes", std::move(vnodes)}, {"balance", balance}},
        rows);
  if (!nodes) std::fprintf(stderr, "the balance is not known: %s\n", nodes.error().message.c_str());
  if (line.output != OutputForm::Json) tell_balance(balance);
  return kOk;
}

ExitCode info(client::Client& client, const CommandLine& line) {
  const auto result = client.info();
  if (!result.ok()) return failed(line, result);
  Json options = Json::object();
  for (const auto& [name, value] : result->options) options[name] = value;
  const Json json = {{"node", result->node},
                     {"address", result->address},
                     {"version", result->version},
                     {"ready", result->ready},
                     {"cluster", result->cluster_name},
                     {"cluster_id", result->cluster_id},
                     {"storage_id", result->storage_id},
                     {"generation", result->generation},
                     {"rack", result->rack},
                     {"dc", result->dc},
                     {"client_port", result->client_port},
                     {"peer_port", result->peer_port},
                     {"http_port", result->http_port},
                     {"data_dir", result->data_dir},
                     {"uptime_ms", result->uptime_ms},
                     {"load_bytes", result->load_bytes},
                     {"hints", result->hints},
                     {"options", options}};
  Rows rows;
  for (const auto& [name, value] : json.items()) {
    if (name == "options") continue;
    rows.push_back({name, value.is_string() ? value.get<std::string>() : value.dump()});
  }
  for (const auto& [name, value] : result->options) rows.push_back({name, value});
  return print(line, json, rows);
}

ExitCode gossip(client::Client& client, const CommandLine& line) {
  const auto result = client.gossip();
  if (!result.ok()) return failed(line, result);
  Json members = Json::array();
  Rows rows = {
      {"ADDRESS", "LIVENESS", "GENERATION", "INCARNATION", "HEARD", "RTT", "VIEW", "RING", "NODE"}};
  for (const auto& row : *result) {
    members.push_back({{"address", row.address},
                       {"node", row.node},
                       {"liveness", row.liveness},
                       {"generation", row.generation},
                       {"incarnation", row.incarnation},
                       {"last_heard_ms", row.last_heard_ms},
                       {"rtt_ms", row.rtt_ms},
                       {"view_digest", row.view_digest},
                       {"ring_digest", row.ring_digest}});
    rows.push_back({row.address, row.liveness, std::to_string(row.generation),
                    std::to_string(row.incarnation), age_text(row.last_heard_ms),
                    row.rtt_ms < 0 ? "?" : fmt::format("{:.2f} ms", row.rtt_ms), row.view_digest,
                    row.ring_digest, row.node});
  }
  return print(line, {{"members", std::move(members)}}, rows);
}

ExitCode hints(client::Client& client, const CommandLine& line) {
  const auto result = client.hints();
  if (!result.ok()) return failed(line, result);
  Json held = Json::array();
  Rows rows = {{"HOLDER", "TARGET", "HINTS", "SOLE", "BYTES", "OLDEST"}};
  std::uint64_t total = 0;
  for (const auto& row : result->rows) {
    total += row.hints;
    held.push_back({{"holder", row.holder},
                    {"target", row.target},
                    {"target_node", row.target_node},
                    {"hints", row.hints},
                    {"sole_hints", row.sole_hints},
                    {"bytes", row.bytes},
                    {"oldest_ms", row.oldest_ms}});
    rows.push_back({row.holder, row.target, std::to_string(row.hints),
                    std::to_string(row.sole_hints), bytes_text(row.bytes),
                    age_text(row.oldest_ms)});
  }
  name_silent(line, result->no_answer);
  return print(
      line, {{"hints", std::move(held)}, {"total", total}, {"no_answer", result->no_answer}}, rows);
}

ExitCode hints_drop(client::Client& client, const CommandLine& line) {
  const auto result = client.drop_hints(line.target);
  if (!result.ok()) return failed(line, result);
  const auto left = client.hints();
  if (!left.ok()) return failed(line, left, fmt::format("{} dropped; what stayed: ", *result));
  std::uint64_t kept = 0;
  for (const auto& row : left->rows) {
    const bool meant =
        line.target.empty() || line.target == row.target || line.target == row.target_node;
    if (meant) kept += row.sole_hints;
  }
  name_silent(line, left->no_answer);
  if (line.output == OutputForm::Json) {
    print_json({{"dropped", *result}, {"kept", kept}, {"no_answer", left->no_answer}});
    return kOk;
  }
  print_line(fmt::format("dropped {}", *result));
  if (kept > 0) {
    std::fprintf(
        stderr, "%s\n",
        fmt::format("{} kept: they may be the only copy of an acknowledged write", kept).c_str());
  }
  return kOk;
}

namespace {

// The nodes on the ring that are down, so that nobody compares with them: each shares keys with
// some other.
void add_down(const client::ClusterStatus& status, std::set<std::string>& out) {
  for (const auto& node : status.nodes) {
    if (node.status == "DN" || node.status == "DL") out.insert(node.address);
  }
}

ExitCode repair_and_wait(client::Client& client, const CommandLine& line) {
  // Before and after: who dies or returns meanwhile may have been passed over.
  std::set<std::string> not_compared;
  const auto before = client.status();
  if (!before.ok()) return failed(line, before, "not begun: ");
  add_down(*before, not_compared);
  const auto result = client.repair(true);
  if (!result.ok()) return failed(line, result);
  const auto after = client.status();
  if (!after.ok()) return failed(line, after, "ended, but who was down is not known: ");
  add_down(*after, not_compared);
  if (line.output == OutputForm::Json) {
    print_json(
        {{"finished", not_compared.empty()}, {"keys", *result}, {"not_compared", not_compared}});
    return kOk;
  }
  for (const std::string& address : not_compared) {
    std::fprintf(stderr, "not compared, as it is down: %s\n", address.c_str());
  }
  print_line(fmt::format("{}; keys sent or received: {}",
                         not_compared.empty() ? "finished" : "finished among those that are up",
                         *result));
  return kOk;
}

}  // namespace

ExitCode repair(client::Client& client, const CommandLine& line) {
  if (line.wait) return repair_and_wait(client, line);
  const auto result = client.repair(false);
  if (!result.ok()) return failed(line, result);
  if (line.output == OutputForm::Json)
    print_json({{"finished", false}, {"keys", *result}});
  else
    print_line("started");
  return kOk;
}

ExitCode repair_status(client::Client& client, const CommandLine& line) {
  const auto result = client.repair_status();
  if (!result.ok()) return failed(line, result);
  Json pairs = Json::array();
  Rows rows = {{"NODE", "PEER", "LAST", "EQUAL", "RUNNING", "KEYS-LAST", "KEYS-TOTAL"}};
  for (const auto& row : result->rows) {
    pairs.push_back({{"address", row.holder},
                     {"peer", row.peer},
                     {"last_sync_ms", row.last_sync_ms},
                     {"equal", row.equal},
                     {"running", row.running},
                     {"keys_last", row.keys_last},
                     {"keys_total", row.keys_total}});
    rows.push_back({row.holder, row.peer, age_text(row.last_sync_ms), row.equal ? "yes" : "no",
                    row.running ? "yes" : "no", std::to_string(row.keys_last),
                    std::to_string(row.keys_total)});
  }
  name_silent(line, result->no_answer);
  return print(line, {{"pairs", std::move(pairs)}, {"no_answer", result->no_answer}}, rows);
}

ExitCode consistency(client::Client& client, const CommandLine& line) {
  const bool set = line.verb == "consistency set";
  const auto result = set ? client.set_consistency(line.keyspace, line.read_level, line.write_level)
                          : client.keyspace(line.keyspace);
  if (!result.ok()) return failed(line, result);
  return print(line,
               {{"keyspace", result->name},
                {"id", result->id},
                {"replication_factor", result->replication_factor},
                {"conflict_rule", result->conflict_rule},
                {"read", level_json(result->read_level)},
                {"write", level_json(result->write_level)},
                {"version", result->version}},
               {{"KEYSPACE", "RF", "RULE", "READ", "WRITE"},
                {result->name, std::to_string(result->replication_factor), result->conflict_rule,
                 result->read_level, result->write_level}});
}

}  // namespace parley::cli
