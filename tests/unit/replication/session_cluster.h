// A cluster in virtual time that takes requests with the tokens of a session. No hint is delivered
// and no repair runs here, so a copy stays as stale as a test has left it.
#pragma once

#include "tests/unit/replication/wan_cluster.h"

namespace parley::replication::test::session_test {

using runtime::Verb;
using Tokens = std::vector<Bytes>;

inline AtLeastPtr strictly(Tokens tokens) {
  return std::make_shared<AtLeast>(AtLeast{std::move(tokens)});
}
inline AtLeastPtr or_marked(Tokens tokens) {
  return std::make_shared<AtLeast>(AtLeast{std::move(tokens), true});
}

std::string mark_of(const auto& reply) {
  return reply.is_partial ? ", partial" : reply.is_degraded ? ", marked" : "";
}

// All requests are for the key "k".
template <typename Base>
struct InSession : Base, DivergenceObserver {
  explicit InSession(const auto&... arguments) : Base(arguments...) {}
  ~InSession() override {
    for (ClusterNode& node : this->nodes) node.replication.reset();
  }

  // Nobody else gets the write, though the origin keeps hints for them.
  void alone(std::size_t at, const std::function<void()>& write) {
    for (std::size_t i = 0; i < this->nodes.size(); ++i) {
      if (i != at) this->dead.insert(i);
    }
    this->publish();
    write();
    this->dead.clear();
    this->publish();
  }
  Bytes put_only_at(std::size_t at, const std::string& value, std::optional<Bytes> context = {}) {
    WriteReply reply;
    alone(at, [&] { reply = this->put(at, "k", value, "one", context); });
    REQUIRE(outcome_text(reply) == "ok");
    return reply.context;
  }
  // All replicas have "old", and only this one has "new".
  Bytes fresh_only_at(std::size_t at) {
    return put_only_at(at, "new", this->put(at, "k", "old", "all").context);
  }

  // The values, the number of replicas that were asked, and the mark; or the error's code.
  std::string read(std::size_t at, AtLeastPtr tokens, const std::string& level = "one") {
    this->nodes[at].replication->observe(this);
    ReadRequest wanted{this->keyspace(), "k", *parse_level(level), this->world.now() + 2s};
    wanted.at_once = true;
    wanted.scope = scope;
    wanted.at_least = std::move(tokens);
    last = wait<ReadReply>([&](auto done) { this->coordinator(at).read(wanted, done); });
    if (last.error) return to_text(last.error->code);
    std::set<std::string> sorted;
    for (const ReadValue& one : last.values) sorted.insert(one.value);
    std::string text;
    for (const std::string& value : sorted) text += value + " ";
    return text + "from " + std::to_string(last.asked) + mark_of(last);
  }
  // The integer that the command replies, and the mark; or the outcome with its reason.
  std::string run(std::size_t at, Command command, AtLeastPtr tokens = nullptr) {
    ApplyRequest wanted{
        this->keyspace(), "k", {std::move(command)}, *parse_level("one"), this->world.now() + 2s};
    wanted.at_least = std::move(tokens);
    applied = wait<ApplyReply>([&](auto done) { this->coordinator(at).apply(wanted, done); });
    if (applied.error) return outcome_text(applied);
    const CommandReply& reply = applied.replies.at(0);
    const bool is_text = reply.kind == CommandReply::Kind::String;
    return (is_text ? reply.text : std::to_string(reply.integer)) + mark_of(applied);
  }
  template <typename Reply>
  Reply wait(auto ask) {
    const Instant begun = this->world.now();
    std::optional<Reply> got;
    ask([&](Reply reply) { got = std::move(reply); });
    REQUIRE(this->world.run_until([&] { return got.has_value(); }, 3s));
    took = this->world.now() - begun;
    return *got;
  }

  void replicas_stale(const storage::RecordKey&, const Bytes& merged,
                      const std::vector<NodeId>& replicas) override {
    for (const NodeId& node : replicas) repairs[node.octets[0] - std::size_t{1}] = merged;
  }
  void record_damaged(const storage::RecordKey&) override {}
  void hint_dropped(const NodeId&, const storage::RecordKey&) override {}

  ReadScope scope = ReadScope::Level;
  ReadReply last;
  ApplyReply applied;
  Duration took{};
  std::map<std::size_t, Bytes> repairs;  // that reads have asked for, by node
};

struct Session : InSession<Cluster> {
  explicit Session(bool last_writer = false) {
    if (last_writer) let_the_last_writer_win();
  }
  void down(std::size_t i) {
    kill(i);
    publish();
  }
  // As a purge leaves it, or the loss of all disks.
  void erase_everywhere() {
    for (const std::size_t owner : {a, b, c}) {
      kill(owner);
      nodes[owner].store.reset();
      seed += nodes.size();
      start(owner);
    }
    world.run_for(1s);
  }
  bool has_counted(std::size_t at, const std::string& result, int count) {
    const std::string line = "session_reads_total{result=\"" + result + "\"} ";
    return nodes[at].metrics->render().find(line + std::to_string(count) + "\n") != line.npos;
  }

  const std::size_t a = owners("k")[0], b = owners("k")[1], c = owners("k")[2];
  const std::size_t other = others("k")[0];
};

}  // namespace parley::replication::test::session_test
