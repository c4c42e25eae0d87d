// A glance at the table: one record, read on the loop, if the kernel has its pages in memory. That
// takes less CPU than the way to the reader's thread and back, and the request goes on in this
// turn.
//
// A glance never waits for the disk, and one turn of the loop has only a few. Whatever it cannot
// read, for any reason, is left to the reader, which knows what to do about errors and damage.
#pragma once

#include <functional>
#include <optional>

#include "base/metric.h"
#include "runtime/loop.h"
#include "storage/sqlite/sqlite_statement.h"
#include "storage/store.h"
#include "storage/table/table_reader.h"

namespace parley::storage {

class SqliteGlance {
 public:
  static constexpr int kInOneTurn = 32;  // about half a millisecond
  static constexpr int kPagesMost = 24;  // for one record

  // `post`: a later turn of the loop, unless this is gone by then.
  SqliteGlance(Connection connection, std::function<void(runtime::Task)> post,
               MetricRegistry& metrics);

  // Sound or missing; nullopt: the reader is to be asked.
  std::optional<Found> record(const RecordKey& key);

 private:
  std::optional<Found> read(const RecordKey& key);
  void end_turn();

  Connection connection_;
  Statement begin_, commit_;
  TableLookup lookup_;
  const std::function<void(runtime::Task)> post_;
  int taken_ = 0;  // in this turn
  bool possible_ = true;
  Counter glances_;
};

}  // namespace parley::storage
