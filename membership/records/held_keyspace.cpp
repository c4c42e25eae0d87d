#include "membership/records/held_keyspace.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace parley::membership {
namespace {

using Register = std::pair<std::uint64_t, LevelCode>;

Register read_of(const HeldKeyspace& held) { return {held.read_version, held.record.read_level}; }
Register write_of(const HeldKeyspace& held) {
  return {held.write_version, held.record.write_level};
}

HeldKeyspace with(HeldKeyspace held, const Register& read, const Register& write) {
  std::tie(held.read_version, held.record.read_level) = read;
  std::tie(held.write_version, held.record.write_level) = write;
  held.record.version = std::max(held.read_version, held.write_version);
  return held;
}

}  // namespace

HeldKeyspace join(const HeldKeyspace& one, const HeldKeyspace& other) {
  return with(one, std::max(read_of(one), read_of(other)),
              std::max(write_of(one), write_of(other)));
}

}  // namespace parley::membership
