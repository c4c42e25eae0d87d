// A node that gives dots to writes at `any`, while its hints are delivered, refused, lost and
// brought back older, against an ideal in which a write goes only when another one has replaced it.
#include <set>

#include "base/random.h"
#include "replication/hints/hint_dots.h"
#include "replication/version/write_context.h"
#include "tests/catch.h"

namespace parley::replication {
namespace {

struct Draws : EpochSource {
  EpochBounds bounds() const override { return {0, 0, next, 0}; }
  std::optional<std::uint64_t> draw() override { return next++; }
  std::uint64_t next = 1;
};

struct CutOffNode {
  CutOffNode(std::uint64_t seed, bool last_writer_wins) : random(seed), is_lww(last_writer_wins) {
    restart();
  }
  void restart() { dots.emplace(StorageId{{1}}, MintLimits{1000, 4_MiB, Minter::Hint}); }
  const VersionSet& any_sent() { return sent[random.below(sent.size())]; }

  // Its writer has read `read`. A write that is not `is_stored` leaves no trace.
  void put(const VersionSet& read, bool is_kept, bool is_stored) {
    MintRequest request{{}, "value", context_of_read(read), random.id<OpId>()};
    const WallTime now{1 + static_cast<std::int64_t>(random.below(5))};  // it may go back
    if (is_lww) request.last_writer = LastWriter{now, read.stamp()};
    const auto minted =
        is_kept ? dots->mint(hint, request, draws) : dots->mint_unkept(request, draws);
    REQUIRE(minted.ok());
    REQUIRE(given.insert(minted->dot).second);
    REQUIRE(
        (is_lww ||
         context_after_write(request.seen, minted->dot, minted->set).vector.covers(minted->dot)));
    if (!is_stored) return;
    if (is_kept) hint = minted->set;
    sent.push_back(minted->set);
    for (const Sibling& one : read.siblings()) unseen.erase(one.dot);
    unseen.insert(minted->dot);
    // Where the last writer wins, a set may cover only writes that it wins over.
    for (const VersionSet& other : sent) {
      if (is_lww && minted->set.context().covers(other.context()))
        REQUIRE(minted->set.stamp() >= other.stamp());
    }
  }

  Random random;
  bool is_lww;
  Draws draws;
  std::optional<HintDots> dots;
  VersionSet hint;
  std::vector<VersionSet> sent = {VersionSet()};
  std::set<Dot> given, unseen;
};

TEST_CASE("hint dots: no dot is given twice, and none claims a forgotten write", "[model]") {
  for (std::uint64_t seed = 0; seed < 1000; ++seed) {
    CAPTURE(seed);
    CutOffNode node(seed, seed % 4 == 0);
    for (int i = 0; i < 25; ++i) {
      switch (node.random.below(12)) {
        case 0: node.hint = {}; break;
        case 1: node.hint = node.any_sent(); break;
        case 2: node.hint.merge(node.any_sent()); break;
        case 3: node.restart(); break;
        default: break;
      }
      const std::uint64_t reads = node.random.below(3);
      const VersionSet read = reads == 0   ? VersionSet()
                              : reads == 1 ? node.sent.back()
                                           : node.any_sent();
      const bool is_kept = node.random.below(3) > 0;
      node.put(read, is_kept, node.random.below(8) > 0);
    }
    if (node.is_lww) continue;
    VersionSet all;
    for (const VersionSet& set : node.sent) all.merge(set);
    for (const Sibling& one : all.siblings()) node.unseen.erase(one.dot);
    REQUIRE(node.unseen.empty());
  }
}

TEST_CASE("hint dots: a chain of puts adds one actor (after a restore has lost a higher epoch)") {
  Draws draws;
  const StorageId own{{1}};
  HintDots dots(own, {64, 4_MiB, Minter::Hint});
  const bool is_kept = GENERATE(false, true);
  MintRequest request{{}, "value", {}, {}};
  request.seen.add({{own, make_epoch(1000, false)}, 1});
  VersionSet hint;
  for (int i = 0; i < 5; ++i) {
    hint = (is_kept ? dots.mint(hint, request, draws) : dots.mint_unkept(request, draws))->set;
    request.seen = hint.context();
  }
  CHECK(hint.context().entries().size() == 2);
}

TEST_CASE("hint dots: a late attempt that is kept elsewhere does not replace a later write") {
  Draws draws;
  HintDots dots(StorageId{{1}}, {64, 4_MiB, Minter::Hint});
  MintRequest later{{}, "later", {}, {}}, late{{}, "late", {}, {}};
  later.last_writer = LastWriter{{2000}};
  late.last_writer = LastWriter{{1000}};
  SECTION("unmarked") { late.backdated_to = Instant{}; }
  SECTION("marked") { late.retry = Retry{}; }
  VersionSet all = dots.mint_unkept(later, draws)->set;
  all.merge(dots.mint_unkept(late, draws)->set);
  CHECK(all.siblings().front().value == "later");
}

}  // namespace
}  // namespace parley::replication
