// Refusals for siblings that can be true, and those that cannot.
#include "tests/sim/truth/sibling_ledger.h"

#include "base/plain_op.h"
#include "tests/catch.h"
#include "tests/sim/history/story.h"

namespace parley::sim {
namespace {

// A key whose node allows two siblings and 100 bytes.
struct SmallKey : Story {
  static constexpr SiblingLedger::Limits kLimits{2, 100};

  static OpId op_of(std::uint64_t number) {
    OpId op;
    op.octets.back() = static_cast<std::uint8_t>(number);
    return op;
  }
  // Node 1 mints it. nullopt: a delete.
  void add(const std::optional<Bytes>& value, bool is_plain = false) {
    const OpId op = op_of(++counter);
    record.write({}, {dot_of(1, counter), !value, is_plain ? make_plain_op(*value, op) : op,
                      value.value_or("")});
    store(record);
  }
  void store(const replication::VersionSet& set) {
    ledger.stored("key", set, dot_of(1, 1).actor.storage, kLimits);
  }
  std::string refuse(bool has_copies = false) {
    ledger.left_unchanged("key", record, kLimits, now);
    ledger.judge_reply(write, no_write(client::Outcome::NotWritten, ErrorCode::SiblingCap),
                       has_copies);
    return verdict();
  }

  SiblingLedger ledger{history};
  replication::VersionSet record;
  std::uint64_t counter = 0;
  WriteRecord write = [this] {
    WriteRecord out;
    out.key = "key";
    out.op = op_of(200);
    out.begun = now;
    out.value_bytes = 10;
    return out;
  }();
};

TEST_CASE("sibling ledger: a refusal needs too many values as a read shows them") {
  SmallKey key;
  key.add("first", true);
  SECTION("a second value fills the key") {
    key.add("second");
    SECTION("for a put") { CHECK(key.refuse().empty()); }
    SECTION("not for a delete") {
      key.write.is_delete = true;
      CHECK(key.refuse() == "refused");
    }
    SECTION("not for an equal plain put") {
      key.write.op = make_plain_op("first", key.write.op);
      CHECK(key.refuse() == "refused");
    }
    SECTION("not for a writer that has seen one") {
      key.write.own_dots = {dot_of(1, 2)};
      CHECK(key.refuse() == "refused");
    }
    SECTION("not for a write that began later") {
      key.write.begun += 1ms;
      CHECK(key.refuse() == "refused");
    }
  }
  SECTION("a large value fills it") {
    key.write.value_bytes = GENERATE(95U, 96U);
    CHECK(key.refuse() == (key.write.value_bytes == 95 ? "refused" : ""));
  }
  SECTION("a delete does not") {
    key.add(std::nullopt);
    CHECK(key.refuse() == "refused");
  }
  SECTION("an equal plain put does not") {
    key.add("first", true);
    CHECK(key.refuse() == "refused");
  }
  SECTION("a copy of a disk may have had more, unless the last writer wins") {
    key.history.last_writer_wins = GENERATE(false, true);
    CHECK(key.refuse(true) == (key.history.last_writer_wins ? "refused" : "(refused_by_copy)"));
  }
}

TEST_CASE("sibling ledger: only a late put may be refused for the bytes of equal ones") {
  const auto [equals, took, verdict] = GENERATE(table<int, Duration, std::string>(
      {{3, 15ms, "(unabsorbed_puts)"}, {2, 15ms, "refused"}, {3, 14ms, "refused"}}));
  const Bytes value(50, 'v');
  SmallKey key;
  for (int i = 0; i < equals; ++i) key.add(value, true);
  key.write.op = make_plain_op(value, key.write.op);
  key.write.value_bytes = value.size();
  key.now += took;
  CHECK(key.refuse() == verdict);
}

TEST_CASE("sibling ledger: deletes and equal plain puts do not pile up in a record") {
  const auto value = GENERATE(std::optional<Bytes>(), std::optional<Bytes>("same"));
  SmallKey key;
  for (int i = 0; i < 12; ++i) key.add(value, value.has_value());
  CHECK(key.found().empty());
  key.add(value, value.has_value());
  CHECK(key.found() == "bounds");
}

TEST_CASE("sibling ledger: only a delete may vanish unseen, and only in a later delete") {
  const bool is_first_delete = GENERATE(false, true), is_second_delete = GENERATE(false, true);
  SmallKey key;
  const auto put = [&key](const replication::Dot& dot, bool is_delete) {
    const WriteNumber number = key.put(dot, {}, {}, is_delete);
    replication::VersionSet set;
    set.write(key.record.context(), {dot, is_delete, key.history.write(number).op, {}});
    key.store(key.record = set);
    return number;
  };
  put(dot_of(1, 1), is_first_delete);
  const WriteNumber second = put(dot_of(2, 1), is_second_delete);
  key.end_state({{second, dot_of(2, 1)}}, key.record.context());
  CHECK(key.verdict() == (is_first_delete && is_second_delete ? "" : "lost"));
}

TEST_CASE("sibling ledger: the tombstone of a dropped repeat stands for the deletes it absorbed") {
  SmallKey key;
  const auto absorb_all = [&key](WriteNumber number, const replication::Dot& dot) {
    const WriteRecord& write = key.history.write(number);
    replication::VersionSet set;
    set.write(key.record.context(), {dot, write.is_delete, write.op, {}});
    key.store(key.record = set);
  };
  const bool is_second_delete = GENERATE(false, true);
  const WriteNumber first = key.put(dot_of(1, 1), {}, {}, true);
  absorb_all(first, dot_of(1, 1));
  absorb_all(key.put(dot_of(1, 2), {}, {}, is_second_delete), dot_of(1, 2));
  absorb_all(first, dot_of(2, 1));
  const auto verdict_with = [&key](std::set<replication::Dot> dropped) {
    key.end_state({}, key.record.context(), std::move(dropped));
    return key.verdict();
  };
  SECTION("the delete was sent once") { CHECK(verdict_with({dot_of(2, 1)}).ends_with("phantom")); }
  SECTION("it was repeated") {
    key.again(first);
    key.end(first, ok_write(dot_of(2, 1), {}));
    SECTION("its tombstone is left") {
      CHECK(verdict_with({dot_of(2, 1)}) == (is_second_delete ? "" : "lost"));
    }
    SECTION("another tombstone is left") {
      CHECK(verdict_with({dot_of(3, 1)}) == "lost lost phantom");
    }
    SECTION("a later write has seen its tombstone") {
      key.put(dot_of(3, 1), vector_with({dot_of(2, 1)}));
      CHECK(verdict_with({dot_of(2, 1)}).ends_with("resurrected"));
    }
    SECTION("nothing is left") { CHECK(verdict_with({}) == "lost lost"); }
  }
}

}  // namespace
}  // namespace parley::sim
