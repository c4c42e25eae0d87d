#include "storage/sqlite/sqlite_glance.h"

#include <utility>

#include "storage/sqlite/sqlite_no_wait.h"

namespace parley::storage {

SqliteGlance::SqliteGlance(Connection connection, std::function<void(runtime::Task)> post,
                           MetricRegistry& metrics)
    : connection_(std::move(connection)),
      begin_(connection_, "BEGIN"),
      commit_(connection_, "COMMIT"),
      lookup_(connection_),
      post_(std::move(post)),
      glances_(metrics, "store_glances_total",
               "Records that were read from the table at once, since the kernel had their pages.") {
  sqlite3_busy_timeout(connection_.get(), 0);
}

std::optional<Found> SqliteGlance::record(const RecordKey& key) {
  if (!possible_ || taken_ >= kInOneTurn) return std::nullopt;
  // The glances of a turn share a transaction. Its end is posted before it begins, and so before
  // the news of any commit that it does not see. Until then memory keeps what that commit folded.
  if (taken_++ == 0) post_([this] { end_turn(); });
  auto found = read(key);
  if (!found || found->condition == Condition::Damaged) {
    taken_ = kInOneTurn;  // the next is likely to be for the same record
    return std::nullopt;
  }
  glances_.add();
  return found;
}

std::optional<Found> SqliteGlance::read(const RecordKey& key) {
  const NoWait no_wait(kPagesMost);
  try {
    if (sqlite3_get_autocommit(connection_.get()) != 0) begin_.run();
    return lookup_.get(key).found;
  } catch (const SqliteError&) {
    possible_ = !no_wait.is_unsupported();
    return std::nullopt;
  }
}

void SqliteGlance::end_turn() {
  taken_ = 0;
  if (sqlite3_get_autocommit(connection_.get()) != 0) return;
  try {
    commit_.run();
  } catch (const SqliteError&) {
    possible_ = false;  // it might go on to see an old table
    sqlite3_exec(connection_.get(), "ROLLBACK", nullptr, nullptr, nullptr);
  }
}

}  // namespace parley::storage
