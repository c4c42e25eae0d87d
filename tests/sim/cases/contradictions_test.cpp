// Rows of parley.db that pass their checksums, but contradict each other or the runs. None may
// reach an assertion, at the start or in the flushes and compactions after it.
#include "storage/journal_entry.h"
#include "storage/sqlite/sqlite_rows.h"
#include "tests/sim/cases/stopped_store.h"

namespace parley::sim::stopped {
namespace {

void check_that_it_goes_on(Stopped& node) {
  node.run_sizes.merged_runs = 2;
  for (const char round : {'d', 'e'}) {
    node.write(round, 2);
    node.flush();
  }
  CHECK((node.read() == node.expected));
}

TEST_CASE("contradictions: a row of the manifest that does not fit its runs is salvaged") {
  Stopped node;
  ManifestRow row = node.manifest().at(0);
  REQUIRE(row.runs.size() == 2);
  SECTION("the older run comes first") { std::swap(row.runs[0], row.runs[1]); }
  SECTION("a run comes twice") { row.runs.push_back(row.runs[1]); }
  SECTION("the runs are newer than the flush mark") { row.flush_mark = 0; }
  SECTION("no commit can follow the flush mark") { row.flush_mark = UINT64_MAX; }
  SECTION("no id is left for a run") { row.next_run_id = UINT64_MAX; }
  SECTION("a run is that of another range") { row.runs.push_back(node.manifest().at(1).runs[1]); }
  SECTION("it needs an old table that is not there") { row.old_rows = OldRows::Needed; }
  put_manifest_row(*open_database("/one"), row);
  CHECK((node.served() == node.expected));
  CHECK(node.salvages == 1);
  check_that_it_goes_on(node);
}

TEST_CASE("contradictions: rows of the manifest that only lag behind need no salvage") {
  Stopped node;
  for (ManifestRow row : node.manifest()) {
    row.next_run_id = 0;
    row.old_rows = OldRows::Drained;
    put_manifest_row(*open_database("/one"), row);
  }
  CHECK((node.served() == node.expected));
  CHECK(node.salvages == 0);
  check_that_it_goes_on(node);
}

TEST_CASE("contradictions: a journal whose only row has an impossible number is salvaged") {
  Stopped node;
  node.flush();
  open_database("/one")->exec("DELETE FROM journal; INSERT INTO journal VALUES(" +
                              std::to_string(GENERATE(as<std::int64_t>(), -1, 0, INT64_MAX)) +
                              ", x'')");
  CHECK((node.served() == node.expected));
  CHECK(node.salvages == 1);
  check_that_it_goes_on(node);
}

TEST_CASE("contradictions: the last entry of the journal counts (wrong replaced versions)") {
  Stopped node;
  Random random(1);
  ByteWriter entries;
  for (int i = 0; i < 200; ++i) {
    const RecordKey key = key_for(random.below(2 * kKeys));
    const Bytes value = std::to_string(i);
    const bool erases = random.below(2) == 0;
    const Found found =
        erases ? Found{} : Found{Condition::Sound, value, record_digest(key.key, value)};
    // An erasure that replaces nothing is not flushed, so each one names some digest.
    append_entry(entries, storage::Version(key, Found(found)),
                 {1 + random.below(2), std::uint32_t(random.next())});
    node.expected[key.key] = value;
    if (erases) node.expected.erase(key.key);
  }
  WriterRows(*open_database("/one")).append_journal(1000, entries.bytes());
  node.flush();
  check_that_it_goes_on(node);
}

}  // namespace
}  // namespace parley::sim::stopped
