#include "replication/read/session_forecast.h"

#include "tests/catch.h"

namespace parley::replication {
namespace {

// The concurrent writes that these letters name.
VersionSet set_with(std::string_view writes) {
  VersionSet set;
  for (const char write : writes) {
    StorageId id;
    id.octets[0] = static_cast<std::uint8_t>(write);
    set.write({}, {Dot{Actor{id, 2}, 1}, false, {}, Bytes(1, write)});
  }
  return set;
}

// The owners are "0", "1" and "2", and are asked in this order. The copy "?" does not answer.
std::string forecast_text(Level::Kind kind, const std::vector<std::string>& held,
                          const std::string& wanted, const std::string& hinted, Quorum::Mask late) {
  ReplicaPlan plan;
  plan.level = {kind};
  plan.required = required_replicas(plan.level, held.size());
  KeyCopies copies{{}, late, set_with(hinted)};
  for (const std::string& writes : held) {
    plan.owners.emplace_back().peer.address = std::to_string(copies.sets.size());
    if (writes == "!") copies.damaged |= Quorum::bit(copies.sets.size());
    const bool has_set = writes != "?" && writes != "!";
    copies.sets.push_back(has_set ? std::optional(set_with(writes)) : std::nullopt);
  }
  std::vector<CausalContext> tokens;
  for (const char write : wanted) tokens.emplace_back().vector = set_with({&write, 1}).context();
  const auto read = forecast_session_read(plan, std::vector<std::size_t>{0, 1, 2}, copies, tokens);
  std::string text = read.is_satisfied ? "ok " : read.is_answered ? "marked " : "refused ";
  for (const std::string& address : read.replicas) text += address;
  return text + (read.needs_hint ? " hint" : "");
}

}  // namespace

TEST_CASE("session forecast: a read asks on until the merge satisfies all tokens",
          "[replication]") {
  using Kind = Level::Kind;
  struct Case {
    Kind level;
    std::vector<std::string> held;
    std::string wanted, expected;
    std::string hinted = {};
    Quorum::Mask late = 0;
  };
  const std::vector<Case> kCases = {
      {Kind::One, {"a", "", "?"}, "a", "ok 0"},
      {Kind::One, {"", "a", "a"}, "a", "ok 01"},
      {Kind::One, {"", "?", "a"}, "a", "ok 02"},
      {Kind::One, {"a", "b", "ab"}, "ab", "ok 01"},
      {Kind::One, {"a", "a", "a"}, "ab", "marked 012"},
      {Kind::One, {"", "", "?"}, "a", "refused 01"},
      {Kind::Quorum, {"a", "", ""}, "a", "ok 01"},
      {Kind::Quorum, {"", "", "a"}, "a", "ok 012"},
      {Kind::Quorum, {"a", "?", "?"}, "a", "refused "},
      // An owner with a damaged record ("!") is in reach, but does not count for the level.
      {Kind::One, {"", "!", ""}, "a", "marked 02"},
      {Kind::One, {"", "!", "?"}, "a", "refused 0"},
      {Kind::All, {"a", "!", "a"}, "a", "refused "},
      // Only `any` shows hints.
      {Kind::One, {"", "", ""}, "a", "marked 012 hint", "a"},
      {Kind::Any, {"", "", ""}, "a", "ok 012 hint", "a"},
      {Kind::Any, {"?", "?", "?"}, "a", "ok  hint", "a"},
      {Kind::Any, {"?", "?", "?"}, "a", "refused ", "b"},
      // A read waits for a slow owner only if its level needs that one.
      {Kind::One, {"", "", "a"}, "a", "refused 01", "", 0b100},
      {Kind::All, {"", "", "a"}, "a", "ok 012", "", 0b100},
  };
  for (const Case& one : kCases) {
    CAPTURE(to_text(Level{one.level}), one.held, one.wanted, one.hinted, one.late);
    CHECK(forecast_text(one.level, one.held, one.wanted, one.hinted, one.late) == one.expected);
  }
}

}  // namespace parley::replication
