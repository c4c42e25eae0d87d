// Goes on with the survey while the node serves. A thread of its own reads a page of the table, the
// loop takes it and asks for the next one. That thread gives way to those that serve clients.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "base/log.h"
#include "storage/batch_queue.h"
#include "storage/table/sqlite_table_walk.h"

namespace parley::storage {

class SqliteSurveyor {
 public:
  struct World {
    std::function<void(runtime::Task)> post;  // on the loop, unless the store is gone by then
    // Inline only: reads the next page in a later turn.
    std::function<void(runtime::Task)> later;
    std::function<void(const SurveyPage&)> take;
    std::function<void(const Error&)> fatal;
    Logger log;
  };

  // It begins behind `after`, over a connection that nobody else uses. Throws SqliteError.
  SqliteSurveyor(Connection connection, RecordKey after, const TableWalk::Pages& pages,
                 World world);

  // In the turn in which the last page was taken.
  void when_over(std::function<void()> done) { waiting_.push_back(std::move(done)); }
  // Waits for the thread, and closes the connection.
  void stop();

 private:
  struct NextPage {};
  void read();
  void take(const SurveyPage& page);
  void close();

  const World world_;
  const std::function<Instant()> now_;
  const Instant begun_;
  // Of the thread, until it has ended.
  Connection connection_;
  std::optional<TableWalk> walk_;
  // Loop only.
  std::vector<std::function<void()>> waiting_;
  std::uint64_t rows_ = 0;
  // Last, so that the thread ends before what it uses.
  BatchQueue<NextPage> queue_;
};

}  // namespace parley::storage
