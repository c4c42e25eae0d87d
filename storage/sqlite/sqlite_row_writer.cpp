#include "storage/sqlite/sqlite_row_writer.h"

#include <new>

namespace parley::storage {
namespace {

// SQLite's cache is larger, so that pages come in their order. So few rows need no second inner
// page, and lie in kFirstExtent.
constexpr std::uint64_t kRowsPerWrite = 64;

// Without secure_delete, the root would keep a stale copy of the first row.
constexpr const char* kBeginRun =
    "PRAGMA page_size=4096; PRAGMA auto_vacuum=NONE; PRAGMA journal_mode=OFF;"
    "PRAGMA cache_size=100; PRAGMA secure_delete=ON; BEGIN;"
    "PRAGMA application_id=0x50415252; PRAGMA user_version=4;"
    "CREATE TABLE stream(number INTEGER PRIMARY KEY, bytes BLOB)";

struct RowFileHandle {
  sqlite3_file base;  // first: SQLite sees a sqlite3_file
  RowWriter* writer;
};

}  // namespace

template <typename Call>
int RowWriter::from_sqlite(sqlite3_file* file, const Call& call) {
  RowWriter& writer = *reinterpret_cast<RowFileHandle*>(file)->writer;
  try {
    if (!writer.failure_) call(writer);
  } catch (const SqliteError& error) {
    writer.failure_ = error;
  }
  return writer.failure_ ? SQLITE_IOERR : SQLITE_OK;
}

template <typename Call>
void RowWriter::to_sqlite(const Call& call) {
  try {
    call();
  } catch (const SqliteError& error) {
    if (!failure_) name_.fail(error.code, "cannot be written: " + error.text);
  }
  if (failure_) throw SqliteError(*failure_);
}

const sqlite3_io_methods& RowWriter::Vfs::methods() {
  static const sqlite3_io_methods all = [] {
    sqlite3_io_methods out{};
    out.iVersion = 1;
    out.xRead = [](sqlite3_file* file, void* to, int size, sqlite3_int64 offset) {
      const std::span into(static_cast<char*>(to), static_cast<std::size_t>(size));
      std::ranges::fill(into, '\0');
      return from_sqlite(file, [&, at = static_cast<std::uint64_t>(offset)](RowWriter& writer) {
        writer.write_held();
        if (at < writer.size_) writer.file_.read(at, into, Wait::Yes);
      });
    };
    out.xWrite = [](sqlite3_file* file, const void* from, int size, sqlite3_int64 offset) {
      const ByteView page(static_cast<const char*>(from), static_cast<std::size_t>(size));
      return from_sqlite(
          file, [&](RowWriter& writer) { writer.write(static_cast<std::uint64_t>(offset), page); });
    };
    out.xFileSize = [](sqlite3_file* file, sqlite3_int64* size) {
      return from_sqlite(
          file, [&](RowWriter& writer) { *size = static_cast<sqlite3_int64>(writer.size_); });
    };
    out.xClose = out.xDeviceCharacteristics = [](sqlite3_file*) { return 0; };
    out.xSync = out.xLock = out.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
    out.xTruncate = [](sqlite3_file*, sqlite3_int64) { return SQLITE_IOERR_TRUNCATE; };
    out.xCheckReservedLock = [](sqlite3_file*, int* is_locked) { return *is_locked = 0; };
    out.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
    out.xSectorSize = [](sqlite3_file*) { return static_cast<int>(kRunPageBytes); };
    return out;
  }();
  return all;
}

RowWriter::Vfs::Vfs(RowWriter& writer)
    : name("parley-run-" + std::to_string(reinterpret_cast<std::uintptr_t>(this))) {
  table.iVersion = 1;
  table.szOsFile = sizeof(RowFileHandle);
  table.mxPathname = 64;
  table.zName = name.c_str();
  table.pAppData = &writer;
  table.xOpen = [](sqlite3_vfs* vfs, const char*, sqlite3_file* file, int flags, int* out_flags) {
    const bool is_run = (flags & SQLITE_OPEN_MAIN_DB) != 0;
    new (file)
        RowFileHandle{{is_run ? &methods() : nullptr}, static_cast<RowWriter*>(vfs->pAppData)};
    if (out_flags != nullptr) *out_flags = flags;
    return is_run ? SQLITE_OK : SQLITE_CANTOPEN;
  };
  table.xDelete = [](sqlite3_vfs*, const char*, int) { return SQLITE_OK; };
  table.xAccess = [](sqlite3_vfs*, const char*, int, int* exists) { return *exists = 0; };
  table.xFullPathname = [](sqlite3_vfs*, const char* path, int size, char* out) {
    sqlite3_snprintf(size, out, "%s", path);
    return SQLITE_OK;
  };
  PARLEY_CHECK(sqlite3_vfs_register(&table, 0) == SQLITE_OK);
}

RowWriter::RowWriter(RunFiles& files, const RunName& name, RunFile& file)
    : files_(files), name_(name), file_(file), vfs_(*this) {
  to_sqlite([this] {
    connection_ = Connection("run", SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, vfs_.name);
    connection_.exec(kBeginRun);
    insert_.emplace(connection_, "INSERT INTO stream VALUES(?1, ?2)");
  });
}

void RowWriter::add(ByteView row) {
  to_sqlite([&] { insert_->with(static_cast<std::int64_t>(rows_), row).run(); });
  if (++rows_ % kRowsPerWrite == 0) flush_cache();
}

const std::vector<RowExtent>& RowWriter::extents() {
  if (rows_ > kRowsPerWrite && placed_rows_ < rows_) flush_cache();
  return extents_;
}

std::uint64_t RowWriter::commit() {
  to_sqlite([this] { connection_.exec("COMMIT"); });
  flush_cache();
  return size_;
}

void RowWriter::flush_cache() {
  to_sqlite([this] {
    if (const int code = sqlite3_db_cacheflush(connection_.get())) connection_.fail(code);
  });
  write_held();
  if (placed_rows_ != rows_) name_.fail(SQLITE_INTERNAL, "has rows that SQLite has not written");
}

// SQLite's file format does not promise that appended rows lie in order and stay in their pages.
void RowWriter::note_row(std::uint64_t row, std::uint64_t page) {
  const RowExtent last = extents_.empty() ? kFirstExtent : extents_.back();
  const std::uint64_t expected = last.page + row - last.row;
  const bool may_jump = rows_ == 1 || (row >= kRowsPerWrite && page > expected);
  if (row == placed_rows_ && page != expected && may_jump) {
    extents_.push_back({row, page});
  } else if (row > placed_rows_ || page != expected) {
    name_.fail(SQLITE_INTERNAL, "has rows that SQLite has not laid out in order");
  }
  placed_rows_ = std::max(placed_rows_, row + 1);
}

void RowWriter::write(std::uint64_t at, ByteView page) {
  const auto row = row_in_page(page);
  if (row) note_row(*row, at / kRunPageBytes + 1);
  // An inner page will be written again. Were it part of a large write, the kernel might keep all
  // of that in one piece, and then write all of it again.
  const bool is_alone = !row && rows_ >= kRowsPerWrite;
  if (is_alone || at != held_at_ + held_.size()) write_held();
  if (held_.empty()) held_at_ = at;
  held_ += page;
  size_ = std::max(size_, at + page.size());
  if (is_alone) write_held();
}

void RowWriter::write_held() {
  if (held_.empty()) return;
  file_.write(held_at_, held_);
  files_.bytes_written += held_.size();
  held_.clear();
}

}  // namespace parley::storage
