#include "storage/sqlite_table_walk.h"

#include <future>
#include <mutex>
#include <optional>
#include <vector>

#include "storage/sqlite_schema.h"

namespace parley::storage {
namespace {

// What a thread collects before it takes its turn.
constexpr std::size_t kBatchRows = 2048, kBatchKeyBytes = 64_KiB;

// SQLite gives a function its arguments in less time than a caller takes to fetch the columns of
// each row. So the rows come through `has_met`, which also ends the statement.
constexpr const char* kForward =
    "SELECT 1 FROM records WHERE has_met(keyspace, token, key, digest) "
    "ORDER BY keyspace, token, key LIMIT 1";
constexpr const char* kBackward =
    "SELECT 1 FROM records WHERE has_met(keyspace, token, key, digest) "
    "ORDER BY keyspace DESC, token DESC, key DESC LIMIT 1";

struct Walk {
  const SeeRow& see;
  std::mutex turn{};  // guards `see` and what follows
  // The last row that each thread has given to `see`.
  std::optional<RecordKey> last_forward{}, last_backward{};
};

// One of the two threads. It stops at the last row that the other one has told.
class Walker {
 public:
  enum class Way : std::uint8_t { Forward, Backward };
  Walker(Walk& walk, Way way) : walk_(walk), is_forward_(way == Way::Forward) {}

  void run(const Connection& connection) {
    const auto define = [&](void (*function)(sqlite3_context*, int, sqlite3_value**)) {
      const int code = sqlite3_create_function(connection.get(), "has_met", 4, SQLITE_UTF8, this,
                                               function, nullptr, nullptr);
      if (code != SQLITE_OK) connection.fail(code);
    };
    define(&Walker::collect);
    Statement(connection, is_forward_ ? kForward : kBackward).run();
    define(nullptr);
    tell();
  }

 private:
  struct Row {
    KeyspaceNumber keyspace;
    std::uint32_t key_bytes;
    Token token;
    std::uint64_t digest;
  };

  static void collect(sqlite3_context* context, int, sqlite3_value** row) noexcept {
    auto& self = *static_cast<Walker*>(sqlite3_user_data(context));
    const auto* const key = static_cast<const char*>(sqlite3_value_blob(row[2]));
    const auto size = static_cast<std::uint32_t>(sqlite3_value_bytes(row[2]));
    if (key == nullptr && size > 0) return sqlite3_result_error_nomem(context);
    self.keys_.append(ByteView(key, size));
    self.rows_.push_back({static_cast<KeyspaceNumber>(sqlite3_value_int64(row[0])), size,
                          loaded_token(sqlite3_value_int64(row[1])),
                          loaded_number(sqlite3_value_int64(row[3]))});
    if (self.rows_.size() < kBatchRows && self.keys_.size() < kBatchKeyBytes) return;
    if (self.tell()) sqlite3_result_int(context, 1);
  }

  // Tells the batch, and empties it. True: it has met the other one.
  bool tell() noexcept {
    const std::lock_guard lock(walk_.turn);
    const std::optional<KeyView> end = is_forward_ ? walk_.last_backward : walk_.last_forward;
    std::optional<KeyView> told;
    ByteView keys = keys_;
    for (const Row& row : rows_) {
      const KeyView key(row.keyspace, row.token, keys.substr(0, row.key_bytes));
      keys.remove_prefix(row.key_bytes);
      if (key == end) has_met_ = true;
      if (has_met_) break;
      walk_.see(key, row.digest);
      told = key;
    }
    if (told) (is_forward_ ? walk_.last_forward : walk_.last_backward) = told->copy();
    rows_.clear();
    keys_.clear();
    return has_met_;
  }

  Walk& walk_;
  const bool is_forward_;
  bool has_met_ = false;
  std::vector<Row> rows_;
  Bytes keys_;  // of these, one after the other
};

}  // namespace

void walk_table(const Connection& forward, const Connection* backward, const SeeRow& see) {
  Walk walk{see};
  // It waits for its thread when it is destroyed. If no thread can be started, get() does its work.
  std::future<void> second;
  if (backward != nullptr) {
    second = std::async([&] { Walker(walk, Walker::Way::Backward).run(*backward); });
  }
  Walker(walk, Walker::Way::Forward).run(forward);
  if (second.valid()) second.get();
}

}  // namespace parley::storage
