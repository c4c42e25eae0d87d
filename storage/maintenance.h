// What a store does once little is written: it flushes the memtable, which frees the journal,
// compacts ranges with less garbage than usual, and gives the free pages of parley.db back to the
// file system. A small store and a short journal are left alone, since each flush makes a file.
// With nothing left to do there is no timer. A driver; loop only.
#pragma once

#include <cstdint>
#include <functional>

#include "storage/compaction/compactor.h"
#include "storage/flush/flusher.h"

namespace parley::storage {

class Maintenance {
 public:
  Maintenance(const StoreContext& context, const Memtable& memtable, Flusher& flusher,
              Compactor& compactor, std::function<std::uint64_t()> bytes_on_disk);

  // After each commit that has added to the journal. With 0: pages may have become free.
  void wrote(std::uint64_t journal_bytes);
  void stop();

 private:
  void check();
  bool is_worth_flushing() const;
  void shrink();

  const StoreContext& context_;
  const Memtable& memtable_;
  Flusher& flusher_;
  Compactor& compactor_;
  const std::function<std::uint64_t()> bytes_on_disk_;
  runtime::Timer check_timer_, shrink_timer_;
  std::uint64_t written_ = 0;                 // since the last check
  std::uint64_t left_to_flush_ = UINT64_MAX;  // at the last check, if that asked for flushes
  bool is_idle_ = false, is_shrinking_ = false, is_stopped_ = false;
};

}  // namespace parley::storage
