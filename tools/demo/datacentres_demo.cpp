// Two data centres: local speed, a cut with writes on both sides, healing, and the loss of the
// home.
#include <fmt/format.h>

#include <algorithm>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

constexpr Duration kWanDelay = 40ms, kWanRoundTrip = 2 * kWanDelay;
constexpr seconds kDcLimit{60};
constexpr int kMinTimedPuts = 5;
constexpr const char* kLocalQuorum = "local_quorum";

class TwoCentres {
 public:
  explicit TwoCentres(Stage& stage)
      : stage_(stage), scene_(stage, {{"east", 3}, {"west", 3}}, kWanDelay) {}

  void run() {
    if (!scene_.start()) return;
    stage_.say(
        "n1 to n3 are in east, and n4 to n6 in west, 40 ms away. Each key has three replicas in "
        "each centre. East is the home, which counts for quorum.");
    scene_.watch({cart_});
    show_latency();
    cut();
    heal();
    lose_east();
    move_home();
    stage_.verdict(
        "At local_quorum a request needs only its own centre, so it is fast, and goes on when the "
        "other is cut off or lost. What has to have one order is decided in the home. Only an "
        "operator can tell a lost home from one that is cut off, and so moves it.");
  }

 private:
  // A busy machine only adds time, so the fastest put shows what the level has to wait for.
  std::optional<Seconds> fastest_put(client::Client& client, const std::string& level) {
    std::optional<Seconds> fastest;
    int count = 0;
    eventually(seconds(20), [&] {
      const std::string key = fmt::format("order:{}", ++last_order_);
      bool is_written = false;
      const Seconds took = timed(
          [&] { is_written = !scene_.traffic.put(client, key, "paid", write_at(level)).error; });
      if (!is_written) return false;
      orders_.push_back(key);
      fastest = std::min(took, fastest.value_or(took));
      return ++count >= kMinTimedPuts && (level != kLocalQuorum || *fastest < kWanRoundTrip);
    });
    return fastest;
  }

  void claim_latency(client::Client& client, const char* dc, const std::string& level) {
    const auto fastest = fastest_put(client, level);
    const bool is_local = level == kLocalQuorum;
    stage_.claim(fastest && (*fastest < kWanRoundTrip) == is_local,
                 fmt::format("the fastest put at {} in {} takes {:.0f} ms: {}", level, dc,
                             fastest.value_or(Seconds()).count() * 1000,
                             is_local ? "it stays" : "it crosses"));
  }

  void show_latency() {
    stage_.title("A round trip between the centres takes 80 ms");
    claim_latency(*ann_, "east", kLocalQuorum);
    claim_latency(*bob_, "west", kLocalQuorum);
    claim_latency(*ann_, "east", "each_quorum");
    claim_latency(*bob_, "west", "quorum");
    const bool is_written =
        put(*ann_, cart_, "book", "each_quorum") && put(*ann_, coupon_, "10 %", "each_quorum");
    stage_.claim(is_written && reads(get(*bob_, cart_), "book"),
                 "Ann in east fills a cart at each_quorum, and Bob in west sees it at once");
    stage_.claim(ann_->increment(invoice_).number == 1, "she draws invoice number 1");
  }

  client::ReadResult get(client::Client& client, const std::string& key) {
    return scene_.traffic.get(client, key, read_at(kLocalQuorum));
  }

  bool put(client::Client& client, const std::string& key, const std::string& value,
           const std::string& level = kLocalQuorum) {
    return !scene_.traffic.put(client, key, value, write_at(level, get(client, key).context)).error;
  }

  static bool is_not_written(const client::WriteResult& result) {
    return result.outcome == Outcome::NotWritten && result.error &&
           result.error->code == ErrorCode::Unavailable;
  }

  void cut() {
    stage_.title("The link between the centres is cut, and both go on writing");
    bool is_known = scene_.cut_apart(east_, west_);
    stage_.claim(put(*ann_, cart_, "book lamp") && put(*bob_, cart_, "book chair"),
                 "at once, Ann adds a lamp and Bob a chair, at local_quorum: ok");
    for (const Side* side : {&east_, &west_}) {
      for (const std::size_t node : *side)
        is_known = is_known && scene_.cluster.wait_sees_up(node, *side, kDcLimit);
    }
    stage_.claim(is_known, "each centre takes the other for dead");
    stage_.claim(reads(get(*ann_, cart_), "book lamp") && reads(get(*bob_, cart_), "book chair"),
                 "each reads its own cart");
    stage_.claim(!ann_->add(visits_, 2, write_at(kLocalQuorum)).error &&
                     !bob_->add(visits_, 3, write_at(kLocalQuorum)).error,
                 "east counts 2 visits, and west 3");
    stage_.claim(!bob_->del(coupon_, write_at(kLocalQuorum)).error && get(*ann_, coupon_).found,
                 "Bob deletes a coupon, which east still has");
    stage_.claim(is_not_written(ann_->put("news", "sale", write_at("each_quorum"))),
                 "each_quorum is refused, with nothing written");
    stage_.claim(ann_->increment(invoice_).number == 2 && is_not_written(bob_->increment(invoice_)),
                 "invoice numbers have one order: Ann gets 2 in the home, and Bob none");
  }

  void heal() {
    stage_.title("The link heals");
    stage_.claim(scene_.heal_all() && scene_.cluster.wait_settled(kDcLimit), "all see all again");
    std::vector<std::string> keys = orders_;
    keys.insert(keys.end(), {cart_, coupon_, visits_, invoice_});
    scene_.claim_equal(*ann_, std::move(keys), kDcLimit);
    for (const auto& [client, dc] : {std::pair{ann_.get(), "east"}, {bob_.get(), "west"}}) {
      const auto carts = get(*client, cart_), coupon = client->get(coupon_, read_at(kLocalQuorum));
      stage_.claim(carts.values.size() == 2,
                   fmt::format("{} has both carts: {}", dc, values_text(carts)));
      stage_.claim(client->total(visits_, read_at(kLocalQuorum)).number == 5 && !coupon.error &&
                       !coupon.found,
                   fmt::format("{} counts 5 visits, and has no coupon", dc));
    }
    stage_.claim(put(*ann_, cart_, "book lamp chair", "each_quorum"),
                 "Ann merges the carts, at each_quorum");
  }

  void lose_east() {
    stage_.title("East is lost for good");
    scene_.kill(east_);
    const auto is_there = [this](const std::string& key) { return reads(get(*bob_, key), "paid"); };
    stage_.claim(
        reads(get(*bob_, cart_), "book lamp chair") && std::ranges::all_of(orders_, is_there),
        fmt::format("west has the cart, and all {} orders", orders_.size()));
    stage_.claim(put(*bob_, cart_, "bought"), "Bob goes on writing at local_quorum");
    stage_.claim(is_unavailable(bob_->get(cart_, read_at("quorum"))),
                 "quorum is refused, since its home is gone");
  }

  void claim_command(std::vector<std::string> words, const std::string& text) {
    const local::RunResult result = scene_.cluster.cli(west_.front(), std::move(words));
    if (!stage_.claim(result.exit_code == 0, text)) stage_.say(result.err);
  }

  void move_home() {
    stage_.title("An operator gives up east, and makes west the home");
    std::vector<std::string> recover = {"recover", "--yes"};
    for (const std::size_t node : east_) recover.push_back(scene_.cluster.address(node));
    claim_command(recover, "parley recover names the lost nodes, as three of six are no majority");
    claim_command({"dc", "remove", "east", "--home", "west", "--yes"},
                  "parley dc remove east --home west --yes");
    const auto serves = [this] { return reads(bob_->get(cart_, read_at("quorum")), "bought"); };
    stage_.claim(eventually(kDcLimit, serves), "quorum works in west, and has Bob's last write");
    stage_.claim(bob_->increment(invoice_).number == 3, "Bob draws invoice number 3");
  }

  Stage& stage_;
  Scene scene_;
  const Side east_ = scene_.cluster.nodes_in("east"), west_ = scene_.cluster.nodes_in("west");
  const std::unique_ptr<client::Client> ann_ = scene_.client(east_), bob_ = scene_.client(west_);
  const std::string cart_ = "cart:7", coupon_ = "coupon:7", visits_ = "visits",
                    invoice_ = "invoice";
  std::vector<std::string> orders_;  // that were acknowledged
  int last_order_ = 0;
};

}  // namespace

void play_datacentres(Stage& stage) { TwoCentres(stage).run(); }

}  // namespace parley::demo
