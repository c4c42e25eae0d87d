#include "tests/catch.h"
#include "tests/unit/membership/test_layouts.h"

namespace parley::membership {
namespace {

using TrashSizes = std::vector<std::uint64_t>;

struct MeasuredTrash {
  // Truncates a keyspace of this size, and returns the sizes of those that it names as erased.
  TrashSizes truncate(std::uint64_t size, const std::string& name = "default") {
    REQUIRE(create_keyspace(layout, name, KeyspaceId{{++ids}}, {}).ok());
    const std::uint32_t number = find_keyspace(layout, name)->number;
    sizes[number] = size;
    TrashAccount account{sizes, {number}};
    REQUIRE(truncate_keyspace(layout, name, KeyspaceId{{++ids}}, {++time}, &account).ok());
    TrashSizes erased;
    for (const KeyspaceRecord& one : account.erased) erased.push_back(sizes.at(one.number));
    return erased;
  }
  // The sizes in the order in which they come back.
  TrashSizes undrop_all(const std::string& name = "default") {
    TrashSizes out;
    for (std::string as = name + "x"; undrop_keyspace(layout, name, as, {sizes}); as += "x")
      out.push_back(sizes.at(find_keyspace(layout, as)->number));
    return out;
  }

  Layout layout = lettered::layout_of("ABC");
  std::map<std::uint32_t, std::uint64_t> sizes;
  std::uint8_t ids = 10;
  std::int64_t time = 0;
};

TEST_CASE("trash: empty truncations push out no keys, and come back last") {
  MeasuredTrash trash;
  for (const std::uint64_t size : {1U, 2U, 3U}) CHECK(trash.truncate(size).empty());
  for (std::size_t i = 0; i <= kMaxTrash; ++i) CHECK(trash.truncate(0).empty());
  CHECK(trash.undrop_all() == TrashSizes{3, 2, 1, 0});
}

TEST_CASE("trash: the last two truncations stay, and the largest of the earlier ones") {
  MeasuredTrash trash;
  for (const std::uint64_t size : {5U, 900U, 1U}) CHECK(trash.truncate(size).empty());
  CHECK(trash.truncate(2) == TrashSizes{5});
  CHECK(trash.truncate(3) == TrashSizes{1});
  CHECK(trash.truncate(1000) == TrashSizes{2});
  CHECK(trash.undrop_all() == TrashSizes{1000, 3, 900});
}

TEST_CASE("trash: a full one names the keys that give way") {
  MeasuredTrash trash;
  for (const std::uint64_t size : {100U, 7U}) {
    for (std::size_t i = 0; i < kMaxTrash / 2; ++i)
      REQUIRE(trash.truncate(size + i, "db" + std::to_string(i)).empty());
  }
  CHECK(trash.truncate(0, "db3").empty());
  CHECK(trash.truncate(1, "db3") == TrashSizes{10});
  TrashAccount account{trash.sizes};
  REQUIRE(drop_keyspace(trash.layout, "db5", {1000}, &account).ok());
  REQUIRE(account.erased.size() == 1);
  CHECK(trash.sizes.at(account.erased[0].number) == 100);
  CHECK(trash_size(trash.layout) == kMaxTrash);
  CHECK(trash.undrop_all("db3") == TrashSizes{1, 103});
}

TEST_CASE("trash: what was empty before another truncation came first is not taken for empty") {
  MeasuredTrash trash;
  TrashAccount stale{{{1, 0}}, {1}};
  trash.truncate(5);
  REQUIRE(truncate_keyspace(trash.layout, "default", KeyspaceId{{99}}, {9}, &stale).ok());
  CHECK(trash_size(trash.layout) == 2);
}

}  // namespace
}  // namespace parley::membership
