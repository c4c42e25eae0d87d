// The checker of maps and of deletes of CRDTs gets false reads beside each true one.
#include "tests/sim/eventual/removal_history.h"

#include "tests/catch.h"

namespace parley::sim {
namespace {

// Calls follow each other by a second.
struct RemovalScript {
  Instant tick() { return now += 1s; }
  RemovalOp& acked(bool is_update, std::optional<Elements> seen) {
    RemovalOp& op = history.add({is_update, tick(), true, seen});
    op.acked = op.stored = tick();
    return op;
  }
  RemovalOp& add(const char* field, Elements seen = {}) {
    RemovalOp& op = acked(true, seen);
    history.make(op, field, marks++);
    return op;
  }
  RemovalOp& set(const std::set<std::string>& fields, Elements seen = {}) {
    RemovalOp& op = acked(true, seen);
    op.fields = fields;
    for (const std::string& field : fields) history.make(op, field, marks);
    ++marks;
    return op;
  }
  RemovalOp& put(const char* field, Elements seen = {}) {
    RemovalOp& op = acked(false, seen);
    history.make(op, field, marks++);
    return op;
  }
  RemovalOp& erase(std::optional<Elements> seen) { return acked(false, seen); }
  std::string read(Elements shown, bool is_majority = true) {
    const Instant begun = tick();
    const auto found =
        history.judge({shown, {is_majority ? begun : Instant::min(), begun}, {}, is_lost}, excuses);
    return found ? found->rule : "none";
  }
  std::string read_at_one(Elements shown) { return read(shown, false); }

  RemovalHistory history;
  Excuses excuses;
  LostSince is_lost = never_lost;
  Instant now{};
  std::size_t marks = 0;
};

constexpr const char* kCounter = RemovalHistory::kTotal;

TEST_CASE_METHOD(RemovalScript, "removal history: a delete removes what it saw, and no more") {
  const Elements seen = add(kCounter).made, unseen = add(kCounter, seen).made;
  RemovalOp& removal = erase(seen);
  CHECK(read(unseen) == "none");
  CHECK(read(seen | unseen) == "resurrected");
  CHECK(read({}) == "lost");
  CHECK(history.survivors(unseen) == std::pair<std::size_t, std::size_t>(1, 1));
  SECTION("a read at one may lack the delete") {
    CHECK(read_at_one(seen | unseen) == "none");
    CHECK(read_at_one({}) == "none");
  }
  SECTION("an unknown one may have no effect") {
    removal.acked = removal.stored = Instant::max();
    CHECK(read(seen | unseen) == "none");
    CHECK(read(unseen) == "none");
    CHECK(read(seen) == "lost");
  }
  SECTION("a refused one has none") {
    removal.has_effect = false;
    CHECK(read(unseen) == "lost");
  }
}

TEST_CASE_METHOD(RemovalScript, "removal history: a total that was replaced does not return") {
  const Elements first = put(kCounter).made, second = put(kCounter, first).made;
  CHECK(read(second) == "none");
  CHECK(read(first) == "resurrected");
  CHECK(read({}) == "lost");
}

TEST_CASE_METHOD(RemovalScript, "removal history: a delete is one step (at one)") {
  const Elements first = add("m").made, second = add("n", first).made;
  const Elements later = add("m", first | second).made;
  erase(first | second);
  CHECK(read_at_one(later) == "none");
  CHECK(read_at_one(first | later) == "lost");
}

TEST_CASE_METHOD(RemovalScript, "removal history: a write passes on what it has removed") {
  const Elements old = add(kCounter).made;
  RemovalOp& first = put(RemovalHistory::kString, old);
  first.stored = Instant::max();
  CHECK(read(old) == "none");
  CHECK(read_at_one(old | first.made) == "resurrected");
  erase(first.made);
  CHECK(read({}) == "none");
  CHECK(read(old) == "resurrected");
}

TEST_CASE_METHOD(RemovalScript, "removal history: a delete without a context reads at its level") {
  const Elements before = add(kCounter).made;
  RemovalOp& removal = erase(std::nullopt);
  const Elements after = add(kCounter).made;
  CHECK(read(after) == "none");
  CHECK(read({}) == "lost");
  CHECK(read(before | after) == "resurrected");
  removal.is_majority = false;
  CHECK(read(before | after) == "none");
}

TEST_CASE_METHOD(RemovalScript, "removal history: a value stays until a write that has seen it") {
  const Elements one = set({"a"}).made, other = set({"a"}).made, beside = set({"b"}, one).made;
  CHECK(read(one | other | beside) == "none");
  CHECK(read(other | beside) == "lost");
  CHECK(read(one | other) == "lost");
  const Elements next = set({"a"}, one | beside).made;
  CHECK(read(other | beside | next) == "none");
  CHECK(read(beside | next) == "lost");
  CHECK(read(other | next) == "lost");
  CHECK(read_at_one(one | beside | next) == "resurrected");
}

TEST_CASE_METHOD(RemovalScript, "removal history: a request shows as a whole or not at all") {
  RemovalOp& both = set({"a", "b"});
  CHECK(read_at_one({}) == "none");
  CHECK(read_at_one(both.made) == "none");
  CHECK(read_at_one(Elements(1)) == "atomic");
  both.has_effect = false;
  CHECK(read_at_one(both.made) == "ghost");
}

TEST_CASE_METHOD(RemovalScript, "removal history: only a put of a total hides another one") {
  RemovalOp& first = put(kCounter);
  CHECK(read({}) == "lost");
  const Elements added = add(kCounter).made, second = put(kCounter).made;
  CHECK(read(first.made | added) == "none");
  CHECK(read(second | added) == "none");
  CHECK(read(second) == "lost");
  erase(first.made);
  CHECK(read(first.made | added) == "resurrected");
  first.may_repeat = true;
  CHECK(read(first.made | added) == "none");
  CHECK(excuses.uses("repeated_put") == 1);
}

TEST_CASE_METHOD(RemovalScript, "removal history: an expiry or a loss explains only earlier adds") {
  const Elements seen = add(kCounter).made;
  add(kCounter);
  erase(seen);
  SECTION("an expiry") {
    const Instant begun = tick();
    history.touch({begun, begun + 5s, tick()});
    CHECK(read({}) == "lost");
    now += 5s;
    CHECK(read({}) == "none");
    CHECK(read(seen) == "resurrected");
  }
  SECTION("a loss") {
    is_lost = [loss = tick()](Instant since) { return since <= loss; };
    CHECK(read({}) == "none");
    CHECK(read(seen) == "none");
  }
  const Elements later = add(kCounter).made;
  CHECK(read(later) == "none");
  CHECK(read({}) == "lost");
}

TEST_CASE_METHOD(RemovalScript, "removal history: a total names each addition at most once") {
  const Elements both = add("m").made | add("m").made;
  const auto decode = [this](const RemovalHistory::Pairs& pairs) {
    const auto decoded = history.decode(pairs);
    const Violation* found = std::get_if<Violation>(&decoded);
    return found != nullptr ? found->rule : history.text_of(std::get<Elements>(decoded));
  };
  CHECK(decode({{"m", "-3"}}) == history.text_of(both));
  CHECK(decode({{"m", "2"}}) == "twice");
  CHECK(decode({{"m", "-1"}}) == "twice");
  CHECK(decode({{"m", "1"}, {"m", "-3"}}) == "twice");
  CHECK(decode({{"n", "1"}}) == "phantom");
  CHECK(decode({{"m", "0"}}) == "resurrected");
}

}  // namespace
}  // namespace parley::sim
