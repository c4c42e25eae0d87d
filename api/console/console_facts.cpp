#include "api/console/console_facts.h"

#include <capnp/compat/json.h>
#include <capnp/message.h>
#include <kj/exception.h>

#include <algorithm>

#include "api/admin/cluster_admin_rows.h"
#include "api/console/console_links.h"
#include "api/console/console_machines.h"
#include "api/doctor/dc_status.h"
#include "api/schema/client_codec.h"
#include "api/schema/console.capnp.h"
#include "api/schema/field_codec.h"
#include "base/collection.h"
#include "base/metric.h"
#include "base/separator.h"
#include "ring/ring.h"

namespace parley::api {
namespace {

namespace words = console_schema;
using client::text_for;

template <typename Number>
double real(Number n) {
  return static_cast<double>(n);
}
unsigned count(std::size_t n) { return static_cast<unsigned>(n); }

template <typename Message, typename Fill>
std::string json_of(Fill fill) {
  capnp::MallocMessageBuilder message;
  auto root = message.initRoot<Message>();
  fill(root);
  const capnp::JsonCodec codec;
  const kj::String text = codec.encode(root.asReader());
  return {text.begin(), text.size()};
}

using PairsByHolder = std::multimap<std::string_view, const client::RepairRow*>;

struct PairSums {
  std::int64_t oldest_ms = -1;
  std::uint32_t pairs = 0, never = 0;
  bool syncing = false;

  void add(const client::RepairRow& row) {
    ++pairs;
    syncing |= row.running;
    if (row.last_sync_ms < 0)
      ++never;
    else
      oldest_ms = std::max(oldest_ms, row.last_sync_ms);
  }
};

void write_faults(const std::vector<client::FaultRow>& in, words::Cluster::Node::Builder node) {
  auto out = node.initFaults(count(in.size()));
  wire::write_list(in, out);
  for (unsigned i = 0; i < in.size(); ++i) wire::write_fields(in[i].spec, out[i]);
}

void write_word(const NodeWord& in, words::Cluster::Node::Builder out) {
  out.setAnswers(true);
  out.setReady(text_for(in.info.ready));
  out.setVersion(text_for(in.info.version));
  out.setUptimeMs(real(in.info.uptime_ms));
  out.setHintsKept(real(in.info.hints));
  double requests = 0;
  for (const client::WorkRow& row : in.info.work) {
    requests += real(row.ok) + real(row.refused) + real(row.unknown);
  }
  out.setRequests(requests);
  out.setFaultsAllowed(in.faults.has_value());
  if (in.faults) write_faults(*in.faults, out);
}

// A single node is written as a machine of its own.
void write_node(const ConsoleFacts& facts, const PairsByHolder& pairs,
                const client::MachineRow& machine, words::Cluster::Node::Builder out) {
  wire::write_fields(machine.total, out, /*except=*/"faults");
  out.setFaultCount(real(machine.total.faults));
  out.setLastHeardMs(-1);
  out.setRttMs(-1);
  const client::StatusRow* first_up = std::ranges::max(
      machine.nodes, {}, [](const auto* node) { return node->status.starts_with('U'); });
  if (const auto port = facts.http_ports.find(first_up->node); port != facts.http_ports.end())
    out.setHttpPort(port->second);
  for (const client::GossipRow& heard : facts.gossip) {
    if (heard.node != first_up->node) continue;
    out.setLiveness(text_for(heard.liveness));
    out.setLastHeardMs(real(heard.last_heard_ms));
    out.setRttMs(heard.rtt_ms);
  }
  PairSums sums;
  for (const client::StatusRow* node : machine.nodes) {
    const auto [begin, end] = pairs.equal_range(node_address(*node));
    for (auto pair = begin; pair != end; ++pair) sums.add(*pair->second);
  }
  out.setOldestSyncMs(sums.never > 0 ? -1 : real(sums.oldest_ms));
  out.setCoOwners(sums.pairs);
  out.setSyncing(sums.syncing);
  if (const auto word = machine_word(facts, machine)) write_word(*word, out);
}

void write_nodes(const ConsoleFacts& facts, const std::vector<client::MachineRow>& machines,
                 words::Cluster::Builder cluster) {
  PairsByHolder pairs;
  for (const client::RepairRow& pair : facts.repair.rows) pairs.emplace(pair.holder, &pair);
  const std::vector<client::StatusRow>& rows = facts.status.nodes;
  auto nodes = cluster.initNodes(count(rows.size()));
  for (unsigned i = 0; i < rows.size(); ++i)
    write_node(facts, pairs, {rows[i], {&rows[i]}}, nodes[i]);
  if (!shares_machines(facts.status)) return;
  auto out = cluster.initMachines(count(machines.size()));
  for (unsigned i = 0; i < machines.size(); ++i) {
    write_node(facts, pairs, machines[i], out[i].initTotal());
    auto seats = out[i].initSeats(count(machines[i].nodes.size()));
    for (unsigned k = 0; k < seats.size(); ++k) {
      const client::StatusRow* node = machines[i].nodes[k];
      seats[k].setPlace(static_cast<unsigned>(node - rows.data()));
      seats[k].setNumber(node->seat);
      seats[k].setAddress(text_for(node_address(*node)));
    }
  }
}

void write_links(const ConsoleFacts& facts, const std::vector<client::MachineRow>& machines,
                 words::Cluster::Builder cluster) {
  std::vector<std::string> addresses;
  FaultsByAddress faults;
  for (const client::MachineRow& machine : machines) {
    addresses.push_back(machine.total.address);
    const auto word = machine_word(facts, machine);
    if (word && word->faults && !word->faults->empty()) faults[addresses.back()] = *word->faults;
  }
  auto links = links_of(addresses, faults);
  add_broken_links(facts.status, links);
  auto out = cluster.initLinks(count(links.size()));
  for (unsigned i = 0; i < links.size(); ++i) {
    out[i].setA(text_for(links[i].a));
    out[i].setB(text_for(links[i].b));
    out[i].setToB(static_cast<words::Cluster::Link::State>(links[i].to_b));
    out[i].setToA(static_cast<words::Cluster::Link::State>(links[i].to_a));
    client::write_texts(links[i].because, out[i].initBecause(count(links[i].because.size())));
  }
}

void write_hints(std::vector<client::HintRow> rows, words::Cluster::Builder cluster) {
  cluster.setHintRows(count(rows.size()));
  std::stable_sort(rows.begin(), rows.end(),
                   [](const auto& one, const auto& other) { return one.hints > other.hints; });
  rows.resize(std::min(rows.size(), kHintRowsMost));
  wire::write_list(rows, cluster.initHints(count(rows.size())));
}

void write_repair(const std::vector<client::RepairRow>& rows, words::Cluster::Repair::Builder out) {
  PairSums sums;
  const client::RepairRow* oldest = nullptr;
  std::uint32_t running = 0, differed = 0;
  double keys = 0;
  for (const client::RepairRow& row : rows) {
    sums.add(row);
    if (row.last_sync_ms >= 0 && (oldest == nullptr || row.last_sync_ms > oldest->last_sync_ms)) {
      oldest = &row;
    }
    running += row.running ? 1 : 0;
    differed += row.last_sync_ms >= 0 && !row.equal ? 1 : 0;
    keys += real(row.keys_total);
  }
  out.setOldestMs(real(sums.oldest_ms));
  if (oldest != nullptr) {
    out.setOldestHolder(text_for(oldest->holder));
    out.setOldestPeer(text_for(oldest->peer));
  }
  out.setPairs(sums.pairs);
  out.setNever(sums.never);
  out.setRunning(running);
  out.setDiffered(differed);
  out.setKeys(keys);
}

void write_work(const std::vector<client::WorkRow>& rows, words::Cluster::Builder cluster) {
  wire::write_list(rows, cluster.initWork(count(rows.size())));
  auto bounds = cluster.initBounds(count(Histogram::kBounds.size()));
  for (unsigned i = 0; i < Histogram::kBounds.size(); ++i) bounds.set(i, Histogram::kBounds[i]);
}

void write_change(const client::RingChange& change, words::Cluster::Builder cluster) {
  if (change.kind == client::RingChangeKind::None) return;
  auto out = cluster.initChange();
  wire::write_fields(change, out);
  if (!change.knows_progress()) out.setCopied(-1);
}

void write_keyspaces(std::vector<membership::KeyspaceRecord> rows,
                     const std::vector<membership::DataCentre>& dcs,
                     words::Cluster::Builder cluster) {
  std::ranges::stable_sort(rows, {}, [](const auto& one) {
    return std::pair(one.is_dropped(), std::string_view(one.name));
  });
  auto out = cluster.initKeyspaces(count(rows.size()));
  for (unsigned i = 0; i < rows.size(); ++i) {
    const membership::KeyspaceRecord& row = rows[i];
    const client::KeyspaceInfo info = keyspace_info(row, dcs);
    out[i].setName(text_for(row.name));
    out[i].setFactor(row.factor_before());
    out[i].setLaterFactor(row.factor_after());
    out[i].setConflicts(to_text(row.conflict_rule));
    out[i].setReadLevel(text_for(info.read_level));
    out[i].setWriteLevel(text_for(info.write_level));
    out[i].setTtlMs(real(row.ttl_ms));
    out[i].setSeparator(text_for(separator_text(info.separator)));
    out[i].setState(row.is_truncated ? "truncated" : row.is_dropped() ? "dropped" : "live");
    if (dcs.empty()) continue;
    out[i].setFactors(text_for(client::factors_text(info.factors)));
    out[i].setHomes(text_for(client::dcs_text(info.homes)));
    out[i].setLaterFactors(text_for(client::factors_text(info.later_factors)));
    out[i].setLaterHomes(text_for(client::dcs_text(info.later_homes)));
  }
}

// A replica keeps an expired value until its next sweep, and tells only its earliest expiry time.
const char* state_at(const client::InspectRow& row, WallTime now) {
  const bool has_expired = client::copy_state(row) == client::CopyState::Present &&
                           row.expires_ms != 0 && row.expires_ms <= now.millis;
  if (!has_expired) return state_of(row);
  return row.version.contains(',') ? "has an expired value" : "expired";
}

Error no_order(std::string why) { return {ErrorCode::InvalidArgument, std::move(why)}; }

}  // namespace

std::string cluster_json(const ConsoleFacts& facts) {
  return json_of<words::Cluster>([&facts](words::Cluster::Builder out) {
    out.setName(text_for(facts.status.cluster_name));
    out.setSelf(text_for(facts.self.address));
    out.setVersion(text_for(facts.self.version));
    out.setReady(text_for(facts.self.ready));
    out.setUptimeMs(real(facts.self.uptime_ms));
    out.setGeneration(real(facts.self.generation));
    wire::write_fields(facts.status, out, /*except=*/"nodes");
    const auto own = facts.words.find(own_node_address(facts));
    out.setFaultsAllowed(own != facts.words.end() && own->second.faults.has_value());
    const std::vector<client::MachineRow> machines = machines_of(facts.status);
    write_nodes(facts, machines, out);
    write_links(facts, machines, out);
    write_hints(hints_by_machine(facts), out);
    write_repair(facts.repair.rows, out.initRepair());
    write_work(facts.work, out);
    out.setNotAsked(count(facts.not_asked));
    write_change(facts.change, out);
    write_keyspaces(facts.keyspaces, facts.dcs, out);
    if (const auto dcs = doctor::dc_status(facts).dcs; !dcs.empty())
      wire::write_list(dcs, out.initCentres(count(dcs.size())));
    wire::write_list(facts.findings, out.initFindings(count(facts.findings.size())));
  });
}

std::string ring_json(const client::RingInfo& ring) {
  return json_of<words::Ring>([&ring](words::Ring::Builder out) {
    out.setDigest(text_for(ring.digest));
    std::map<std::string, unsigned> places;
    for (const client::RingRow& row : ring.vnodes) places.emplace(row.address, 0);
    auto addresses = out.initAddresses(count(places.size()));
    unsigned next = 0;
    for (auto& [address, place] : places) {
      addresses.set(next, text_for(address));
      place = next++;
    }
    auto slots = out.initSlots(count(ring.vnodes.size()));
    auto owners = out.initOwners(count(ring.vnodes.size()));
    for (unsigned i = 0; i < ring.vnodes.size(); ++i) {
      slots.set(i, static_cast<std::uint16_t>(ring.vnodes[i].slot));
      owners.set(i, static_cast<std::uint16_t>(places.at(ring.vnodes[i].address)));
    }
  });
}

std::string key_json(const std::string& keyspace, Token token, const client::InspectResult& found,
                     WallTime now) {
  return json_of<words::Key>([&](words::Key::Builder out) {
    out.setKeyspace(text_for(keyspace));
    out.setSlot(static_cast<std::uint16_t>(slot_of(token)));
    out.setToken(text_for(digest_text(token)));
    wire::write_fields(found, out, /*except=*/"replicas");
    auto replicas = out.initReplicas(count(found.replicas.size()));
    for (unsigned i = 0; i < found.replicas.size(); ++i) {
      const client::InspectRow& row = found.replicas[i];
      wire::write_fields(row, replicas[i], /*except=*/"type");
      replicas[i].setState(state_at(row, now));
      if (row.is_serial) out.setSerial(true);
      if (row.type != ValueType::String) replicas[i].setType(to_text(row.type));
    }
  });
}

std::string said_json(const std::string& text) {
  return json_of<words::Said>([&text](auto& out) { out.setText(text_for(text)); });
}

std::string refusal_json(const std::string& text) {
  return json_of<words::Refusal>([&text](auto& out) { out.setError(text_for(text)); });
}

Result<ConsoleOrder> read_order(ByteView json) {
  ConsoleOrder order;
  try {
    capnp::MallocMessageBuilder message;
    auto in = message.initRoot<words::Order>();
    const capnp::JsonCodec codec;
    codec.decode(kj::arrayPtr(json.data(), json.size()), in);
    const auto said = in.asReader();
    const std::string what = client::text_of(said.getDo());
    order.a = client::text_of(said.getA());
    order.b = client::text_of(said.getB());
    if (what != "cut" && what != "heal") return no_order("an order is to cut or to heal");
    order.what = what == "cut" ? ConsoleOrder::What::Cut : ConsoleOrder::What::Heal;
  } catch (const kj::Exception&) {
    return no_order("this is no order");
  }
  const bool link = !order.a.empty() && !order.b.empty();
  if (order.what == ConsoleOrder::What::Cut && !link) return no_order("a cut wants two nodes");
  if (order.a.empty() && !order.b.empty()) return no_order("the one node is to be `a`");
  if (link && order.a == order.b) return no_order("a node has no link to itself");
  return order;
}

}  // namespace parley::api
