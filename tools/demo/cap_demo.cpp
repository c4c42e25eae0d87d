// Both sides of CAP in one partition: a cart stays available, and a lock stays consistent.
#include <fmt/format.h>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

bool is_refused_as(const client::WriteResult& result, ErrorCode code) {
  return result.outcome == Outcome::NotWritten && result.error && result.error->code == code;
}

class CartAndLock {
 public:
  explicit CartAndLock(Stage& stage) : stage_(stage), scene_(stage, 3) {}

  void run() {
    if (!scene_.start()) return;
    const Side owners = scene_.owners_of("lock:" + name_);
    if (!stage_.claim(owners.size() == 3, "all three hold the cart and the lock")) return;
    minority_ = {owners[0]};
    majority_ = {owners[1], owners[2]};
    ann_ = scene_.client(minority_);
    bob_ = scene_.client(majority_);
    client::Lock anns(*ann_, name_, {.ttl = seconds(600), .holder = "ann"});
    client::Lock bobs(*bob_, name_, {.ttl = seconds(600), .holder = "bob"});
    prepare(anns);
    cut();
    ask_minority(anns);
    ask_majority(bobs, anns.token());
    heal(anns, bobs);
    stage_.verdict(
        "In a partition a request can be always answered or agreed by all, but not both. Parley "
        "lets each key choose. Two carts can be merged later, so both sides took one. Two holders "
        "of a lock cannot, so only the majority gave it.");
  }

 private:
  bool put_cart(client::Client& shop, const std::string& items, const std::string& level) {
    const auto seen = scene_.traffic.get(shop, cart_, read_at(level));
    return !scene_.traffic.put(shop, cart_, items, write_at(level, seen.context)).error;
  }

  void prepare(client::Lock& anns) {
    scene_.watch({cart_});
    stage_.title(fmt::format("Ann talks to {}, and Bob to {}", Scene::names(minority_),
                             Scene::names(majority_)));
    stage_.claim(put_cart(*ann_, "book", "all"), "their cart holds a book");
    const bool worked = !anns.acquire(seconds(20)).error && !anns.release().error;
    stage_.claim(worked,
                 fmt::format("Ann takes the lock with token {}, and frees it", anns.token()));
  }

  void cut() {
    stage_.title(Scene::names(minority_) + ", the leader of the lock, is cut off");
    bool is_known = scene_.cut_apart(minority_, majority_);
    for (const Side* side : {&minority_, &majority_}) {
      for (const std::size_t node : *side) {
        is_known = is_known && scene_.cluster.wait_sees_up(node, *side, seconds(40));
      }
    }
    stage_.claim(is_known, "each side takes the other for dead");
  }

  void ask_minority(client::Lock& anns) {
    stage_.title("The minority takes a cart and refuses a lock");
    stage_.claim(put_cart(*ann_, "book lamp", "one"), "Ann adds a lamp, at one: ok");
    client::NumberResult result;
    const Seconds took = timed([&] { result = anns.acquire(); });
    stage_.claim(is_refused_as(result, ErrorCode::Unavailable),
                 fmt::format("her lock is refused, with nothing written, in {:.0f} ms",
                             took.count() * 1000));
  }

  void ask_majority(client::Lock& bobs, std::uint64_t earlier_token) {
    stage_.title("The majority takes both");
    stage_.claim(put_cart(*bob_, "book chair", "quorum"), "Bob adds a chair, at quorum: ok");
    const bool is_held = !bobs.acquire(seconds(20)).error;
    stage_.claim(is_held && bobs.token() > earlier_token,
                 fmt::format("he gets the lock, with the higher token {}", bobs.token()));
  }

  void heal(client::Lock& anns, client::Lock& bobs) {
    stage_.title("The network heals");
    stage_.claim(scene_.heal_all() && scene_.cluster.wait_settled(seconds(40)),
                 "all see all again");
    client::ReadResult carts;
    eventually(seconds(20), [&] {
      carts = ann_->get(cart_, read_at("all"));
      return !carts.error;
    });
    stage_.claim(carts.values.size() == 2, "both carts are there: " + values_text(carts));
    stage_.claim(is_refused_as(anns.acquire(), ErrorCode::ConditionFailed),
                 "the lock has one holder: Ann is told that it is taken");
    const bool has_passed = !bobs.release().error && !anns.acquire(seconds(20)).error;
    stage_.claim(has_passed && anns.token() > bobs.token(),
                 fmt::format("Bob frees it, and Ann gets it with token {}", anns.token()));
    const auto fresh = ann_->put_if("order:7", "Ann's", {.fence = anns.token()});
    const auto late = bob_->put_if("order:7", "Bob's", {.fence = bobs.token()});
    stage_.claim(!fresh.error && is_refused_as(late, ErrorCode::ConditionFailed),
                 "she writes the order, and a late write with his token is refused");
  }

  Stage& stage_;
  Scene scene_;
  const std::string cart_ = "cart:7", name_ = "checkout";
  Side minority_, majority_;
  std::unique_ptr<client::Client> ann_, bob_;
};

}  // namespace

void play_cap(Stage& stage) { CartAndLock(stage).run(); }

}  // namespace parley::demo
