// A data directory as an earlier release has left it, on a simulated disk. It has records and hints
// in four ranges, named values, and the log of a feed.
#pragma once

#include <map>
#include <set>

#include "migration/database/migrate_database.h"
#include "storage/changes/change_logs.h"
#include "storage/manifest/manifest_row.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/world/sim_vfs.h"
#include "tests/unit/storage/log_lines.h"

namespace parley::migration_test {

using namespace parley::storage;
using sim::DiskCall, sim::DiskImage, sim::DiskVerdict;

enum Age : int {
  kFormat1 = 1,
  kFormat2,
  kFormat3,
  kHalfwayTo3,  // 0.3 was changing the rows of format 2
  // A file of format 2 in which range 0 is drained, 1 has a run over its old rows, 2 has no run,
  // and 3 is done.
  kHalfMigrated,
  kTablesDropped,  // a file of format 3 whose journal still has old entries, all of them flushed
};

// A hint's key has "hint " before it.
using Contents = std::map<Bytes, Bytes>;
inline const Bytes kDamagedValue = "damaged";

inline constexpr std::size_t kKeys = 60, kPage = 4096;
// A quarter of them lies in each of the first four ranges, in the order of their numbers.
const RecordKey& key_for(std::size_t number);
std::size_t number_in(const Bytes& key);
// Each part of it names its key, it ends with its round, and it does not compress well.
Bytes value_for(std::size_t number, char round);
// The keys whose values differ.
std::set<Bytes> differing(const Contents& a, const Contents& b);

// Round 'a' is in the table. Commit 5 has round 'b' in old entries, for each third key. Amid a
// migration, commit 7 has round 'c' in entries of the present form, for each fourth key.
class OldDirectory {
 public:
  // With `keeps_log`, the feed and all that a later release has done are only in the log.
  explicit OldDirectory(Age age, bool keeps_log = false);

  ClosedDirectory directory(ReadFile read_file = migration::read_any_format);
  DiskImage image() const { return disk.durable_image(); }
  void restore(const DiskImage& image);
  // It writes a commit into the log.
  void edit(const std::string& sql);
  void checkpoint() { edit("PRAGMA wal_checkpoint(TRUNCATE)"); }
  static std::int64_t number(const std::string& sql);
  static std::vector<ManifestRow> manifest();

  // As parleyd calls it. A salvage leaves the named value "uncovered".
  Status migrate();
  Status open();
  // What a store gives after the migration. Its sums have to be those of the records.
  Contents served();
  // What a closed directory gives.
  Contents exported();
  // Of the open store:
  Uncovered uncovered() const;
  bool has_feed();  // it goes on from the saved position
  std::ptrdiff_t logged(const std::string& beginning) const;

  sim::SimDisk disk{Random(1)};
  Contents expected;
  std::uint64_t commits = 0;
  int salvages = 0, reports = 0;  // by the last migration, the latter of its progress
  bool may_have_rot = false;      // in runs that nobody has read

 private:
  void write_table(Age age);
  void write_runs(const Connection& file, Age age, const Contents& table);
  void write_later_commit(const Connection& file);
  void write_feed(const Connection& file);
  Contents list();

  fake::World world_;
  runtime::Loop& loop_ = world_.node("one").loop();
  sim::SimVfs vfs_{1, [] { return WallTime{}; }};
  Lines log_;
  MetricRegistry metrics_;
  LogCursor position_;

 public:
  std::unique_ptr<Store> store;  // last, so that it ends first
};

}  // namespace parley::migration_test
