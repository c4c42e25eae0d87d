// RowWriter: has SQLite make the file of a run from its rows (storage/run/run_stream.h).
//
// The connection has no journal, since a run counts only once the manifest names it. It writes
// through a VFS of its own, which joins neighbouring pages into one write, and sees in which page
// each row comes to lie. Every call throws SqliteError.
#pragma once

#include <optional>
#include <vector>

#include "storage/run/run_stream.h"
#include "storage/sqlite/sqlite_statement.h"

namespace parley::storage {

class RowWriter {
 public:
  RowWriter(RunFiles& files, const RunName& name, RunFile& file);

  void add(ByteView row);
  // Of all rows so far. kFirstExtent is left out.
  const std::vector<RowExtent>& extents();
  // Gives the file's size. It syncs nothing.
  std::uint64_t commit();

 private:
  struct Vfs {
    explicit Vfs(RowWriter& writer);
    ~Vfs() { sqlite3_vfs_unregister(&table); }
    static const sqlite3_io_methods& methods();
    std::string name;
    sqlite3_vfs table{};
  };

  template <typename Call>
  static int from_sqlite(sqlite3_file* file, const Call& call);
  template <typename Call>
  void to_sqlite(const Call& call);
  void flush_cache();
  void note_row(std::uint64_t row, std::uint64_t page);
  void write(std::uint64_t at, ByteView page);
  void write_held();

  RunFiles& files_;
  const RunName name_;
  RunFile& file_;
  std::uint64_t rows_ = 0, placed_rows_ = 0, size_ = 0, held_at_ = 0;
  Bytes held_;
  std::vector<RowExtent> extents_;
  std::optional<SqliteError> failure_;  // of the file, which SQLite knows only as a code
  Vfs vfs_;
  Connection connection_;
  std::optional<Statement> insert_;
};

}  // namespace parley::storage
