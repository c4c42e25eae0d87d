#include "replication/level.h"

#include "base/level_advice.h"
#include "base/parse_number.h"
#include "membership/level_code.h"

namespace parley::replication {
namespace {

using membership::kLevelNumberBase;

constexpr std::uint32_t kNumberMost = 0xffff - kLevelNumberBase;

}  // namespace

std::size_t required_replicas(const Level& level, std::size_t n) {
  switch (level.kind) {
    case Level::Kind::All: return n;
    case Level::Kind::Serial:
    case Level::Kind::LocalQuorum:
    case Level::Kind::EachQuorum:
    case Level::Kind::Quorum: return majority_of(n);
    case Level::Kind::One:
    case Level::Kind::Any: return 1;
    case Level::Kind::Number: return level.number;
  }
  PARLEY_UNREACHABLE();
}

Result<Level> parse_level(std::string_view text) {
  if (text == "serial") return Level{Level::Kind::Serial, 0};
  if (text == "all") return Level{Level::Kind::All, 0};
  if (text == "quorum") return Level{Level::Kind::Quorum, 0};
  if (text == "local_quorum") return Level{Level::Kind::LocalQuorum, 0};
  if (text == "each_quorum") return Level{Level::Kind::EachQuorum, 0};
  if (text == "one") return Level{Level::Kind::One, 0};
  if (text == "any") return Level{Level::Kind::Any, 0};
  if (const auto advice = level_advice(text); !advice.empty()) return invalid(std::string(advice));
  const std::uint32_t number = parse_number<std::uint32_t>(text).value_or(0);
  if (number == 0 || number > kNumberMost) {
    return Error{ErrorCode::InvalidArgument,
                 "unknown consistency level '" + std::string(text.substr(0, 32)) +
                     "': serial, all, quorum, local_quorum, each_quorum, one, any, or a number of "
                     "replicas from 1",
                 0};
  }
  return Level{Level::Kind::Number, number};
}

std::string to_text(const Level& level) {
  switch (level.kind) {
    case Level::Kind::Serial: return "serial";
    case Level::Kind::All: return "all";
    case Level::Kind::Quorum: return "quorum";
    case Level::Kind::LocalQuorum: return "local_quorum";
    case Level::Kind::EachQuorum: return "each_quorum";
    case Level::Kind::One: return "one";
    case Level::Kind::Any: return "any";
    case Level::Kind::Number: return std::to_string(level.number);
  }
  PARLEY_UNREACHABLE();
}

membership::LevelCode level_code(const Level& level) {
  switch (level.kind) {
    case Level::Kind::All: return 0;
    case Level::Kind::Quorum: return 1;
    case Level::Kind::One: return 2;
    case Level::Kind::Any: return 3;
    case Level::Kind::Serial: return 4;
    case Level::Kind::LocalQuorum: return 5;
    case Level::Kind::EachQuorum: return 6;
    case Level::Kind::Number:
      PARLEY_CHECK(level.number >= 1 && level.number <= kNumberMost);
      return static_cast<membership::LevelCode>(kLevelNumberBase + level.number);
  }
  PARLEY_UNREACHABLE();
}

std::optional<Level> level_from_code(membership::LevelCode code) {
  switch (code) {
    case 0: return Level{Level::Kind::All, 0};
    case 1: return Level{Level::Kind::Quorum, 0};
    case 2: return Level{Level::Kind::One, 0};
    case 3: return Level{Level::Kind::Any, 0};
    case 4: return Level{Level::Kind::Serial, 0};
    case 5: return Level{Level::Kind::LocalQuorum, 0};
    case 6: return Level{Level::Kind::EachQuorum, 0};
    default: break;
  }
  if (code <= kLevelNumberBase) return std::nullopt;
  return Level{Level::Kind::Number, std::uint32_t{code} - kLevelNumberBase};
}

}  // namespace parley::replication
