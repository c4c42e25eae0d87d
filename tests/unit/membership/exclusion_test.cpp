#include "membership/identity/exclusion.h"

#include "tests/catch.h"

namespace parley::membership {
namespace {

TEST_CASE("exclusion: its form is frozen, and no other one is read", "[membership]") {
  const Bytes member = "0123456789abcdef";
  const Exclusion removed{Exclusion::Kind::Removed, *NodeId::from_bytes(member)};
  CHECK(removed.encode() == "\1\2" + member);
  CHECK(*Exclusion::decode(removed.encode()) == removed);
  CHECK(*Exclusion::decode(Exclusion().encode()) == *Exclusion::decode(std::nullopt));
  for (const Bytes& bad : {Bytes("\1\2"), "\2\2" + member, "\1\6" + member, "\1\2x" + member})
    CHECK_FALSE(Exclusion::decode(bad).ok());
}

}  // namespace
}  // namespace parley::membership
