// A reclaim pass frees what memory keeps of erased keys. It walks over memory, where it forgets the
// erased records that are flushed, and then over the table. From both it builds a new Bloom filter,
// while the old one still serves. It goes in short steps, with pauses for the clients. A driver;
// loop only.
#pragma once

#include <functional>

#include "runtime/loop.h"
#include "storage/memtable/record_memory.h"
#include "storage/sqlite/sqlite_reader.h"

namespace parley::storage {

class Reclaimer {
 public:
  Reclaimer(runtime::Loop& loop, RecordMemory& memory, std::function<void(ReadRequest)> read);

  // Not during a migration: a reclaim pass does not see the hints of an earlier format.
  void begin_if_due();
  // For good: the reader is asked no more.
  void stop();

 private:
  void walk_memory();
  void read_table(RecordKey after);
  void take(const Result<TokenPage>& page);

  RecordMemory& memory_;
  const std::function<void(ReadRequest)> read_;
  runtime::Timer timer_;
  bool is_stopped_ = false;
};

}  // namespace parley::storage
