// DirectoryWriter: new runs for some ranges of a closed directory, and the manifest that has them.
//
// Planning only reads, and tells what is lost and how much room is needed. Then one of the last
// three calls writes. New runs are staged, so that they never stand unfinished among the others.
// Throws SqliteError.
#pragma once

#include "storage/salvage/range_reader.h"

namespace parley::storage {

class DirectoryWriter {
 public:
  struct Choice {
    WantedKeyspaces keyspaces = {};
    std::function<bool(const SalvagedEntry&)> takes = {};  // empty: all of them
  };

  DirectoryWriter(DirectoryParts& all, FileReport& report, Choice choice)
      : all_(all), report_(report), choice_(std::move(choice)) {}

  // The range becomes one run.
  void plan_rewrite(RangeNumber range);
  // The range keeps its runs if they are sound, and its journal becomes one more.
  void plan_flush(RangeNumber range);
  std::uint64_t needed_bytes() const { return needed_bytes_; }
  const Uncovered& uncovered() const { return uncovered_; }

  // Changes the planned ranges and the named values in one commit of parley.db, which is sound.
  void commit_in_place();
  // Both write a database in which only the planned ranges have anything. The first puts it in the
  // place of parley.db by way of the name `ready`, and the second into a new folder. `add` writes
  // further tables, inside its transaction.
  using AddTables = std::function<void(const Connection&)>;
  void replace_database(const char* ready, const AddTables& add = {});
  void write_folder(const std::string& folder);

 private:
  struct Plan {
    RangeNumber range;
    std::optional<std::vector<SalvagedEntry>> flush;  // nullopt: a rewrite
    std::uint64_t losses = 0;  // the damaged records and bad rows that a rewrite has met
  };

  void read(RangeReader reader, const std::function<void(const SalvagedEntry&)>& see) const;
  std::vector<ManifestRow> write_runs();
  std::vector<RunPtr> write_range(const Plan& plan);
  void write_database(const std::string& name, const AddTables& add);
  std::vector<RunName> bad_runs() const;
  ReplacedRuns replaced_runs() const;
  void remove_replaced() const;

  DirectoryParts& all_;
  FileReport& report_;
  const Choice choice_;
  std::vector<Plan> plans_;
  Uncovered uncovered_;
  std::uint64_t needed_bytes_ = 0;
};

}  // namespace parley::storage
