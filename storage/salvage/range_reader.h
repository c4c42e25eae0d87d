// The records of one range of a closed directory, from what is left of its journal, its runs and
// its base. Unlike a store, it goes on where keys cannot be read, and says which records that
// has uncovered. Throws SqliteError.
//
// A record is *superseded* if a key file says that a lost entry had replaced it. Its key is lost
// with that entry, and is left out.
#pragma once

#include "storage/salvage/run_finder.h"

namespace parley::storage {

struct SalvagedEntry {
  RunEntry entry;
  ByteView value = {};
  bool is_uncovered = false, is_superseded = false, is_from_run = false;
};

struct WantedKeyspaces {
  bool hints = true, records = true;
  const std::set<KeyspaceNumber>* only = nullptr;  // of records
  bool with_superseded = false, with_damaged_hints = false;

  bool contains(KeyspaceNumber keyspace) const;
};

// What the ranges of a directory share.
struct DirectoryParts {
  const ClosedDirectory& directory;
  const DataFiles& files;
  FileReader& file;
  RunFinder& runs;
  NamedValues named;
};

class RangeReader {
 public:
  // What it meets is added to `report` and `uncovered`.
  RangeReader(DirectoryParts& all, RangeNumber range, FileReport& report, Uncovered& uncovered);

  // Each key once, in order, in its newest version. A damaged record is given as a damage mark if
  // its key is known, and so is a damaged hint if that is wanted.
  void read(const WantedKeyspaces& wanted, const std::function<void(const SalvagedEntry&)>& see);
  // The same, one at a time. An entry is valid until the next call, and none follows a nullopt.
  void begin(const WantedKeyspaces& wanted);
  std::optional<SalvagedEntry> next();
  // The journal as a run to lay over the others. What its entries replace is looked up, since the
  // entries before them may be lost. nullopt: the runs are damaged, or lie on a base.
  std::optional<std::vector<SalvagedEntry>> read_journal(const WantedKeyspaces& wanted);

 private:
  struct Layer {
    SourcePtr source;
    const FoundRun* run = nullptr;
    const RunEntry* entry = nullptr;
  };

  std::vector<Layer> layers(const WantedKeyspaces& wanted);
  void advance(std::size_t first);
  void count_lost_pages();
  SourcePtr journal(bool of_unknown_commits) const;
  std::optional<SalvagedEntry> newest(std::span<Layer> layers, std::size_t first);
  void judge_losses(std::span<const Layer> layers, std::size_t first, SalvagedEntry& one) const;
  std::optional<SalvagedEntry> over_runs(std::span<const RunPtr> runs, const RunEntry& entry,
                                         std::optional<ByteView> value, bool is_age_known);
  bool check_key(const KeyView& key, bool may_hide_others);
  void count_damaged(const RunEntry& entry);
  void count_work(std::size_t bytes);

  DirectoryParts& all_;
  const RangeNumber range_;
  RangeParts& parts_;
  FileReport& report_;
  Uncovered& uncovered_;
  std::size_t work_ = 0;
  WantedKeyspaces wanted_;
  std::vector<Layer> layers_;
  std::optional<std::size_t> current_;  // the layer with the key that was read last
};

}  // namespace parley::storage
