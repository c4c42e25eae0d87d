#include "storage/sqlite/sqlite_rows.h"

namespace parley::storage {
namespace {

constexpr const char* kGetNamed = "SELECT digest, value FROM named WHERE name=?1";
constexpr const char* kPutNamed =
    "INSERT INTO named(name, digest, value) VALUES(?1,?2,?3) "
    "ON CONFLICT(name) DO UPDATE SET digest=excluded.digest, value=excluded.value";
constexpr const char* kAppendJournal = "INSERT INTO journal(number, entries) VALUES(?1,?2)";
// The first always, and more as long as they are not over ?3 bytes together.
constexpr const char* kTrimJournal =
    "DELETE FROM journal WHERE number IN (SELECT number FROM "
    "(SELECT number, sum(bytes) OVER (ORDER BY number) - bytes AS before FROM "
    "(SELECT number, length(entries) AS bytes FROM journal WHERE number<=?1 "
    "ORDER BY number LIMIT ?2)) WHERE before < ?3)";
constexpr const char* kEmptyJournalRow =
    "UPDATE journal SET entries=x'' WHERE number=?1 AND length(entries)>65536";

}  // namespace

StoredRow checked_row(ByteView key, std::uint64_t digest, Bytes value) {
  if (record_digest(key, value) != digest) return {{Condition::Damaged, {}, 0}, digest};
  return {{Condition::Sound, std::move(value), digest}, digest};
}

StoredRow load_row(const Statement& row, int digest_column, int value_column, ByteView key) {
  const auto digest = loaded_number(row.is_number(digest_column) ? row.number(digest_column) : 0);
  if (digest == 0 || !row.is_blob(value_column)) return {{Condition::Damaged, {}, 0}, digest};
  return checked_row(key, digest, Bytes(row.blob(value_column)));
}

WriterRows::WriterRows(const Connection& connection)
    : get_named_(connection, kGetNamed),
      append_journal_(connection, kAppendJournal),
      trim_journal_(connection, kTrimJournal),
      empty_journal_row_(connection, kEmptyJournalRow),
      connection_(connection) {}

std::optional<Bytes> WriterRows::named(ByteView name) {
  const StatementReset reset(get_named_);
  get_named_.with(name);
  if (!get_named_.step()) return std::nullopt;
  return load_row(get_named_, 0, 1, name).found.value;
}

void put_named_row(const Connection& connection, ByteView name, ByteView value) {
  Statement(connection, kPutNamed)
      .with(name, stored_number(record_digest(name, value)), value)
      .run();
}

bool WriterRows::empty_journal_row(std::uint64_t number) {
  empty_journal_row_.with(stored_number(number)).run();
  return sqlite3_changes(connection_.get()) > 0;
}

void WriterRows::append_journal(std::uint64_t number, ByteView entries) {
  append_journal_.with(stored_number(number), entries).run();
}

std::size_t WriterRows::trim_journal(std::uint64_t to, std::size_t rows_most,
                                     std::size_t bytes_most) {
  trim_journal_
      .with(stored_number(to), static_cast<std::int64_t>(rows_most),
            static_cast<std::int64_t>(bytes_most))
      .run();
  return static_cast<std::size_t>(sqlite3_changes(connection_.get()));
}

}  // namespace parley::storage
