#include "membership/layout/room.h"

#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership::lettered {
namespace {

// Each of the nodes has 1 GiB of the keyspace.
Disks disks_of(const Layout& layout, std::string_view names, std::uint64_t free_bytes) {
  Disks disks;
  for (const char name : names)
    disks[id(name)] = {free_bytes, {{layout.keyspaces.front().number, 1024_MiB}}};
  return disks;
}

Layout even_layout(std::string_view members, std::uint32_t factor) {
  std::vector<NodeRecord> records;
  for (const char name : members) {
    records.push_back(record_of(name));
    records.back().ring.slots = {
        static_cast<Slot>((records.size() - 1) * kSlotCount / members.size())};
  }
  return first_layout(records, {kKeyspace, "default", 1, factor});
}

TEST_CASE("room: a leave needs room for what the others gain") {
  const Layout base = even_layout("ABCD", 3);
  Layout edited = base;
  REQUIRE(begin_leave(edited, id('D')).ok());
  Disks disks = disks_of(base, "ABCD", 400_MiB);  // each gains a third of what it has
  disks[id('D')].free_bytes = 0;
  CHECK(check_room(base, edited, disks).ok());
  disks[id('B')].free_bytes = 300_MiB;
  const Status refused = check_room(base, edited, disks);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().message.find("on the disk of 127.0.0.2,") != std::string::npos);
  disks.erase(id('B'));  // It has not answered.
  CHECK(check_room(base, edited, disks).ok());
}

TEST_CASE("room: a higher factor needs room, and a lower one none") {
  const Layout base = even_layout("ABCD", 2);
  const auto has_room = [&base](std::uint32_t factor, std::uint64_t free_bytes) {
    Layout edited = base;
    REQUIRE(alter_keyspace(edited, "default", {factor}).ok());
    return check_room(base, edited, disks_of(base, "ABCD", free_bytes)).ok();
  };
  CHECK(has_room(3, 600_MiB));
  CHECK_FALSE(has_room(3, 500_MiB));
  CHECK(has_room(1, 0));
}

TEST_CASE("room: a joiner needs room for its share, less what an earlier attempt has left") {
  const Layout base = even_layout("AB", 3);
  const std::vector<Applicant> joiner = {{record_of('C'), 8}};
  Disks disks = disks_of(base, "A", 0);
  disks[id('C')] = {1000_MiB};
  CHECK_FALSE(check_room_to_join(base, joiner, disks).ok());
  disks[id('C')].keyspace_bytes[base.keyspaces.front().number] = 200_MiB;
  CHECK(check_room_to_join(base, joiner, disks).ok());
}

TEST_CASE("room: a report keeps its bytes, and one that is cut short is refused") {
  const Bytes bytes = DiskUse{1, {{2, 3}}}.encode();
  CHECK(bytes.size() == 24);
  CHECK(DiskUse::decode(bytes + "later fields")->keyspace_bytes.at(2) == 3);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(DiskUse::decode(bytes.substr(0, size)).ok());
}

}  // namespace
}  // namespace parley::membership::lettered
