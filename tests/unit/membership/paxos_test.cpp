// The agreement on layouts: Paxos by itself, and its two drivers over a virtual network.
#include "base/hash.h"
#include "membership/layout/paxos_proposer.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership::lettered {
namespace {

using Verdict = Tally::Verdict;

LayoutPtr shared(const Layout& layout) { return std::make_shared<const Layout>(layout); }

TEST_CASE("vote: a promise binds for one instance") {
  const LayoutPtr value = shared({});
  Vote vote;
  CHECK(vote.cast(1, {2, 5}, nullptr));
  CHECK_FALSE(vote.cast(1, {2, 4}, value));
  CHECK_FALSE(vote.cast(1, {1, 9}, nullptr));
  CHECK(vote.cast(1, {2, 5}, value));
  CHECK(vote.cast(1, {3, 0}, nullptr));
  CHECK(vote == Vote{1, {3, 0}, {2, 5}, value});
  CHECK(vote.cast(2, {1, 0}, nullptr));
  CHECK(vote == Vote{2, {1, 0}});
}

TEST_CASE("tally: a phase needs a majority that remembers, or all") {
  struct Row {
    std::string voters, counted, forgetful, failed, lost;
    Verdict verdict;
  };
  const Row rows[] = {
      {"A", "A", "", "", "", Verdict::Reached},
      {"ABC", "AAZ", "", "", "", Verdict::Pending},
      {"ABC", "AB", "", "C", "", Verdict::Reached},
      {"ABC", "A", "", "B", "", Verdict::Pending},
      {"ABC", "", "", "BC", "", Verdict::Failed},
      {"ABCD", "AB", "", "CD", "", Verdict::Failed},
      {"ABC", "A", "B", "", "", Verdict::Pending},
      {"ABC", "A", "B", "C", "", Verdict::Failed},
      {"AB", "A", "B", "", "", Verdict::Reached},
      {"ABC", "", "ABC", "", "", Verdict::Reached},
      {"ABC", "AB", "", "", "C", Verdict::Reached},
      {"ABCD", "AC", "", "", "CD", Verdict::Pending},
      {"ABCD", "AB", "", "", "CD", Verdict::Survivors},
      {"ABCD", "A", "", "B", "CD", Verdict::Failed},
      {"A", "", "", "", "A", Verdict::Failed},
  };
  for (const Row& row : rows) {
    CAPTURE(row.voters, row.counted, row.forgetful, row.failed, row.lost);
    std::vector<NodeId> lost(row.lost.size());
    std::ranges::transform(row.lost, lost.begin(), id);
    Tally tally(layout_of(row.voters), lost);
    for (const char name : row.counted) tally.granted(id(name), true, {});
    for (const char name : row.forgetful) tally.granted(id(name), false, {});
    for (const char name : row.failed) tally.failed(id(name));
    CHECK(tally.verdict() == row.verdict);
  }
}

// One instance with several proposers. Requests and answers come late, twice or never. Fewer disks
// than a majority go back to any earlier state, and know that they did.
class Election {
 public:
  explicit Election(std::uint64_t seed)
      : random_(seed),
        disks_(2 + seed % 4),
        layout_(layout_of(std::string_view("ABCDE").substr(0, disks_.size()))) {}

  std::vector<LayoutPtr> chosen_values() {
    for (int step = 0; step < 120; ++step) {
      if (phases_.empty() || random_.below(12) == 0)
        phases_.push_back(
            {{phases_.size() + random_.below(3), random_.next()}, nullptr, {layout_, {}}});
      if (random_.below(60) == 0) forget(disks_[random_.below(disks_.size() / 2)]);
      const std::size_t age = random_.below(std::min<std::size_t>(phases_.size(), 4));
      ask(phases_[phases_.size() - 1 - age], random_.below(disks_.size()));
    }
    return chosen_;
  }

 private:
  struct Disk {
    std::vector<Vote> history = {{}};
    bool counts = true;
  };
  struct Phase {
    Ballot ballot;
    LayoutPtr value;
    Tally tally;
  };

  void forget(Disk& disk) {
    disk.history.resize(1 + random_.below(disk.history.size()));
    disk.counts = false;
  }

  void ask(Phase& phase, std::size_t voter) {
    Disk& disk = disks_[voter];
    Vote vote = disk.history.back();
    if (!vote.cast(1, phase.ballot, phase.value)) return;
    disk.history.push_back(vote);
    if (random_.below(4) == 0 || phase.tally.verdict() != Verdict::Pending) return;
    phase.tally.granted(layout_.members[voter].record.node, disk.counts, vote);
    if (phase.tally.verdict() != Verdict::Reached) return;
    if (phase.value) return chosen_.push_back(phase.value);
    const LayoutPtr& accepted = phase.tally.accepted();
    phases_.push_back({phase.ballot, accepted ? accepted : shared({}), {layout_, {}}});
  }

  Random random_;
  std::vector<Disk> disks_;
  const Layout layout_;
  std::vector<Phase> phases_;
  std::vector<LayoutPtr> chosen_;
};

TEST_CASE("paxos: one value is chosen (lost messages and forgetful disks)") {
  int contested = 0;
  for (std::uint64_t seed = 1; seed <= 4000; ++seed) {
    const auto chosen = Election(seed).chosen_values();
    if (std::set(chosen.begin(), chosen.end()).size() > 1) FAIL("two values with seed " << seed);
    if (chosen.size() > 1) ++contested;
  }
  CHECK(contested > 100);
}

// A member with nothing but its voter and its proposer. Nobody gossips.
struct Peer {
  Peer(fake::World& world, char own_name, const Layout& first, std::uint64_t seed)
      : name(own_name),
        host(world.node(record_of(name).address)),
        rpc(std::move(*runtime::make_rpc(options, {id(name), 1, ClusterId{{1}}, "test"},
                                         record_of(name).peer(), host.loop(), host.network(),
                                         Logger(), metrics))),
        proposer(around, voter, Random(seed * 256 + id(name).octets[0])) {
    learn(shared(first));
  }

  void learn(const LayoutPtr& layout) {
    if (layout->version <= news.version) return;
    news = {layout->version, hash64(encode(*layout)), layout};
    made = view_of(*layout, "", name);
    proposer.layout_changed();
  }
  ViewPtr view() const {
    const auto now = std::make_shared<View>(made);
    now->layout_names_disk = news.layout->find(id(name))->disk == state.disk;
    for (Member& member : now->members) {
      if (has(down, name_of(member.record.node))) member.liveness = Liveness::Dead;
    }
    return now;
  }
  Claim boot_of_member(const NodeId& node) {
    Claim boot;
    boot.node = node;
    boot.generation = 1;
    boot.commits = commits[name_of(node)];
    return boot;
  }
  // How often count() has taken effect.
  std::int64_t edits() const { return news.layout->keyspaces.front().ttl_ms; }
  void propose(Proposal proposal) {
    proposer.propose(std::move(proposal),
                     [this](const auto& answer) { answers.push_back(answer); });
  }

  const char name;
  fake::Node& host;
  runtime::RpcOptions options;
  MetricRegistry metrics;
  const std::unique_ptr<runtime::Rpc> rpc;
  LayoutNews news;
  View made;
  std::string down;
  std::map<char, std::uint64_t> commits;
  bool may_run_twice = false;
  VoterState state, saved;
  std::vector<Result<LayoutPtr>> answers;
  const LayoutWorld around{host.loop(),
                           *rpc,
                           Logger(),
                           [this] { return view(); },
                           [this]() -> const LayoutNews& { return news; },
                           [this](const LayoutPtr& layout) { learn(layout); },
                           [this](bool, const std::function<void()>& done) {
                             host.loop().start_timer(host.loop().now() + 2ms,
                                                     [this, written = state, done] {
                                                       saved = written;
                                                       done();
                                                     });
                           },
                           [this](const NodeId& node) { return boot_of_member(node); },
                           [this] { return may_run_twice; }};
  Voter voter{around, state};
  PaxosProposer proposer;
};

Status count(Layout& layout) {
  ++layout.keyspaces.front().ttl_ms;
  return Done{};
}

struct Peers {
  explicit Peers(std::string_view names, std::uint64_t seed = 1)
      : world(seed), first(layout_of(names)) {
    for (const char name : names) all.try_emplace(name, world, name, first, seed);
  }
  Peer& operator[](char name) { return all.at(name); }

  // "ok", or the code of the error.
  std::string outcome(char at) {
    auto& answers = all.at(at).answers;
    REQUIRE(world.run_until([&] { return !answers.empty(); }, 60s));
    const auto answer = std::exchange(answers, {}).front();
    message = answer ? "" : answer.error().message;
    return answer ? "ok" : to_text(answer.error().code);
  }
  std::string propose(char at, Proposal proposal = {count}) {
    all.at(at).propose(std::move(proposal));
    return outcome(at);
  }
  void take_for_down(const std::string& names) {
    for (auto& [name, peer] : all) peer.down = names;
  }
  // A proposes, and stands still as soon as B has accepted.
  void leave_undecided(Duration timeout) {
    all.at('A').propose({count, timeout});
    REQUIRE(world.run_until([this] { return all.at('B').state.last.value != nullptr; }, 1s));
    all.at('A').host.pause();
  }

  fake::World world;
  const Layout first;
  std::map<char, Peer> all;
  std::string message;  // of the last error
};

const std::string kUnavailable = to_text(ErrorCode::Unavailable);

TEST_CASE("voter: it answers once its vote is on disk") {
  Peers peers("A");
  Peer& peer = peers['A'];
  for (const LayoutPtr& value : {LayoutPtr(), shared(after(peers.first, count))}) {
    bool is_granted = false;
    peer.voter.vote({peer.news.brief(), {4, 1}, value},
                    [&](const auto& reply) { is_granted = reply->is_granted; });
    REQUIRE(peers.world.run_until([&] { return is_granted; }, 1s));
    CHECK(peer.saved.last.promised == Ballot{4, 1});
    CHECK(peer.saved.last.value == value);
  }
  CHECK(peer.saved.votes == 2);
}

TEST_CASE("proposer: each edit takes effect once (all propose at the same moment)") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Peers peers("ABCDE", seed);
    peers.world.set_latency(100us, 5ms);
    for (auto& [name, peer] : peers.all) {
      for (int i = 0; i < 3; ++i) peer.propose({count});
    }
    peers.world.run_for(10s);
    for (auto& [name, peer] : peers.all) {
      CHECK(std::ranges::count_if(peer.answers, &Result<LayoutPtr>::ok) == 3);
      CHECK(peer.edits() == 15);
      CHECK(peer.news.digest == peers['A'].news.digest);
    }
  }
}

TEST_CASE("proposer: voters that count as down are asked only on request") {
  Peers peers("ABC");
  peers['A'].down = "BC";
  CHECK(peers.propose('A') == kUnavailable);
  CHECK(peers.propose('A', {.edit = count, .asks_down_voters = true}) == "ok");
}

TEST_CASE("proposer: two creations of one name have one winner") {
  Peers peers("ABC");
  const auto creation = [](std::uint8_t factor) {
    return [factor](Layout& layout) {
      return create_keyspace(layout, "carts", KeyspaceId{{factor}}, {factor});
    };
  };
  peers['A'].propose({creation(1)});
  peers['B'].propose({creation(2)});
  const std::string of_a = peers.outcome('A'), of_b = peers.outcome('B');
  CHECK(std::set{of_a, of_b} == std::set<std::string>{"ok", to_text(ErrorCode::Exists)});
  CHECK(peers['C'].news.layout->keyspaces.back().replication_factor == (of_a == "ok" ? 1 : 2));
}

TEST_CASE("proposer: an edit that another member completes is applied once") {
  Peers peers("ABC");
  peers.leave_undecided(60s);
  for (const char* other : {"127.0.0.2", "127.0.0.3"})
    peers.world.forget_streams("127.0.0.1", other);
  peers.world.run_for(15s);
  CHECK(peers['C'].edits() == 1);  // nobody had to ask for that
  const bool is_long_ago = GENERATE(false, true);
  peers['B'].down = "A";
  const auto others = static_cast<std::int64_t>(is_long_ago ? kRememberedProposals : 1);
  for (std::int64_t i = 0; i < others; ++i) REQUIRE(peers.propose('B') == "ok");
  peers['A'].learn(peers['B'].news.layout);
  peers['A'].host.resume();
  CHECK(peers.outcome('A') == (is_long_ago ? to_text(ErrorCode::Unknown) : "ok"));
  CHECK(peers['A'].edits() == 1 + others);
}

TEST_CASE("proposer: nothing changes (no majority)") {
  Peers peers("ABCD");
  const bool is_known = GENERATE(true, false);
  if (is_known) peers.take_for_down("CD");
  for (const char name : {'C', 'D'}) peers[name].host.pause();
  CHECK(peers.propose('A') == kUnavailable);
  CHECK((peers.message.find("cut off: 127.0.0.3 127.0.0.4") != std::string::npos) == is_known);
  CHECK(peers.message.find("recover") == std::string::npos);
  peers.take_for_down("");
  peers['C'].host.resume();
  peers.world.run_for(5s);
  CHECK(peers.propose('B') == "ok");
  CHECK(peers['A'].edits() == 1);
}

TEST_CASE("proposer: the outcome is unknown (the majority goes in the second phase)") {
  Peers peers("ABC");
  peers['A'].propose({count});
  REQUIRE(peers.world.run_until([&] { return peers['A'].state.last.value != nullptr; }, 1s));
  for (const char name : {'B', 'C'}) peers[name].host.pause();
  CHECK(peers.outcome('A') == to_text(ErrorCode::Unknown));
  peers['B'].host.resume();
  CHECK(peers.world.run_until([&] { return peers['B'].edits() == 1; }, 30s));
}

TEST_CASE("proposer: a member that is behind catches up, as a voter or as the proposer") {
  Peers peers("ABC");
  peers.take_for_down("C");
  for (int i = 0; i < 2; ++i) REQUIRE(peers.propose('A') == "ok");
  REQUIRE(peers['C'].edits() == 0);
  peers.take_for_down("A");
  CHECK(peers.propose(GENERATE('B', 'C')) == "ok");
  CHECK(peers['C'].edits() == 3);
}

TEST_CASE("proposer: a disk in doubt makes no majority") {
  Peers peers("ABC");
  peers.take_for_down("C");
  SECTION("it has forgotten") { peers['B'].state.disk = 9; }
  SECTION("it may run twice") { peers['B'].may_run_twice = true; }
  SECTION("it is an old copy, and does not know") { peers['A'].commits['B'] = 1; }
  CHECK(peers.propose('A') == kUnavailable);
  peers.take_for_down("");
  CHECK(peers.propose('A') == "ok");
}

TEST_CASE("proposer: disks get their votes back (all were restored)") {
  Peers peers(GENERATE("AB", "ABC"));
  for (auto& [name, peer] : peers.all) peer.state.disk = 9;
  REQUIRE(peers['A'].voter.has_forgotten());
  peers.world.run_for(10s);
  for (auto& [name, peer] : peers.all) CHECK_FALSE(peer.voter.has_forgotten());
}

TEST_CASE("proposer: two layouts of one number stop all changes") {
  Peers peers("ABC");
  peers['A'].learn(shared(after(peers.first, count)));
  for (const char name : {'B', 'C'}) peers[name].learn(shared(after(peers.first, [](Layout&) {})));
  CHECK(peers.propose('A') != "ok");
  for (const char name : {'B', 'C'}) {
    CHECK(peers.propose(name) == to_text(ErrorCode::Refused));
    CHECK(peers.message.find("127.0.0.1 have different layouts") != std::string::npos);
  }
  peers.take_for_down("A");
  peers['A'].host.pause();
  peers.world.run_for(60s);
  CHECK(peers.propose('B') == "ok");
}

TEST_CASE("proposer: survivors begin a new series from what one of them has accepted") {
  Peers peers("ABCD");
  peers['A'].down = "C";
  peers.leave_undecided(5s);
  peers['D'].host.pause();
  const Proposal recover{count, 5s, {id('A'), id('D')}};
  peers.take_for_down("ABD");
  CHECK(peers.propose('C', recover) == kUnavailable);  // it needs all survivors
  peers.take_for_down("AD");
  REQUIRE(peers.propose('C', recover) == "ok");
  CHECK(peers['B'].edits() == 2);
  CHECK(peers['B'].news.version.series == 1);
  CHECK(peers.propose('B') == "ok");
}

TEST_CASE("proposer: survivors that are a majority begin no series") {
  Peers peers("ABC");
  peers.take_for_down("C");
  REQUIRE(peers.propose('A', {count, 5s, {id('C')}}) == "ok");
  CHECK(peers['B'].news.version == LayoutVersion{0, 2});
}

TEST_CASE("proposer: its queue is bounded") {
  Peers peers("A");
  for (int i = 0; i < 65; ++i) peers['A'].propose({count});
  CHECK(peers.outcome('A') == to_text(ErrorCode::Overloaded));
  peers.world.run_for(5s);
  CHECK(peers['A'].edits() == 64);
}

}  // namespace
}  // namespace parley::membership::lettered
