#include "tests/unit/repair/repair_cluster.h"

#include "tests/unit/membership/test_layouts.h"

namespace parley::repair::test {

Cluster::Cluster(std::size_t size) {
  keyspace_.id.octets.fill(9);
  keyspace_.name = "default";
  Random random(7);
  for (std::size_t i = 0; i < size; ++i) {
    membership::Member member;
    member.record.node.octets[0] = static_cast<std::uint8_t>(i + 1);
    member.record.address = "127.0.0." + std::to_string(i + 1);
    member.record.version = membership::NodeRecord::kFirstVersion;
    member.record.peer_port = 7401;
    member.record.ring.node = member.record.node;
    member.record.ring.version = 1;
    member.record.ring.status = ring::RingStatus::Normal;
    std::set<Slot> slots;
    while (slots.size() < 32) slots.insert(static_cast<Slot>(random.below(kSlotCount)));
    member.record.ring.slots.assign(slots.begin(), slots.end());
    members_.push_back(member);
  }
  nodes.resize(size);
  for (std::size_t i = 0; i < size; ++i) make(i);
}

Cluster::~Cluster() {
  for (auto& node : nodes) node.repair.reset();
}

void Cluster::build(std::size_t i) {
  Member& node = nodes[i];
  node.repair.reset();
  node.pacer.reset();
  node.pacer = std::make_unique<runtime::Pacer>(
      loop(i), *node.metrics, [this] { return runtime::SpareRate::Load{requests()}; });
  RepairWorld world_of{options,
                       loop(i),
                       *node.rpc,
                       *node.store,
                       *node.replica,
                       *node.hints,
                       [&node] { return node.view; },
                       Logger{},
                       *node.metrics,
                       *node.pacer};
  node.repair = make_repair(std::move(world_of), Random(i + 100));
  node.store->observe(node.repair.get());
}

void Cluster::start(std::size_t i) {
  build(i);
  nodes[i].repair->start();
}

void Cluster::start() {
  for (std::size_t i = 0; i < nodes.size(); ++i) start(i);
}

std::uint64_t Cluster::requests() const {
  const Duration lasted = world.now() - clients_since_.value_or(world.now());
  return earlier_requests_ + static_cast<std::uint64_t>(to_millis(lasted));
}

void Cluster::set_clients(Clients clients) {
  earlier_requests_ = requests();
  clients_since_ = clients == Clients::None ? std::nullopt : std::optional(world.now());
  for (const Member& node : nodes)
    world.node(node.at.address).loop().set_busy(clients == Clients::Saturating);
}

void Cluster::stop(std::size_t i) {
  nodes[i].store->observe(nullptr);
  nodes[i].repair.reset();
}

runtime::Loop& Cluster::loop(std::size_t i) { return world.node(nodes[i].at.address).loop(); }

void Cluster::set_up(std::size_t i, bool up) {
  const bool returned = up && !members_[i].is_up();
  members_[i].liveness = up ? membership::Liveness::Alive : membership::Liveness::Dead;
  if (up) {
    board.down.erase(nodes[i].at);
  } else {
    board.down.insert(nodes[i].at);
  }
  publish();
  for (std::size_t j = 0; j < nodes.size(); ++j) {
    if (!nodes[j].repair) continue;
    nodes[j].repair->view_changed(nodes[j].view);
    if (returned && j != i) nodes[j].repair->member_returned(nodes[i].id);
  }
}

void Cluster::publish() {
  for (auto& node : nodes) node.view = view_for(node);
}

void Cluster::set_serving(std::size_t i, bool serves) {
  members_[i].record.serves = serves;
  publish();
}

void Cluster::set_place(std::size_t i, const std::string& dc, const std::string& rack) {
  members_[i].record.dc = dc;
  members_[i].record.rack = rack;
  publish();
}

void Cluster::take_off_ring(std::size_t i) {
  members_[i].record.ring.status = ring::RingStatus::Left;
  ++members_[i].record.ring.version;
  publish();
  for (auto& node : nodes) {
    if (node.repair) node.repair->view_changed(node.view);
  }
}

std::vector<std::size_t> Cluster::owners_of(const Bytes& key) const {
  std::vector<std::size_t> out;
  for (const NodeId& id :
       nodes.back().view->ring->preference_list(slot_of(kWholeKeys.token_of(key)), 3)) {
    out.push_back(static_cast<std::size_t>(id.octets[0] - 1));
  }
  return out;
}

void Cluster::mend_when_met() {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].replica->met_damage = [this, i](const Bytes& key) {
      loop(i).post([this, i, key] {
        Bytes all;
        for (const std::size_t owner : owners_of(key)) {
          if (owner != i) all = letters_union(all, nodes[owner].store->value(key).value_or(""));
        }
        nodes[i].store->put(key, all);
      });
    };
  }
}

bool Cluster::all_equal(const std::map<Bytes, Bytes>& expected) const {
  for (const auto& [key, letters] : expected) {
    for (const std::size_t i : owners_of(key)) {
      if (nodes[i].store->value(key) != letters) return false;
    }
  }
  return true;
}

bool Cluster::soon(const std::function<bool()>& done, Duration limit) {
  for (const Instant end = world.now() + limit; world.now() < end && !done();) {
    world.run_for(20ms);
  }
  return done();
}

std::uint64_t Cluster::round() {
  std::uint64_t keys = 0;
  std::size_t ended = 0;
  for (auto& node : nodes) {
    node.repair->run_round(20s, [&](Result<std::uint64_t> moved) {
      PARLEY_CHECK(moved.ok());
      keys += *moved;
      ++ended;
    });
  }
  PARLEY_CHECK(world.run_until([&] { return ended == nodes.size(); }, 30s));
  return keys;
}

void Cluster::make(std::size_t i) {
  Member& node = nodes[i];
  node.id = members_[i].record.node;
  node.at = members_[i].record.peer();
  node.store = std::make_unique<MemoryStore>(loop(i));
  node.replica = std::make_unique<MemoryReplica>(*node.store);
  node.hints = std::make_unique<MemoryHints>(loop(i));
  node.rpc = std::make_unique<MemoryRpc>(board, loop(i), node.id, node.at);
  node.metrics = std::make_unique<MetricRegistry>();
  node.view = view_for(node);
}

membership::ViewPtr Cluster::view_for(const Member& node) const {
  auto view = std::make_shared<membership::View>();
  view->self = node.id;
  view->members = members_;
  view->keyspaces = {keyspace_};
  if (node.ring_salt != 0) view->members[0].record.ring.rack = std::to_string(node.ring_salt);
  set_layout(*view, grown_layout(*view));
  return view;
}

}  // namespace parley::repair::test
