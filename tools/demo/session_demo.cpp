// An edit vanishes behind a load balancer, and stays in a session.
#include <fmt/format.h>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

class Profile {
 public:
  // Anti-entropy would bring n2 up to date at a moment of its own choice.
  explicit Profile(Stage& stage)
      : stage_(stage), scene_(stage, 3, {"--set", "repair.sync_interval=1h"}) {}

  void run() {
    if (!scene_.start()) return;
    for (const std::size_t node : scene_.everybody()) nodes_.push_back(scene_.client({node}));
    prepare();
    edit_without_session();
    edit_in_session();
    cross_cut();
    heal();
    stage_.verdict(
        "At one, the next node may not have your write yet. A session carries what you have "
        "written or read, so that node asks further replicas, and only when it is behind. Across "
        "a cut nobody can show the write: the read is refused, or marked if you allow that.");
  }

 private:
  // The load balancer gives each request to the next node.
  client::Client& next_node() { return *nodes_[requests_++ % nodes_.size()]; }
  std::string last_node() const { return Scene::name((requests_ - 1) % nodes_.size()); }

  // As in a web application, only the cookie lasts from one request to the next.
  template <typename Call>
  auto in_session(client::Client& node, Call call) {
    client::Session session(node, cookie_);
    auto result = call(session);
    cookie_ = session.token();
    return result;
  }
  client::ReadResult view(client::Client& node, const std::string& or_level = "") {
    const client::ReadOptions options{.level = "one", .or_level = or_level};
    return in_session(node, [&](auto& session) { return session.get(key_, options); });
  }
  void edit(client::Client& node, const std::string& city) {
    const auto put = in_session(node, [&](auto& session) {
      return session.put(key_, city, write_at("one", session.get(key_, read_at("one")).context));
    });
    stage_.claim(!put.error, fmt::format("n1 takes her edit to \"{}\"", city));
  }

  void prepare() {
    scene_.watch({key_});
    stage_.title("A load balancer sends Ann's requests to n1, n2 and n3 in turn");
    const auto put = scene_.traffic.put(*nodes_[0], key_, "Oslo", write_at("all"));
    context_ = put.context;
    stage_.claim(!put.error, "all three have her city, \"Oslo\"");
    const auto has_compared = [&] {
      const auto moved = nodes_[0]->repair(true);
      return moved.ok() && *moved == 0;
    };
    stage_.claim(eventually(seconds(30), has_compared),
                 "they have compared their data, and do so again in an hour");
    stage_.claim(scene_.cut_apart({0}, {1}), "the link from n1 to n2 fails, so n2 misses writes");
  }

  void edit_without_session() {
    stage_.title("Without a session, her edit vanishes");
    const auto put = scene_.traffic.put(next_node(), key_, "Rome", write_at("one", context_));
    stage_.claim(!put.error, "n1 takes her edit to \"Rome\", at one");
    const auto stale = scene_.traffic.get(next_node(), key_, read_at("one"));
    stage_.claim(reads(stale, "Oslo") && !stale.is_degraded,
                 "she reloads, and n2 shows " + values_text(stale) + " without a warning");
    client::Client& third = next_node();
    stage_.claim(
        eventually(seconds(20), [&] { return reads(third.get(key_, read_at("one")), "Rome"); }),
        "n3 shows \"Rome\": the edit comes and goes");
  }

  void edit_in_session() {
    stage_.title("In a session, her edit stays");
    edit(next_node(), "Lima");
    const auto has_arrived = [&] { return reads(nodes_[2]->get(key_, read_at("one")), "Lima"); };
    stage_.claim(
        eventually(seconds(20), has_arrived) && reads(nodes_[1]->get(key_, read_at("one")), "Oslo"),
        "it reaches n3, and n2 still has \"Oslo\"");
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto read = view(next_node());
      // A busy machine may add a hedged question, but its answer is not needed.
      const bool is_behind = i == 0;
      stage_.claim(reads(read, "Lima") && !read.is_degraded && (read.answered > 1) == is_behind,
                   fmt::format("{} shows {}, from {} of 3 replicas", last_node(), values_text(read),
                               read.answered));
    }
    stage_.say(fmt::format("Her cookie has {} characters.", cookie_.size()));
  }

  void cross_cut() {
    stage_.title("n1 is cut off, and Ann is sent across the cut");
    stage_.claim(scene_.cut_apart({0}, {2}) && scene_.cluster.wait_sees_up(1, {1, 2}, seconds(40)),
                 "n2 takes n1 for dead");
    edit(*nodes_[0], "Kyiv");
    const auto marked = view(*nodes_[1], "one");
    stage_.claim(
        marked.is_degraded && !marked.error && !reads(marked, "Kyiv"),
        "if she allows an old answer, n2 shows " + values_text(marked) + ", marked as degraded");
    stage_.claim(is_unavailable(view(*nodes_[1])), "otherwise n2 refuses her read");
    stage_.claim(reads(view(*nodes_[0]), "Kyiv"), "back at n1 she sees \"Kyiv\"");
  }

  void heal() {
    stage_.title("The network heals");
    stage_.claim(scene_.heal_all() && scene_.cluster.wait_settled(seconds(40)),
                 "all see all again");
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      client::Client& node = next_node();
      client::ReadResult read;  // Connections may take a moment longer than gossip.
      eventually(seconds(20), [&] { return !(read = view(node)).error; });
      stage_.claim(reads(read, "Kyiv") && !read.is_degraded,
                   last_node() + " shows " + values_text(read));
    }
  }

  Stage& stage_;
  Scene scene_;
  const std::string key_ = "city:ann";
  std::vector<std::unique_ptr<client::Client>> nodes_;
  std::size_t requests_ = 0;
  Bytes context_;  // of the first write
  std::string cookie_;
};

}  // namespace

void play_session(Stage& stage) { Profile(stage).run(); }

}  // namespace parley::demo
