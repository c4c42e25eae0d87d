// What a store does once little is written: it flushes the memtable, which frees the journal,
// compacts ranges with less garbage than usual, and gives the free pages of parley.db back to the
// file system. A small store and a short journal are left alone, since each flush makes a file.
// After large erasures it compacts even while it is written to, since their garbage would otherwise
// stay until overwrites have added several times as much.
//
// With nothing left to do there is no timer. A driver; loop only.
#pragma once

#include <cstdint>
#include <functional>

#include "storage/compaction/full_compaction.h"
#include "storage/flush/flusher.h"

namespace parley::storage {

class Maintenance {
 public:
  Maintenance(const StoreContext& context, const Memtable& memtable, Flusher& flusher,
              Compactor& compactor, FullCompaction& full,
              std::function<std::uint64_t()> bytes_on_disk);

  // After each commit that has added to the journal. With 0: pages may have become free.
  void wrote(std::uint64_t journal_bytes, std::uint64_t erased_bytes = 0);
  void stop();

 private:
  void check();
  void check_erasures();
  std::uint64_t freed_by_flush() const;
  bool is_worth_flushing() const;
  void shrink();

  const StoreContext& context_;
  const Memtable& memtable_;
  Flusher& flusher_;
  Compactor& compactor_;
  FullCompaction& full_;
  const std::function<std::uint64_t()> bytes_on_disk_;
  runtime::Timer check_timer_, shrink_timer_;
  std::uint64_t written_ = 0;                 // since the last check
  std::uint64_t erased_lately_ = 0;           // the same
  std::uint64_t erased_ = 0;                  // and not yet compacted
  std::uint64_t left_to_flush_ = UINT64_MAX;  // at the last check, if that asked for flushes
  bool is_idle_ = false, is_shrinking_ = false, is_stopped_ = false;
};

}  // namespace parley::storage
