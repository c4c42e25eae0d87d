// The fold's plan over a model of journal and table, with records that are only their tokens.
#include "storage/memtable/fold_plan.h"

#include <deque>
#include <map>

#include "base/random.h"
#include "tests/catch.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kRecordBytes = 200, kMemoryBytes = 4000 * kRecordBytes;
constexpr std::size_t kSliceRecords = 10;

class Folding {
 public:
  // `in_memory`: what a record takes there.
  Folding(std::uint64_t seed, std::uint64_t keys, std::uint64_t in_memory)
      : random_(seed), keys_(keys), in_memory_(in_memory) {
    plan_.emplace(kMemoryBytes, FoldMarks{}, FoldPlan::Moment{});
  }

  // One write, and what the fold does then. Gives the number of slices.
  int step() {
    write();
    int slices = 0;
    for (; plan_->is_due(unfolded_bytes(), false); ++slices) {
      if (slices > 10'000) FAIL("the fold does not end");
      fold_a_slice();
    }
    return slices;
  }

  // With the marks that were stored last. False: something that the table lacks was left out.
  bool restart() {
    const FoldMarks marks = FoldMarks::decode(stored_marks_);
    const auto before = std::exchange(unfolded_, {});
    for (const auto& [commit, token] : journal_) {
      if (!marks.covers(token, commit)) unfolded_[token] = commit;
    }
    plan_.emplace(kMemoryBytes, marks, FoldPlan::Moment{commits_, journal_bytes()});
    return std::includes(unfolded_.begin(), unfolded_.end(), before.begin(), before.end());
  }

  std::uint64_t unfolded_bytes() const { return unfolded_.size() * in_memory_; }
  std::uint64_t journal_bytes() const { return journal_.size() * kRecordBytes; }
  bool is_heavy() const { return plan_->is_heavy(unfolded_bytes()); }

 private:
  void write() {
    const Token token = random_.below(keys_) * 0x9e3779b97f4a7c15ULL;
    journal_.emplace_back(++commits_, token);
    unfolded_[token] = commits_;
    plan_->wrote(commits_, kRecordBytes);
  }

  void fold_a_slice() {
    const FoldPlan::Moment taken = plan_->now();
    auto at = plan_->after() ? unfolded_.upper_bound(plan_->after()->token) : unfolded_.begin();
    std::optional<RecordKey> last;
    for (std::size_t i = 0; i < kSliceRecords && at != unfolded_.end(); ++i) {
      last = RecordKey{kDefaultKeyspace, at->first, "k"};
      at = unfolded_.erase(at);
    }
    if (at == unfolded_.end()) last.reset();
    if (random_.below(2) == 0) write();  // while the slice is with the writer
    if (plan_->folded(taken, last) && random_.below(4) > 0) stored_marks_ = plan_->marks().encode();
    while (!journal_.empty() && journal_.front().first <= plan_->journal_to()) journal_.pop_front();
  }

  Random random_;
  const std::uint64_t keys_, in_memory_;
  std::optional<FoldPlan> plan_;
  std::uint64_t commits_ = 0;
  std::deque<std::pair<std::uint64_t, Token>> journal_;
  std::map<Token, std::uint64_t> unfolded_;  // with their last commits
  Bytes stored_marks_;
};

}  // namespace

TEST_CASE("fold plan: a start finds all that the table lacks, and little more (seeded)") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    INFO("seed " << seed);
    Folding folding(seed, seed % 2 == 0 ? 1'000'000 : 500, 2 * kRecordBytes);
    for (int life = 0; life < 60; ++life) {
      for (int i = 0; i < 300; ++i) folding.step();
      REQUIRE(folding.restart());
      REQUIRE(folding.unfolded_bytes() < kMemoryBytes * 9 / 10);
      REQUIRE(folding.journal_bytes() < kMemoryBytes * 3 / 2);
    }
  }
}

TEST_CASE("fold plan: the work is spread over the writes, and bounds memory and journal") {
  // Memory drives the fold, or the journal does.
  const std::uint64_t keys = GENERATE(1'000'000U, 1000U);
  Folding folding(1, keys, 2 * kRecordBytes);
  int at_once = 0;
  std::uint64_t journal = 0, unfolded = 0;
  for (int i = 0; i < 30'000; ++i) {
    at_once = std::max(at_once, folding.step());
    journal = std::max(journal, folding.journal_bytes());
    unfolded = std::max(unfolded, folding.unfolded_bytes());
  }
  CHECK(at_once <= 2);
  CHECK(unfolded <= kMemoryBytes * 3 / 4);
  CHECK(journal < kMemoryBytes * 11 / 10);
}

TEST_CASE(
    "fold plan: the fold stays heavy while memory drives it, and light while the journal does") {
  const bool fits_into_memory = GENERATE(false, true);
  Folding folding(1, fits_into_memory ? 1000 : 1'000'000, 2 * kRecordBytes);
  for (int i = 0; i < 10'000; ++i) {
    folding.step();
    if (i > 2000) REQUIRE(folding.is_heavy() != fits_into_memory);
  }
}

TEST_CASE("fold plan: for room on the disk it goes round once, and then rests") {
  FoldPlan plan(kMemoryBytes, {}, {});
  plan.wrote(7, 100);
  CHECK_FALSE(plan.is_due(100, false));
  REQUIRE(plan.is_due(100, true));
  CHECK(plan.folded(plan.now(), RecordKey{kDefaultKeyspace, FoldMarks::first_of(63), "k"}));
  CHECK(plan.journal_to() == 0);
  REQUIRE(plan.is_due(0, true));
  CHECK(plan.folded(plan.now(), std::nullopt));
  CHECK(plan.journal_to() == 7);
  CHECK_FALSE(plan.is_due(0, true));
}

TEST_CASE("fold marks: other bytes than their own cover nothing") {
  FoldMarks marks;
  marks.next = 3;
  marks.commits.fill(9);
  const Bytes bytes = marks.encode();
  CHECK(to_hex(bytes.substr(0, 9)) == "030900000000000000");
  CHECK(FoldMarks::decode(bytes).covers(0, 9));
  CHECK_FALSE(FoldMarks::decode(bytes).covers(0, 10));
  for (const Bytes& other : {Bytes(), bytes.substr(1), bytes + "x", "\x40" + bytes.substr(1)}) {
    CHECK_FALSE(FoldMarks::decode(other).covers(0, 1));
  }
}

}  // namespace parley::storage
