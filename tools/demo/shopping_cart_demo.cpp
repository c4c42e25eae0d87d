// Dynamo's cart: items are added on both sides of a cut, in a cluster that keeps siblings and in
// one where the last writer wins. The first also keeps the cart as CRDTs.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <sstream>

#include "tools/demo/demos.h"
#include "tools/demo/scene.h"

namespace parley::demo {
namespace {

using Cart = std::set<std::string>;
const std::string kCart = "cart:ann";

// A cart is kept as its items: "book lamp". What concurrent writers kept is put together.
Cart cart_of(const client::ReadResult& read) {
  Cart items;
  for (const auto& value : read.values) {
    std::istringstream words(value.value);
    for (std::string item; words >> item;) items.insert(item);
  }
  return items;
}

std::string text_of(const Cart& items) {
  std::string text;
  for (const std::string& item : items) text += (text.empty() ? "" : " ") + item;
  return text;
}

// The same shop in both clusters: it reads, adds, and writes with the context of what it read.
class Shop {
 public:
  Shop(Scene& scene, const Side& nodes, std::string level)
      : scene_(scene), client_(scene.client(nodes)), level_(std::move(level)) {}

  Cart open() {
    read_ = scene_.traffic.get(*client_, kCart, read_at(level_));
    return cart_of(read_);
  }
  // "": what was read is written back.
  bool add(const std::string& item) {
    Cart items = open();
    if (!item.empty()) items.insert(item);
    const auto context = read_.context.empty() ? std::nullopt : std::optional(read_.context);
    const auto options = write_at(level_, context);
    return scene_.traffic.put(*client_, kCart, text_of(items), options).outcome == Outcome::Ok;
  }
  std::size_t siblings() const { return read_.values.size(); }

 private:
  Scene& scene_;
  std::unique_ptr<client::Client> client_;
  const std::string level_;
  client::ReadResult read_;
};

void cut_off_first_owner(Scene& scene, const Side& owners) {
  const Side others = scene.others_than(owners);
  const Side small = {owners[0], others[0]}, large = {owners[1], owners[2], others[1]};
  scene.stage.claim(
      scene.cut_apart(small, large),
      "the network falls apart: " + Scene::names(small) + " | " + Scene::names(large));
}

void heal_until_equal(Scene& scene, std::vector<std::string> keys) {
  scene.stage.claim(scene.heal_all() && scene.cluster.wait_settled(seconds(40)),
                    "the network heals, and all see all again");
  scene.claim_equal(*scene.client({0}), std::move(keys), seconds(30));
}

// The cart as a set and a counter that merge by themselves. No shop reads before it writes.
class MergingCart {
 public:
  explicit MergingCart(Scene& scene) : scene_(scene) {}

  void fill(std::size_t node, const std::string& level, const std::vector<Bytes>& items) {
    const auto shop = scene_.client({node});
    bool is_taken = true;
    for (const Bytes& item : items) {
      is_taken = is_taken && !shop->add_members(items_, {item}, write_at(level)).error &&
                 !shop->add(count_, 1, write_at(level)).error;
    }
    scene_.stage.claim(is_taken, fmt::format("{}, at {}, adds and counts {}: ok", Scene::name(node),
                                             level, fmt::join(items, " and ")));
  }

  // The same purchases through the same cut.
  Cart shop_through_a_cut() {
    Stage& stage = scene_.stage;
    const Side owners = scene_.owners_of(items_);
    stage.say(items_ + " lives on " + Scene::names(owners));
    count_ = scene_.find_key("count:", owners);
    if (owners.size() != 3 || count_.empty()) return {};
    scene_.watch({items_});
    fill(owners[0], "all", {"book"});
    cut_off_first_owner(scene_, owners);
    fill(owners[0], "one", {"lamp", "pen"});
    fill(owners[1], "one", {"chair", "desk"});
    heal_until_equal(scene_, {items_, count_});
    const auto shop = scene_.client({0});
    stage.claim(scene_.traffic.get(*shop, items_, read_at("quorum")).values.size() == 1,
                "a shop reads one cart, and has nothing to resolve");
    const std::int64_t total = shop->total(count_).number;
    stage.claim(total == 5, fmt::format("the counter has counted each item once: {}", total));
    const std::vector<Bytes> members = shop->members(items_).members;
    return {members.begin(), members.end()};
  }

 private:
  Scene& scene_;
  std::string items_ = "items:ann", count_;
};

// What is left of five purchases, two of them on each side of a cut. nullopt: the stage is broken.
std::optional<Cart> shop_through_a_cut(Stage& stage, Scene& scene, std::size_t values_left) {
  if (!scene.start()) return std::nullopt;
  const Side owners = scene.owners_of(kCart), others = scene.others_than(owners);
  if (!stage.claim(owners.size() == 3, kCart + " lives on " + Scene::names(owners))) {
    return std::nullopt;
  }
  scene.watch({kCart});
  const auto buy = [&stage](Shop& shop, const std::string& where, const std::string& item) {
    stage.claim(shop.add(item), fmt::format("{} adds {}: ok", where, item));
  };
  Shop before(scene, {owners[0]}, "all");
  buy(before, "a shop", "book");
  cut_off_first_owner(scene, owners);
  Shop here(scene, {owners[0]}, "one"), there(scene, {owners[1]}, "quorum");
  buy(here, "the small side, at one,", "lamp");
  buy(here, "the small side, at one,", "pen");
  buy(there, "the large side, at quorum,", "chair");
  buy(there, "the large side, at quorum,", "desk");
  heal_until_equal(scene, {kCart});
  Shop after(scene, {others[1]}, "quorum");
  after.open();
  stage.claim(after.siblings() == values_left, values_left == 1
                                                   ? "a shop reads one cart"
                                                   : "a shop reads two carts, one of each side");
  stage.claim(after.add(""), "it puts together what it read and writes that");
  return after.open();
}

std::string side_by_side(const Cart& bought, const Cart& siblings, const Cart& merged,
                         const Cart& lww) {
  std::string out =
      fmt::format("{:<8} {:<14} {:<14} {}\n", "bought", "siblings", "CRDT set", "lww");
  for (const std::string& item : bought) {
    out += fmt::format("{:<8} {:<14} {:<14} {}\n", item, siblings.contains(item) ? "there" : "LOST",
                       merged.contains(item) ? "there" : "LOST",
                       lww.contains(item) ? "there" : "LOST");
  }
  return out;
}

}  // namespace

void play_shopping_cart(Stage& stage) {
  std::optional<Cart> siblings, lww;
  Cart merged;
  {
    stage.title("First in a cluster that keeps siblings, as Parley does unless told otherwise");
    Scene scene(stage, 5);
    siblings = shop_through_a_cut(stage, scene, 2);
    if (!siblings) return;
    stage.title("Again, with a set and a counter that merge by themselves (CRDTs)");
    merged = MergingCart(scene).shop_through_a_cut();
  }
  {
    stage.title("Then in a cluster where the last writer wins: parleyd --conflict-rule lww");
    Scene scene(stage, 5, {"--conflict-rule", "lww"});
    lww = shop_through_a_cut(stage, scene, 1);
  }
  if (!lww) return;
  const Cart bought = {"book", "lamp", "pen", "chair", "desk"};
  stage.title("Side by side");
  stage.show(side_by_side(bought, *siblings, merged, *lww));
  stage.claim(*siblings == bought, "siblings: all five items");
  stage.claim(merged == bought, "CRDT set: all five items");
  stage.claim(*lww == Cart{"book", "chair", "desk"},
              "lww: lamp and pen were acknowledged, and are gone");
  stage.verdict(
      "Two sides that cannot hear each other both say yes; somebody must put together what they "
      "said. Siblings leave that to those who know what a cart is, and nothing is lost. A CRDT set "
      "has the rule built in, so the nodes do it. Where the "
      "last writer wins, the clock decides whose purchases are thrown away; the nodes count it "
      "(replica_discarded_total), but no shop is told.");
}

}  // namespace parley::demo
