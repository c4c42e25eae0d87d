#include "tests/sim/faults/copies.h"

#include <algorithm>
#include <utility>

#include "api/client/client_requests.h"
#include "storage/forwarding_store.h"
#include "tests/sim/dcs/dcs.h"
#include "tests/sim/run/scene.h"
#include "tests/sim/truth/run_decoder.h"

namespace parley::sim {
namespace {

constexpr std::size_t kCopiesMost = 6;
constexpr std::uint64_t kLivesElsewhere = 2;
constexpr Duration kReunionMost = 10s;  // until all nodes know that they are back
constexpr Duration kMeetMost = 10s;
constexpr Duration kComeBackMost = 130s;  // twice membership.takeover_timeout, and more
constexpr Duration kSquatMost = 400ms;

std::string address_of(std::size_t number) { return "127.0.6." + std::to_string(number); }
std::string tester_of(std::size_t number) { return "127.0.4." + std::to_string(number); }

// Tells what a copy writes.
class TapOfCopy final : public storage::ForwardingStore {
 public:
  using Written = std::function<void(const std::string& key, const replication::VersionSet&)>;
  using Saved = std::function<void(ByteView membership)>;
  TapOfCopy(std::unique_ptr<storage::Store> store, Written written, Saved saved)
      : storage::ForwardingStore(std::move(store)),
        written_(std::move(written)),
        saved_(std::move(saved)) {}
  void update(storage::RecordKey key, storage::Decide decide, storage::Durability durability,
              storage::Completion<storage::Updated> done) override {
    auto heard = [written = written_, name = full_key(key.keyspace, key.key),
                  decide = std::move(decide)](const storage::Found& current) {
      auto next = decide(current);
      const auto set = next ? replication::VersionSet::decode(*next) : replication::VersionSet();
      if (set.ok()) written(name, *set);
      return next;
    };
    storage::ForwardingStore::update(std::move(key), std::move(heard), durability, std::move(done));
  }
  void replace(storage::RecordKey key, std::uint64_t digest, Bytes value,
               storage::Durability durability,
               storage::Completion<storage::Updated> done) override {
    if (const auto set = replication::VersionSet::decode(value))
      written_(full_key(key.keyspace, key.key), *set);
    storage::ForwardingStore::replace(std::move(key), digest, std::move(value), durability,
                                      std::move(done));
  }
  void put_named(Bytes name, Bytes value, storage::Completion<Done> done) override {
    if (name == "membership") saved_(value);
    storage::ForwardingStore::put_named(std::move(name), std::move(value), std::move(done));
  }

 private:
  const Written written_;
  const Saved saved_;
};

}  // namespace

Copies::Copy& Copies::add(SimProcess& of, unsigned network) {
  const std::size_t number = copies_.size() + 1;
  const std::string address = address_of(number);
  auto copy = std::make_unique<Copy>();
  copy->of = &of;
  copy->network = network;
  copy->backup = of.snapshot();
  scene_.ledger.copied_nodes.insert(of.name());
  networks_ = std::max(networks_, network);
  // Its operator names the copies, or, as the file of the node that was copied does, the nodes.
  std::vector<Endpoint> seeds = of.config().seeds;
  if (network != 0 && number > 1) seeds = {{address_of(1), of.config().peer_port}};
  copy->process =
      std::make_unique<SimProcess>(scene_.world, scene_.kj, scene_.vfs, address, std::move(seeds),
                                   scene_.draw("copy " + address), scene_.log());
  node::NodeConfig& config = copy->process->config();
  for (OptionGroup* group : of.config().groups()) {
    for (const OptionBase* option : group->options()) {
      PARLEY_CHECK(config.set_option(group->name() + "." + option->name(), option->text()).ok());
    }
  }
  if (scene_.security) scene_.security->enrol(*copy->process);
  config.features = of.config().features;
  config.node_name = of.config().node_name;
  config.seat = of.config().seat;
  if (of.is_further()) config.client_port = of.config().client_port;
  config.dc = of.config().dc;
  scene_.world.sites().place(address, scene_.world.sites().of(of.address()));
  config.conflict_rule = of.config().conflict_rule;
  copy->process->disk().restore(copy->backup.disk);
  // What it writes in its node's place is read by clients, and is what that owner has had.
  const auto written = [this, name = of.name()](const std::string& key, const auto& set) {
    for (const auto& sibling : set.siblings()) scene_.history.stamps.add(key, sibling, false);
    scene_.ledger.came(name, key, set.context());
    if (scene_.ledger.on_record_of_copy && !set.empty()) scene_.ledger.on_record_of_copy(key);
  };
  const auto saved = [this, name = of.name()](ByteView state) {
    scene_.layouts->on_state_of_copy(name, state);
  };
  copy->process->tap = [written, saved](std::unique_ptr<storage::Store> store) {
    return std::make_unique<TapOfCopy>(std::move(store), written, saved);
  };
  copy->process->on_other_boot = [this, one = copy.get()](const Error& error) {
    refused(*one, error);
  };
  fake::Node& tester = scene_.world.node(tester_of(number));
  copy->tester = std::make_unique<client::ClientCore>(
      std::vector<Endpoint>{copy->process->client_endpoint()}, false, tester.loop(),
      tester.network(), scene_.draw("tester of " + address), scene_.login());
  scene_.history.names.is_at(of.name(), address);
  scene_.world.enclose(address, network);
  scene_.world.enclose(tester.address(), network);
  copies_.push_back(std::move(copy));
  return *copies_.back();
}

void Copies::open(unsigned network) {
  for (std::size_t i = 0; i < copies_.size(); ++i) {
    if (copies_[i]->network != network) continue;
    copies_[i]->network = 0;
    scene_.world.enclose(address_of(i + 1), 0);
  }
  scene_.standing.look();  // a place may be free
}

void Copies::start(Copy& copy) {
  end(copy);  // it may have ended by itself
  copy.process->config().features = copy.of->config().features;
  copy.process->start();
  meet_company(copy);
  scene_.standing.look();  // its node's place may be free
}

void Copies::meet_company(Copy& copy) {
  for (const auto& other : copies_) {
    const bool there = other->network == copy.network && other->process->running();
    if (copy.network == 0 || !there || other->of == copy.of) continue;
    copy.had_company = other->had_company = true;
  }
}

std::string Copies::test_value(const std::string& key) { return "a copy's own " + key + "."; }

// The copy has a place in the cluster, so what it may have got from other copies belongs there.
void Copies::excuse_writes_near(const Copy& copy) {
  for (const auto& [key, written] : tests_) {
    if (written->network == copy.network)
      scene_.history.excuses.grant("write_to_copy", key, Period::since(scene_.world.now()));
  }
}

void Copies::test_write(Copy& copy, const std::string& level) {
  client::WriteOptions options;
  options.level = level;
  options.op = copy.tester->mint_op();
  const std::string key = "test" + std::to_string(tests_.size() + 1);
  tests_[key] = &copy;
  scene_.listings.may_appear(key);
  copy.tester->run(client::write_call({key, test_value(key), std::nullopt}, options, 2s,
                                      [](const client::WriteResult&) {}));
}

// Whoever reads this must know which process it is that runs, and that nothing is lost.
void Copies::refused(const Copy& copy, const Error& error) {
  if (!copy.process->failed()) return;  // it begins again by itself
  if (scene_.history.names.names_place_of(copy.of->name(), error.message)) return;
  scene_.fail("copies", "",
              "a copy of " + copy.of->name() + " at " + copy.process->address() +
                  " is refused, and is not told where the other process runs: " + error.message);
}

std::string Copies::back_up(Random& random) {
  const bool closed = random.below(4) != 0;
  const bool together = random.below(4) != 0;
  const auto way = random.below(4);
  const std::size_t first = random.below(scene_.nodes.size());
  const std::size_t count = way == 0 ? scene_.nodes.size() : way;
  unsigned network = closed ? networks_ + 1 : 0;
  std::string names;
  for (std::size_t i = 0; i < count && copies_.size() < kCopiesMost; ++i) {
    // Two of one node at times.
    SimProcess& of = *scene_.nodes[(first + (way == 3 ? i / 2 : i)) % scene_.nodes.size()];
    // The copy of an empty disk would be one more member, of which no checker knows.
    const bool may_be_empty =
        scene_.injector->nodes_may_join() || (scene_.dcs && scene_.dcs->changes_amid_calls());
    if (may_be_empty && !of.ready()) continue;
    names += " " + of.name() + " as " + add(of, network).process->address();
    if (closed && !together) ++network;
  }
  return "copies" + names + (closed ? ", closed in" : "");
}

std::string Copies::start_or_end(Random& random) {
  Copy& copy = *pick(random);
  const std::string address = copy.process->address();
  const bool runs = copy.process->running() && !copy.process->failed();
  if (runs && random.below(3) == 0) {
    copy.process->die(random.below(2) == 0 ? Death::Kill : Death::PowerCut);
    return address + " ends";
  }
  if (runs) {
    if (copy.network == 0) return address + " runs";
    test_write(copy, random.below(2) == 0 ? "any" : "one");
    return address + " is written to";
  }
  if (random.below(4) != 0) {
    start(copy);
    return address + " starts";
  }
  // Its port is in use: this life ends before anybody hears of it.
  end(copy);
  fake::Node& host = copy.process->host();
  auto squatter = host.network().listen({address, copy.process->config().peer_port}, [](auto) {});
  if (squatter.ok()) copy.squatter = std::move(*squatter);
  scene_.world.node("operator")
      .loop()
      .start_timer(scene_.world.now() + kSquatMost,
                   alive_.guard([&copy] { copy.squatter.reset(); }));
  copy.process->start();
  meet_company(copy);
  return address + " starts, and its port is taken";
}

std::string Copies::stir(Random& random) {
  const auto luck = random.below(10);
  if (over_) return "nothing";
  if (copies_.empty() || (luck == 0 && copies_.size() < kCopiesMost)) return back_up(random);
  if (luck == 1) {
    const unsigned network = pick(random)->network;
    if (network == 0) return "nothing";
    open(network);
    return "closed network " + std::to_string(network) + " opens";
  }
  return start_or_end(random);
}

std::optional<DiskImage> Copies::take(const SimProcess& node) {
  if (!is_the_loser(node)) return std::nullopt;
  for (const auto& copy : copies_) {
    if (copy->of != &node || copy->process->lives() < kLivesElsewhere) continue;
    // It remembers where the other copies were, and would join them if they still ran.
    for (const auto& other : copies_) end(*other);
    over_ = true;
    excuse_writes_near(*copy);
    scene_.standing.is_replaced(node);
    // It may start where nobody reaches it who knows that it is old (docs/evaluate/limits.md).
    scene_.history.went_back(node.name(), scene_.world.now());
    scene_.layouts->on_copy_restored(node.name());
    return copy->process->disk().durable_image();
  }
  return std::nullopt;
}

bool Copies::is_the_loser(const SimProcess& node) {
  if (loser_ == nullptr) loser_ = &node;
  return loser_ == &node;
}

bool Copies::look_for_its_place(const SimProcess& node) {
  const auto in_reach = [](const Copy& copy) {
    return copy.network == 0 && copy.process->running() && !copy.process->failed();
  };
  const bool wanted = std::any_of(copies_.begin(), copies_.end(), [&](const auto& copy) {
    return copy->of == &node && in_reach(*copy);
  });
  if (!wanted) return false;
  const bool may = is_the_loser(node);
  for (const auto& copy : copies_) {
    if (!in_reach(*copy)) continue;
    // It may have served beside copies of the other nodes, and doubt nothing since
    // (docs/evaluate/limits.md). Where the others know that it is old, it rebuilds itself all the
    // same.
    const bool doubts =
        !copy->had_company || scene_.standing.has_gone_on(node.name(), copy->backup);
    if (!may || copy->of != &node || !doubts) {
      end(*copy);
      continue;
    }
    // What is said of the node from now on may be true of this disk, until that is gone.
    place_taken_ = true;
    excuse_writes_near(*copy);
    scene_.history.lost(node.name(), Instant::max());
  }
  return may;
}

void Copies::retire() {
  scene_.pass(kReunionMost);
  for (unsigned network = 1; network <= networks_; ++network) open(network);
  for (const auto& copy : copies_) {
    if (!copy->process->running() && !over_) start(*copy);
  }
  scene_.pass(kMeetMost);
  // One after the other, so that whoever comes back finds with the others what its copy has had.
  for (const auto& node : scene_.nodes) {
    for (const auto& copy : copies_) {
      if (copy->of == node.get()) end(*copy);
    }
    come_back(*node);
  }
}

void Copies::come_back(SimProcess& node) {
  const Instant limit = scene_.world.now() + kComeBackMost;
  // A node whose centre was removed is no member.
  const auto is_missing = [&] {
    return !node.ready() && !scene_.injector->supervisor().is_held_back(node);
  };
  while (is_missing() && scene_.world.now() < limit) {
    // An empty node that has run beside a copy of its lost disk needs --replace.
    if (node.running() &&
        node.not_ready().value_or("").find("has run beside") != std::string::npos) {
      node.die(Death::Kill);
      node.config().replace = node.config().node_name;
      node.start();
    }
    scene_.injector->supervise();
    scene_.pass(200ms);
  }
  if (is_missing()) {
    scene_.fail("copies", "",
                "no copy of " + node.name() + " runs any more, and it does not serve");
  }
  if (&node == loser_ && std::exchange(place_taken_, false)) scene_.lose(node.name());
}

void Copies::judge() {
  for (const auto& node : scene_.nodes) {
    for (const auto& [name, file] : node->disk().files()) {
      const Bytes bytes = searchable(name, file->written);
      for (const auto& [key, copy] : tests_) {
        if (bytes.find(test_value(key)) == Bytes::npos) continue;
        if (scene_.history.excuses.use("write_to_copy", key, Period::at(scene_.world.now())))
          continue;
        return scene_.fail("copies", key,
                           node->name() + " has in " + name + " what was written to a copy");
      }
    }
  }
}

}  // namespace parley::sim
