#include "storage/changes/change_writer.h"

#include <algorithm>

#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {
namespace {

// A salvage tells tables apart by the types of their columns, so no other one may have these.
constexpr const char* kChangesSql = R"sql(
CREATE TABLE changes(
  log INTEGER NOT NULL,
  start INTEGER NOT NULL,
  digest INTEGER NOT NULL,
  bytes BLOB NOT NULL,
  PRIMARY KEY(log, start)
) STRICT, WITHOUT ROWID;
)sql";

constexpr std::uint64_t kTrimStep = 16_KiB;       // so that few commits write pages for it
constexpr std::uint64_t kFullDiskBytes = 64_KiB;  // a log may reach this size even without room
constexpr std::size_t kEntryHeadBytes = 12;

}  // namespace

void create_change_table(const Connection& connection) { connection.exec(kChangesSql); }

struct ChangeWriter::Statements {
  explicit Statements(const Connection& connection)
      : put(connection,
            "INSERT INTO changes VALUES(?1,?2,?3,?4) ON CONFLICT DO UPDATE SET digest=?3, "
            "bytes=?4"),
        erase(connection, "DELETE FROM changes WHERE log=?1 AND start BETWEEN ?2 AND ?3"),
        erase_some(connection,
                   "DELETE FROM changes WHERE log=?1 AND start IN "
                   "(SELECT start FROM changes WHERE log=?1 LIMIT 256)") {}
  Statement put, erase, erase_some;
};

ChangeWriter::ChangeWriter(const Connection& connection) : connection_(connection) {
  if (connection.number("SELECT count(*) FROM sqlite_schema WHERE name='changes'") == 0) return;
  state_.has_table = true;
  Statement next(connection, "SELECT log FROM changes WHERE log>?1 ORDER BY log LIMIT 1");
  for (std::int64_t log = 0; next.with(log).step() && next.number(0) > log;) {
    log = next.number(0);
    load(log);
  }
  committed_ = state_;
}

ChangeWriter::~ChangeWriter() = default;

ChangeWriter::Statements& ChangeWriter::sql() {
  if (sql_ == nullptr) sql_ = std::make_unique<Statements>(connection_);
  return *sql_;
}

void ChangeWriter::load(std::int64_t log) {
  Statement row(connection_, "SELECT digest, bytes FROM changes WHERE log=?1 AND start=?2");
  if (row.with(log, kHeadStart).step() &&
      row.number(0) == change_row_digest(kHeadStart, row.blob(1))) {
    ByteReader in(row.blob(1));
    const auto keyspace = in.number<KeyspaceNumber>();
    const LogHead head{log,
                       in.number<std::uint64_t>(),
                       in.number<std::uint64_t>(),
                       {in.number<std::uint64_t>(), in.number<std::uint32_t>()}};
    if (state_.heads.emplace(keyspace, head).second) return;
  }
  state_.ended.insert(log);
}

std::int64_t ChangeWriter::unused_number() const {
  std::set<std::int64_t> used = state_.ended;
  for (const auto& [keyspace, head] : state_.heads) used.insert(head.log);
  std::int64_t log = 1;
  while (used.contains(log)) ++log;
  return log;
}

bool ChangeWriter::configure(const WantedLogs& wanted) {
  is_dirty_ = true;
  if (!std::exchange(state_.has_table, true)) create_change_table(connection_);
  for (const auto& [keyspace, head] : LogHeads(state_.heads)) {
    if (wanted.max_bytes.contains(keyspace)) continue;
    sql().erase.with(head.log, kHeadStart, kHeadStart).run();
    state_.ended.insert(head.log);
    state_.heads.erase(keyspace);
    touched_.erase(keyspace);
  }
  bool is_too_large = false;
  for (const auto& [keyspace, max_bytes] : wanted.max_bytes) {
    if (!state_.heads.contains(keyspace)) {
      // A log that lacks earlier writes begins as if they had been trimmed.
      const std::uint64_t first = wanted.is_new_member ? 0 : 1;
      state_.heads[keyspace] = {unused_number(), 0, first, {first, chain_term(wanted.seed, {})}};
    }
    LogHead& head = state_.heads[keyspace];
    if (head.max_bytes != max_bytes || head.bytes() > max_bytes) touch(keyspace, head);
    head.max_bytes = max_bytes;
    is_too_large = is_too_large || head.bytes() > max_bytes;
  }
  if (!state_.ended.empty()) {
    sql().erase_some.with(*state_.ended.begin()).run();
    if (sqlite3_changes(connection_.get()) == 0) state_.ended.erase(state_.ended.begin());
  }
  return is_too_large || !state_.ended.empty();
}

ChangeWriter::Touched& ChangeWriter::touch(KeyspaceNumber keyspace, const LogHead& head) {
  is_dirty_ = true;
  return touched_.try_emplace(keyspace, Touched{head.bytes()}).first->second;
}

void ChangeWriter::append(const Version& version) {
  const KeyView key = version.key();
  const auto found = state_.heads.find(key.keyspace);
  if (found == state_.heads.end() || version.condition() != Condition::Sound) return;
  const std::uint64_t fingerprint = fingerprint_of_.load()(key.key, version.value());
  if (fingerprint == 0) return;
  LogHead& head = found->second;
  ByteWriter& row = touch(key.keyspace, head).row;
  if (row.bytes().size() + kEntryHeadBytes + key.key.size() > kMaxChangeRowBytes)
    close_row(head, row);
  if (row.bytes().empty()) row.number(head.end.chain);
  row.number(fingerprint);
  row.sized(key.key);
}

void ChangeWriter::put(std::int64_t log, std::int64_t start, ByteView bytes) {
  sql().put.with(log, start, change_row_digest(start, bytes), bytes).run();
}

void ChangeWriter::close_row(LogHead& head, ByteWriter& row) {
  if (row.bytes().empty()) return;
  put(head.log, stored_number(head.end.offset), row.bytes());
  head.end = walk_change_row(head.end.offset, row.bytes());
  row = ByteWriter();
}

void ChangeWriter::before_commit(bool has_room) {
  for (auto& [keyspace, touched] : touched_) {
    LogHead& head = state_.heads.at(keyspace);
    close_row(head, touched.row);
    std::uint64_t kept = head.bytes();
    if (kept > head.max_bytes) {
      // After the limit was lowered, each commit takes only a few steps.
      const std::uint64_t shrunk = std::max(touched.bytes_before, 4 * kTrimStep) - 4 * kTrimStep;
      kept = std::max(head.max_bytes - std::min(kTrimStep, head.max_bytes / 8), shrunk);
    }
    if (!has_room) kept = std::min(kept, std::max(touched.bytes_before, kFullDiskBytes));
    if (kept < head.bytes()) {
      head.first = head.end.offset - kept;
      sql().erase.with(head.log, std::int64_t{0}, stored_number(head.first - 1)).run();
    }
    ByteWriter out;
    out.number(keyspace);
    for (const std::uint64_t number : {head.max_bytes, head.first, head.end.offset})
      out.number(number);
    out.number(head.end.chain);
    put(head.log, kHeadStart, out.bytes());
  }
  touched_.clear();
}

bool ChangeWriter::after_commit() {
  if (is_dirty_) committed_ = state_;
  return std::exchange(is_dirty_, false);
}

void ChangeWriter::after_rollback() {
  state_ = committed_;
  touched_.clear();
  is_dirty_ = false;
  sql_.reset();  // the table may be gone
}

}  // namespace parley::storage
