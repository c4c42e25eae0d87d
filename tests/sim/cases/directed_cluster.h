// Whole nodes, named by letters, for tests that strike at an exact step of a change.
// Whenever time passes, no two nodes may have different layouts of one version.
#pragma once

#include <cstdlib>

#include "membership/layout/keyspace_edits.h"
#include "tests/sim/cases/request_filter.h"
#include "tests/sim/run/quiet.h"

namespace parley::sim {

class DirectedCluster {
 public:
  using Names = std::string_view;
  struct Request {
    char from, to;
    runtime::Verb verb;
    ByteView body;
  };
  std::function<bool(const Request&)> is_lost;  // null: none is

  explicit DirectedCluster(
      Names members, std::uint32_t factor = 3,
      const std::function<void(SimProcess&)>& configure = [](SimProcess&) {}) {
    for (const char name : members) seeds_.push_back({address(name), 7401});
    for (const char name : members) configure((*this)[name]);
    start(members);
    REQUIRE(settles(members));
    if (factor == 3) return;
    alter_factor('A', factor);
    REQUIRE(settles(members));
  }
  ~DirectedCluster() { is_lost = nullptr; }

  static std::string address(char name) { return "127.0.0." + std::to_string(name - 'A' + 1); }
  static char name_at(const std::string& address) {
    return static_cast<char>(address.back() - '1' + 'A');
  }
  // Made on first use.
  SimProcess& operator[](char name) {
    auto& node = nodes_[name];
    if (node) return *node;
    node = std::make_unique<SimProcess>(scene_.world, scene_.kj, scene_.vfs, address(name), seeds_,
                                        scene_.draw(address(name)), scene_.log());
    node->make_network = [this, name, &process = *node] {
      return std::make_unique<RequestFilter>(
          process.host().network(), [this, name](const runtime::Frame& frame, const Endpoint& to) {
            return is_lost && is_lost({name, name_at(to.address), frame.header.verb, frame.body});
          });
    };
    return *node;
  }

  void start(Names names) {
    for (const char name : names) (*this)[name].start();
  }
  void kill(Names names, Death how = Death::Kill) {
    for (const char name : names) (*this)[name].die(how);
  }
  void stop(char name) {
    (*this)[name].stop([] {});
    REQUIRE(comes_true([&] { return !(*this)[name].running(); }));
  }
  void cut_off(char name) {
    for (const auto& [other, node] : nodes_) {
      if (other != name) scene_.world.cut(address(name), address(other));
    }
  }
  void part(Names one, Names other, fake::Traffic what = fake::Traffic::All) {
    for (const char a : one) {
      for (const char b : other) world().cut(address(a), address(b), what);
    }
  }
  void heal() {
    is_lost = nullptr;
    scene_.world.heal_all();
  }

  // Looks after every event.
  bool comes_true(const std::function<bool()>& test, Duration limit = 120s) {
    return scene_.world.run_until(
        [&] {
          check_agreement();
          return test();
        },
        limit);
  }
  void pass(Duration span) {
    comes_true([] { return false; }, span);
  }
  // These serve by one layout, with no change under way, in which none of them has missed one.
  bool settles(Names names) {
    const bool has_settled = comes_true([&] {
      return std::ranges::all_of(names, [&](char name) {
        const auto own = (*this)[name].layout(), first = (*this)[names.front()].layout();
        return (*this)[name].ready() && own && own->version == first->version &&
               !own->is_changing() && member(name, name).missed.empty();
      });
    });
    pass(2s);  // until they have heard that of each other
    return has_settled;
  }

  // As the layout of `at` has it.
  const membership::LayoutMember& member(char at, char name) {
    const auto layout = (*this)[at].layout();
    if (!layout) FAIL(at << " has no layout");
    const auto found = std::ranges::find(layout->members, address(name),
                                         [](const auto& one) { return one.record.address; });
    if (found == layout->members.end()) FAIL(at << " does not know " << name);
    return *found;
  }
  ring::RingStatus status(char at, char name) { return member(at, name).record.ring.status; }
  bool hands_over(Names names) {
    return std::ranges::all_of(names, [this](char name) {
      return (*this)[name].layout() && (*this)[name].layout()->hands_over;
    });
  }
  // Changes go as far as their hand-over, and stay there while they keep their majorities.
  void hold_hand_over() {
    is_lost = [this](const Request& request) {
      return request.verb == runtime::Verb::SyncCompare && hands_over({&request.from, 1});
    };
  }

  Result<membership::LayoutPtr> propose(char at, const membership::LayoutEdit& edit) {
    const auto answers = std::make_shared<std::vector<Result<membership::LayoutPtr>>>();
    (*this)[at].propose(edit, [answers](const auto& answer) { answers->push_back(answer); });
    REQUIRE(comes_true([&] { return !answers->empty(); }));
    return answers->front();
  }
  void alter_factor(char at, std::uint32_t factor) {
    REQUIRE(propose(at, [factor](auto& layout) {
              return alter_keyspace(layout, "default", {factor});
            }).ok());
  }

  // A key whose preference list begins with these in any order, and goes on with `next`.
  std::string key_of(Names owners, Names next = "") {
    const auto layout = (*this)[owners.front()].layout();
    const auto ring = ring::Ring::build(layout->ring_records());
    for (int number = 0;; ++number) {
      if (number == 10'000) FAIL("no key has these owners");
      std::string key = "key" + std::to_string(number), walk;
      for (const NodeId& node : ring->walk(slot_of(kWholeKeys.token_of(key))))
        walk += name_at(layout->find(node)->record.address);
      if (std::ranges::is_permutation(walk.substr(0, owners.size()), owners) &&
          walk.substr(owners.size()).starts_with(next))
        return key;
    }
  }

  fake::World& world() { return scene_.world; }
  Door& door(char name) { return scene_.door((*this)[name]); }
  // Whether it was acknowledged. Without a value it is a delete.
  bool write(char at, const std::string& key, const std::string& level,
             const std::optional<Bytes>& value = "value") {
    std::optional<Bytes> context;
    if (!value) context = door(at).read(key, level).context;
    return door(at).write({key, value, context}, level, door(at).mint_op()).outcome ==
           client::Outcome::Ok;
  }
  // The value, "nothing" or kRefused.
  std::string read(char at, const std::string& key, const std::string& level) {
    const auto result = door(at).read(key, level);
    if (result.outcome != client::Outcome::Ok) return kRefused;
    return result.values.empty() ? "nothing" : result.values.front().value;
  }

 private:
  // PARLEY_SIM_LOG=1 shows the nodes' logs.
  static RunOptions options() {
    RunOptions run = three_nodes();
    if (std::getenv("PARLEY_SIM_LOG") != nullptr) run.log = LogLevel::Debug;
    return run;
  }

  void check_agreement() {
    for (const auto& [name, node] : nodes_) {
      const auto layout = node->layout();
      if (!layout || std::exchange(checked_[name], layout) == layout) continue;
      const auto& first = chosen_.try_emplace(layout->version, layout).first->second;
      if (*first != *layout)
        FAIL("two layouts were chosen: " << text_of(*first) << ", and " << text_of(*layout));
    }
  }

  Scene scene_{options()};
  std::vector<Endpoint> seeds_;
  std::map<char, membership::LayoutPtr> checked_;
  std::map<membership::LayoutVersion, membership::LayoutPtr> chosen_;
  std::map<char, std::unique_ptr<SimProcess>> nodes_;
};

}  // namespace parley::sim
