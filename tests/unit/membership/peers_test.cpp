// Peers and Handlers, over real connections in a simulated network.
#include "membership/peers.h"

#include <list>

#include "tests/catch.h"
#include "tests/fake/fake_world.h"

namespace parley::membership::peers_test {

using runtime::Admission, runtime::Responder;

// Its decoder refuses the text "garbage", in both directions.
constexpr runtime::Codec<std::string> kText{runtime::kRawBytes.encode,
                                            [](ByteView bytes) -> Result<std::string> {
                                              if (bytes == "garbage") return invalid("malformed");
                                              return std::string(bytes);
                                            }};
constexpr runtime::PeerCall<std::string, std::string> kEcho{runtime::Verb::PeerSlow,
                                                            Admission::Members, kText, kText, 2s};

enum class Does { Reply, Refuse, Garble, Hang, NotKnowVerb, NotListen, HaveOtherId };

NodeId id_of(std::size_t n) {
  NodeId id;
  id.octets[0] = static_cast<std::uint8_t>(n);
  return id;
}

// The first node is the one that asks.
struct Cluster {
  struct Node {
    runtime::RpcOptions options;
    MetricRegistry metrics;
    std::unique_ptr<runtime::Rpc> rpc;
    std::optional<Peers> peers;
    std::vector<Responder> unanswered;
    std::vector<Duration> asked_at;
  };

  explicit Cluster(const std::vector<Does>& behaviours) {
    view.self = id_of(1);
    for (const Does does : behaviours) add(does);
  }

  void add(Does does) {
    const std::size_t n = view.members.size() + 1;
    NodeRecord& record = view.members.emplace_back().record;
    record.node = id_of(n);
    record.address = "127.0.0." + std::to_string(n);
    record.peer_port = 7401;
    record.version = NodeRecord::kFirstVersion;
    Node& node = nodes.emplace_back();
    if (does == Does::NotListen) return;
    fake::Node& host = world.node(record.address);
    runtime::RpcIdentity identity{does == Does::HaveOtherId ? id_of(99) : id_of(n), 1, {}, "test"};
    identity.cluster.octets[0] = 1;
    node.rpc = std::move(*runtime::make_rpc(node.options, identity, record.peer(), host.loop(),
                                            host.network(), {}, node.metrics));
    node.peers.emplace(host.loop(), *node.rpc);
    if (does == Does::NotKnowVerb) return;
    node.peers->handlers().serve(
        kEcho, [this, &node, does](const std::string& text, const Responder& respond) {
          node.asked_at.push_back(now());
          if (does == Does::Hang) return node.unanswered.push_back(respond);
          if (does == Does::Refuse) return respond(Error{ErrorCode::Refused, "no"});
          respond(does == Does::Garble ? "garbage" : text);
        });
  }

  Duration now() { return world.node("127.0.0.1").loop().now() - begun; }
  Node& node(std::size_t n) { return *std::next(nodes.begin(), static_cast<long>(n - 1)); }

  void begin(const AskOptions& options, const std::string& text = "hello") {
    node(1).peers->ask_all(view, kEcho, text, options, [this](Answers<std::string> all) {
      CHECK_FALSE(answers.has_value());
      answers = std::move(all);
      answered_at = now();
    });
    CHECK_FALSE(answers.has_value());
  }
  void ask(const AskOptions& options, const std::string& text = "hello") {
    begin(options, text);
    world.run_for(10s);
    REQUIRE(answers.has_value());
  }
  std::string entry(std::size_t n) const {
    const auto found = answers->find(id_of(n));
    if (found == answers->end()) return "none";
    return found->second ? *found->second : to_text(found->second.error().code);
  }

  fake::World world{1};
  const Instant begun = world.node("127.0.0.1").loop().now();
  View view;
  std::list<Node> nodes;
  std::optional<Answers<std::string>> answers;
  Duration answered_at{};
};

TEST_CASE("peers: one rule gives the entry of a member that is down, silent or too old",
          "[membership]") {
  using enum Liveness;
  using enum ErrorCode;
  const AskOptions plain, reports_down{.if_down = IfAbsent::Report},
      omits_old{.if_too_old = IfAbsent::Omit}, needs_more{.needs = Feature{15}},
      needs_more_omits_old{.if_too_old = IfAbsent::Omit, .needs = Feature{15}},
      needs_newest{.needs = row_of(kNewestRelease).feature},
      selects_none{.if_down = IfAbsent::Report, .only = [](const Member&) { return false; }};
  const struct {
    Liveness liveness;
    Does does;
    const AskOptions& options;
    std::size_t requests;  // These have reached its handler.
    std::string entry;
  } rows[] = {
      {Alive, Does::Reply, plain, 1, "hello"},
      {Suspect, Does::Reply, plain, 1, "hello"},
      {Alive, Does::Refuse, omits_old, 1, to_text(Refused)},
      {Alive, Does::Garble, plain, 1, to_text(InvalidArgument)},

      {Alive, Does::Hang, omits_old, 1, to_text(NoAnswer)},
      {Alive, Does::NotListen, plain, 0, to_text(Unreachable)},
      {Alive, Does::HaveOtherId, plain, 0, to_text(Unreachable)},

      {Dead, Does::Reply, plain, 0, "none"},
      {Left, Does::Reply, plain, 0, "none"},
      {Dead, Does::Reply, reports_down, 0, to_text(Unreachable)},
      {Dead, Does::Reply, needs_more, 0, "none"},

      {Alive, Does::NotKnowVerb, plain, 0, to_text(Unsupported)},
      {Alive, Does::NotKnowVerb, omits_old, 0, "none"},
      {Alive, Does::Reply, needs_more, 0, to_text(Unsupported)},
      {Alive, Does::Reply, needs_more_omits_old, 0, "none"},
      {Alive, Does::Reply, needs_newest, 1, "hello"},

      {Alive, Does::Reply, selects_none, 0, "none"},
      {Dead, Does::Reply, selects_none, 0, "none"},
  };
  for (const auto& row : rows) {
    CAPTURE(&row - rows);
    Cluster cluster({Does::Reply, row.does});
    cluster.view.members[1].liveness = row.liveness;
    cluster.ask(row.options);
    CHECK(cluster.entry(2) == row.entry);
    CHECK(cluster.node(2).asked_at.size() == row.requests);
    CHECK(cluster.entry(1) == "none");
    CHECK(unanswered(cluster.view, *cluster.answers).empty() ==
          (row.entry == "hello" || row.entry == "none"));
  }
}

TEST_CASE("peers: the local node answers through its handler, with the others or after them",
          "[membership]") {
  const struct {
    Local local;
    Does does;
    std::vector<Duration> asked_at;
    std::string entry;
  } rows[] = {
      {Local::Omit, Does::Reply, {}, "none"},
      {Local::WithPeers, Does::Reply, {0s}, "hello"},
      {Local::AfterPeers, Does::Reply, {1s}, "hello"},
      {Local::WithPeers, Does::Refuse, {0s}, to_text(ErrorCode::Refused)},
  };
  for (const auto& row : rows) {
    CAPTURE(&row - rows);
    Cluster cluster({row.does, Does::Hang, Does::Reply});
    cluster.ask({.timeout = 1s, .local = row.local});
    CHECK(cluster.entry(1) == row.entry);
    CHECK(cluster.node(1).asked_at == row.asked_at);
    CHECK(cluster.entry(3) == "hello");
  }
}

TEST_CASE("peers: the local node is waited for beyond the timeout", "[membership]") {
  for (const Local local : {Local::WithPeers, Local::AfterPeers}) {
    Cluster cluster({Does::Hang, Does::Reply});
    cluster.begin({.local = local});
    cluster.world.run_for(10s);
    CHECK_FALSE(cluster.answers.has_value());
    cluster.node(1).unanswered.at(0)(Bytes("late"));
    REQUIRE(cluster.world.run_until([&] { return cluster.answers.has_value(); }, 1s));
    CHECK(cluster.entry(1) == "late");
  }
}

TEST_CASE("peers: a node that is alone gets its answer in a later turn", "[membership]") {
  for (const Local local : {Local::Omit, Local::WithPeers, Local::AfterPeers}) {
    Cluster cluster({Does::Reply});
    cluster.ask({.local = local});
    CHECK(cluster.answers->size() == (local == Local::Omit ? 0 : 1));
  }
}

TEST_CASE("peers: the shorter timeout applies, the caller's or the call's", "[membership]") {
  const std::pair<Duration, Duration> rows[] = {{1s, 1s}, {5s, 2s}, {runtime::kNoTimeout, 2s}};
  for (const auto& [timeout, waited] : rows) {
    Cluster cluster({Does::Reply, Does::Hang});
    cluster.ask({.timeout = timeout});
    CHECK(cluster.answered_at == waited);
  }
}

TEST_CASE("peers: a malformed request is refused before the handler sees it", "[membership]") {
  Cluster cluster({Does::Reply, Does::Reply});
  cluster.ask({}, "garbage");
  CHECK(cluster.entry(2) == to_text(ErrorCode::InvalidArgument));
  CHECK(cluster.node(2).asked_at.empty());
}

TEST_CASE("peers: a handler ends with its owner", "[membership]") {
  Cluster cluster({Does::Reply, Does::Reply});
  cluster.node(2).peers.reset();
  cluster.ask({});
  CHECK(cluster.entry(2) == to_text(ErrorCode::Unsupported));
}

TEST_CASE("peers: no answer comes once it is destroyed, whatever is outstanding", "[membership]") {
  const std::vector<Does> rows[] = {
      {Does::Reply}, {Does::Hang}, {Does::Reply, Does::Reply}, {Does::Reply, Does::Hang}};
  for (const auto& nodes : rows) {
    Cluster cluster(nodes);
    cluster.begin({.local = Local::WithPeers});
    cluster.node(1).peers.reset();
    for (const Responder& respond : cluster.node(1).unanswered) respond(Bytes("late"));
    cluster.world.run_for(10s);
    CHECK_FALSE(cluster.answers.has_value());
  }
}

}  // namespace parley::membership::peers_test
