// Rot in the keys of a partition, which their token does not show.
#include <unordered_map>

#include "base/partitioner.h"
#include "storage/salvage/salvage.h"
#include "tests/unit/storage/raw_database.h"
#include "tests/unit/storage/read_case.h"

using namespace parley;
using namespace parley::storage_test;

namespace {

RecordKey row(const Bytes& key) { return record_key(key, Partitioner{'/'}.token_of(key)); }

struct RottingPartition : ReadCase {
  // The store is closed afterwards.
  void write_and_rot(const Bytes& key, const Bytes& value, const Bytes& rotten_key) {
    write_all({{row(key), value}});
    store.close();
    raw_sql(store.directory() + "/parley.db",
            "UPDATE journal SET entries=CAST(substr(entries, 1, 48)||'" + rotten_key + value +
                "' AS BLOB) WHERE number=(SELECT max(number) FROM journal)");
  }
  ClosedDirectory closed() { return {store.directory(), store.settings()}; }
  FileReport salvage() {
    const auto report = salvage_directory(closed(), {}, 0, [](auto&, const auto&) {});
    store.open();
    return report.value();
  }
  RecordMap exported() {
    RecordMap all;
    const auto take = [&all](const RecordKey& key, const Found& found) { all[key] = found.value; };
    REQUIRE(read_directory(closed(), {[](const HintRow&) {}, take}).ok());
    return all;
  }
  RecordMap served() {
    RecordMap all;
    const auto records = list_records();
    for (const auto& [key, found] : *records) all[key] = found.value;
    return all;
  }
};

std::pair<Bytes, Bytes> keys_with_one_check() {
  std::unordered_map<std::uint32_t, Bytes> seen;
  for (std::size_t i = 0;; ++i) {
    const Bytes key = "ann/" + row_name(i);
    const auto [at, is_new] = seen.emplace(static_cast<std::uint32_t>(hash64(key)), key);
    if (!is_new) return {at->second, key};
  }
}

}  // namespace

TEST_CASE_METHOD(RottingPartition, "salvage: it keeps all rows and hints of a partition") {
  write_all({{row("ann/1"), "flushed"}, {row("ann/2"), "erased"}});
  move_to_runs();
  write_all({{row("ann"), "name"}, {row("ann/2"), ""}, {row("ann/3"), "new"}});
  REQUIRE(update_hint({node_id(1), row("ann/4")}, true, {1}, put("hint")).ok());
  const RecordMap expected = served();
  REQUIRE(expected.size() == 3);
  store.close();
  CHECK(exported() == expected);
  if (GENERATE(false, true)) CHECK(compact_directory(closed()).ok());
  CHECK_FALSE(salvage().has_forgotten());
  CHECK(served() == expected);
  CHECK(find_hints(row("ann/4"))->size() == 1);
}

TEST_CASE_METHOD(RottingPartition,
                 "journal: a key is restored (it has rotted into a neighbour's)") {
  write_all({{row("ann/1"), "neighbour"}, {row("ann/2"), "older"}});
  if (GENERATE(false, true)) move_to_runs();
  const Bytes value = GENERATE("newer", "");
  write_and_rot("ann/2", value, "ann/1");
  CHECK(exported().at(row("ann/1")) == "neighbour");
  store.open();
  CHECK(get(row("ann/1"))->value == "neighbour");
  CHECK(get(row("ann/2"))->value == value);
}

TEST_CASE_METHOD(RottingPartition, "journal: a lost key is noticed, and leaves no damaged row") {
  static const auto keys = keys_with_one_check();
  const RecordMap expected{{row(keys.first), "same check"}, {row("ann/row00000000"), "beside"}};
  write_all(expected);
  if (GENERATE(false, true)) move_to_runs();
  write_and_rot(keys.second, "lost", GENERATE("ann/row00000000", "ann/row________"));
  CHECK(exported() == expected);
  const Status opened = store.try_open();
  REQUIRE_FALSE(opened.ok());
  CHECK(opened.error().code == ErrorCode::Damaged);
  CHECK(salvage().bad_rows == 1);
  CHECK(served() == expected);
  CHECK(store->inventory().damaged_slots.empty());
}
