// Reader: all reads that may need the disk. Loop only.
//
// Gets, pages of partitions, listings and pages of change logs each have a pool of threads, so none
// waits behind another kind. Together they count against `storage.max_queued_reads`, and further
// ones are Overloaded.
//
// An *inline read* is a get on the loop, of a record whose pages the kernel has in memory. It takes
// less CPU than the way to a thread and back. It never waits, and a turn has only a few. Whatever
// it cannot read, for any reason, is left to the pool.
#pragma once

#include "storage/changes/change_rows.h"
#include "storage/read/listing.h"

namespace parley::storage {

class Reader {
 public:
  static constexpr int kInlineReadsPerTurn = 32;
  static constexpr int kInlineReadsPerPage = 4;  // a page of a partition counts as so many
  static constexpr std::size_t kListingThreads = 4;

  // All of them outlive it. `change_logs` is a reading connection of its own.
  Reader(const StoreContext& context, const Manifest& manifest, const Memtable& memtable,
         Connection change_logs, ReadSources::DamageMet damage_met,
         ReadSources::CountSeeks count_seeks);
  // Waits for its threads. What is not read by then is Overloaded; only read_now() still works.
  void stop();

  // --- one record as the disk has it at the call; the caller deals with memtable and damage ---
  // It asks only the filters that are cached.
  bool is_surely_absent(const KeyView& key) const;
  // Sound or missing; nullopt: read() is to be asked. Likewise after WouldWait, which has the
  // digest and the size of a large value.
  std::optional<RunLookup> try_inline(const KeyView& key);
  void read(RecordKey key, Completion<RunLookup> done);
  Result<RunLookup> read_now(const KeyView& key) const;  // blocking

  // --- as in Store, with the memtable ---
  void scan(RecordScan request, Completion<std::vector<ListedRecord>> done);
  void sum_intervals(std::vector<KeyInterval> intervals, Completion<std::vector<IntervalSum>> done);
  void sum_page(KeyInterval interval, Completion<std::optional<std::uint64_t>> done);
  void split_interval(KeyInterval interval, std::size_t parts,
                      Completion<std::vector<RecordKey>> done);
  void largest_tokens(KeyspaceNumber keyspace, std::size_t count,
                      Completion<std::vector<TokenSize>> done);

  void list_log(LogRange range, Completion<LogPage> done);

  std::size_t unanswered() const;

 private:
  // Counts so many inline reads for this turn. False: it has had enough, or none are possible.
  bool claim_inline_reads(int count);
  // No: a page of this interval may begin as an inline read, and has been counted as one.
  Wait wait_for_page(const KeyInterval& interval);
  void add(ReadPool& pool, std::unique_ptr<PooledRead> read);

  const StoreContext& context_;
  const ReadSources sources_;
  const Connection change_logs_;
  const std::size_t max_unanswered_;
  bool may_read_inline_;
  int inline_in_turn_ = 0;
  ReadPool gets_, partitions_, listings_, log_pages_;
  Counter inline_reads_;
  Gauge queue_, read_bytes_;
};

}  // namespace parley::storage
