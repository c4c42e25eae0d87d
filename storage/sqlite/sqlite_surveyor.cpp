#include "storage/sqlite/sqlite_surveyor.h"

#include <utility>

namespace parley::storage {

SqliteSurveyor::SqliteSurveyor(Connection connection, RecordKey after,
                               const TableWalk::Pages& pages, World world)
    : world_(std::move(world)),
      now_(pages.now),
      begun_(now_()),
      connection_(std::move(connection)),
      walk_(std::in_place, connection_, std::move(after), pages),
      queue_(
          {.count_most = 1, .batch_most = 1, .in_background = true},
          [this](auto& queue) {
            if (queue.empty()) return;  // stop() came before an inline turn
            queue.clear();
            read();
          },
          world_.later ? [this] { world_.later([this] { queue_.run_inline(); }); }
                       : std::function<void()>()) {
  queue_.push_always({}, 0);
}

void SqliteSurveyor::read() {
  try {
    SurveyPage page = walk_->next_page();
    if (page.is_last) close();
    world_.post([this, page = std::move(page)] { take(page); });
  } catch (const SqliteError& error) {
    // Only a search can find the database busy, and then nothing has been read.
    if (error.busy()) return world_.post([this] { queue_.push_always({}, 0); });
    world_.fatal({error.corrupt() ? ErrorCode::Damaged : ErrorCode::Internal,
                  "the store cannot read: " + error.text});
  }
}

void SqliteSurveyor::take(const SurveyPage& page) {
  world_.take(page);
  rows_ += page.size();
  if (!page.is_last) return queue_.push_always({}, 0);
  world_.log.info("store.surveyed", {{"rows", rows_}, {"took_ms", to_millis(now_() - begun_)}});
  for (const auto& done : std::exchange(waiting_, {})) done();
}

void SqliteSurveyor::close() {
  walk_.reset();
  connection_ = Connection();
}

void SqliteSurveyor::stop() {
  queue_.stop();
  close();
}

}  // namespace parley::storage
