// Checkpoints: the write-ahead log is copied into the database in two steps, so that commits wait
// only for the small one.
//
// The *copier*, a thread with a connection of its own, copies and syncs what the log has while the
// writer goes on. The writer then copies what it has added meanwhile, and its next commit begins
// the log anew.
//
// SQLite 3.7.0 to 3.51.2 can damage a database if one connection begins the log anew while another
// one is starting a checkpoint. A commit does so only when all of the log is copied. But the copier
// is called only when the log has grown since the last checkpoint, and the writer makes none until
// it is back. So while the copier starts, some of the log is not copied, and nobody else copies it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "base/metric.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

// The copier's step. After any of these calls, an error that is no lack of room ends the store.
std::optional<SqliteError> copy_log(const Connection& connection);

// SQLite enters a transaction into the index of the log only after it has synced it. If the index
// cannot grow, the commit fails, but the next start would find it. After the rollback, this cuts
// the log behind its last commit that counts. Throws.
void cut_failed_commit(const Connection& writing);

// The writer's side, on its thread and between its transactions.
class Checkpoints {
 public:
  // `pages`: in the log, that start a checkpoint. `call_copier` is answered by copier_is_back().
  Checkpoints(const Connection& writing, std::uint64_t pages, std::function<void()> call_copier,
              Counter& made);
  Checkpoints(const Checkpoints&) = delete;
  Checkpoints& operator=(const Checkpoints&) = delete;

  bool is_under_way() const { return step_ != Step::None; }
  bool is_with_copier() const { return step_ == Step::Copier; }
  void copier_is_back() { step_ = Step::Writer; }
  // Since the last call. A log that has begun anew is written over, and grows only at its old end.
  bool sizes_may_have_changed() { return std::exchange(sizes_changed_, false); }
  // The writer's next step copies all and cuts both files to size, however short the log is.
  void truncate_soon() { truncates_ = true; }
  // While there is one, no checkpoint waits for readers. Any thread.
  void set_long_reader(bool has_one) { has_long_reader_ = has_one; }
  // Takes the step that is due, if any.
  std::optional<SqliteError> go_on();
  // The last one, which leaves the log empty. The copier has ended.
  std::optional<SqliteError> close() { return make(SQLITE_CHECKPOINT_TRUNCATE); }

 private:
  enum class Step : std::uint8_t { None, Copier, Writer };
  std::optional<SqliteError> make(int mode);

  const Connection& writing_;
  const std::uint64_t pages_;
  const std::function<void()> call_copier_;
  Counter& made_;
  Step step_ = Step::None;
  std::uint64_t log_pages_ = 0;
  std::uint64_t due_at_;
  std::uint64_t longest_ = 0;  // the log, since it was truncated
  bool sizes_changed_ = true, truncates_ = false;
  std::atomic<bool> has_long_reader_{false};
};

}  // namespace parley::storage
