// DueKeeper: the DueIndex of the engine.
//
// A search takes one range after the other: first its unflushed records, and then each of its
// present runs until none is left that was not searched. Records move only from the memtable or a
// run into a new run, so none is missed. And no snapshot is held from one page to the next, so a
// slow search keeps no replaced file from being deleted. After a search that was ended early, the
// next ones begin one range further on, so that each range gets its turn.
#pragma once

#include <array>

#include "storage/due/stored_due.h"
#include "storage/due/unflushed_due.h"
#include "storage/flush/flusher.h"
#include "storage/manifest/manifest.h"
#include "storage/memtable/memtable.h"

namespace parley::storage {

class DueKeeper final : public DueIndex {
 public:
  using ReportRot = std::function<void(const RecordKey&, std::uint64_t digest)>;

  // Once the journal is replayed.
  DueKeeper(const StoreContext& context, Manifest& manifest, Memtable& memtable, Flusher& flusher,
            ReportRot report_rot);
  ~DueKeeper() override { memtable_.on_change(nullptr); }
  void stop() { jobs_.stop(); }

  std::int64_t earliest(DueKind kind) const override;
  std::int64_t latest_retry() const override { return latest_retry_; }
  bool begin_search(DueKind kind, std::int64_t time) override;
  void next_page(DueKind kind, std::size_t limit, std::function<void(DuePage)> done) override;
  void end_search(DueKind kind, std::int64_t left) override;
  bool flush_to(std::uint64_t commit) override { return flusher_.flush_to(commit); }

 private:
  struct Range {
    UnflushedDue unflushed;
    std::map<std::uint64_t, std::shared_ptr<StoredDue>> stored;  // by the run's id
    bool is_saved = true;
  };
  struct Search {
    DueQuery query;
    bool is_open = false, is_first_page = false;
    RangeNumber first_range = 0, searched_ranges = kRanges;
    std::optional<std::uint64_t> position;  // in the memtable; nullopt: it has come to the runs

    RangeNumber range() const {
      return static_cast<RangeNumber>((first_range + searched_ranges) % kRanges);
    }
  };

  DueTimes times_of(const Version& version) const;
  void follow_manifest(RangeNumber range);
  void rewind(Search& search);
  void search_memtable(Search& search);
  std::shared_ptr<StoredDue> next_stored(Search& search);
  DuePage take_page(const Search& search);
  void save(RangeNumber range);

  const StoreContext& context_;
  Manifest& manifest_;
  Memtable& memtable_;
  Flusher& flusher_;
  const ReportRot report_rot_;
  std::array<Range, kRanges> ranges_;
  std::int64_t latest_retry_ = 0;
  Instant next_save_{};
  std::array<Search, 2> searches_;
  // While a page is under way, a job may be using `finds_` and a StoredDue.
  bool is_page_under_way_ = false;
  std::function<void()> waiting_;  // for the page of a search that was given up
  DueFinds finds_;
  JobQueue jobs_;
};

}  // namespace parley::storage
