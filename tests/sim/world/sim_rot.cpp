#include "tests/sim/world/sim_rot.h"

#include <sqlite3.h>

#include <iterator>
#include <memory>

#include "tests/sim/truth/run_decoder.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim {
namespace {

struct Close {
  void operator()(sqlite3* connection) const { sqlite3_close(connection); }
  void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using Connection = std::unique_ptr<sqlite3, Close>;
using Statement = std::unique_ptr<sqlite3_stmt, Close>;

Statement prepare(const Connection& connection, const char* sql) {
  sqlite3_stmt* statement = nullptr;
  sqlite3_prepare_v2(connection.get(), sql, -1, &statement, nullptr);
  return Statement(statement);
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// Not in the number of a write's name, nor into one: the value of another write would be there.
bool flip_a_bit(Bytes& value, Random& random) {
  char& hit = value[random.below(value.size())];
  const char flipped = static_cast<char>(hit ^ (1 << random.below(8)));
  if (is_digit(hit) || is_digit(flipped)) return false;
  hit = flipped;
  return true;
}

// It goes through SQLite, since the log may have the page.
bool rot_old_row(const std::string& directory, Random& random) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2((directory + "/parley.db").c_str(), &opened,
                                   SQLITE_OPEN_READWRITE, SimVfs::kName);
  const Connection connection(opened);
  if (code != SQLITE_OK) return false;
  // Checkpoints are the store's.
  sqlite3_wal_autocheckpoint(opened, 0);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  const Statement find = prepare(
      connection,
      "SELECT token, key, value FROM records WHERE digest<>0 AND keyspace>0 ORDER BY token, key "
      "LIMIT 1 OFFSET ?1 % (SELECT max(1, count(*)) FROM records WHERE digest<>0 AND keyspace>0)");
  if (!find) return false;
  sqlite3_bind_int64(find.get(), 1, static_cast<sqlite3_int64>(random.below(1024)));
  if (sqlite3_step(find.get()) != SQLITE_ROW) return false;
  const sqlite3_int64 token = sqlite3_column_int64(find.get(), 0);
  const auto blob = [&find](int column) {
    return Bytes(static_cast<const char*>(sqlite3_column_blob(find.get(), column)),
                 static_cast<std::size_t>(sqlite3_column_bytes(find.get(), column)));
  };
  const Bytes key = blob(1);
  const Bytes sound = blob(2);
  Bytes value = sound;
  sqlite3_reset(find.get());
  if (value.empty()) return false;
  if (!flip_a_bit(value, random)) return false;
  const Statement put =
      prepare(connection, "UPDATE records SET value=?3 WHERE token=?1 AND key=?2 AND value=?4");
  if (!put) return false;
  sqlite3_bind_int64(put.get(), 1, token);
  sqlite3_bind_blob(put.get(), 2, key.data(), static_cast<int>(key.size()), SQLITE_STATIC);
  sqlite3_bind_blob(put.get(), 3, value.data(), static_cast<int>(value.size()), SQLITE_STATIC);
  sqlite3_bind_blob(put.get(), 4, sound.data(), static_cast<int>(sound.size()), SQLITE_STATIC);
  return sqlite3_step(put.get()) == SQLITE_DONE;
}

bool rot_in_run(SimDisk& disk, Random& random) {
  struct Place {
    std::uint64_t run = 0;
    char* byte = nullptr;
  };
  std::map<storage::RecordKey, Place> newest;
  for (const std::string& name : disk.list_folder("runs")) {
    Bytes& file = disk.open("runs/" + name, false)->written;
    const auto run = DecodedRun::of("runs/" + name, file);
    for (std::size_t i = 0; run && i < run->entries.size(); ++i) {
      const DecodedRun::Entry& entry = run->entries[i];
      if (entry.value_bytes == 0 || is_hint(entry.key) || newest[entry.key].run > run->id) continue;
      const std::size_t plain = entry.value_at + random.below(entry.value_bytes);
      const std::size_t at = entry.stored_at + plain * entry.stored_bytes / entry.plain_bytes;
      newest[entry.key] = {run->id, &file[run->offset_of(at)]};
    }
  }
  if (newest.empty()) return false;
  const auto which = static_cast<std::ptrdiff_t>(random.below(newest.size()));
  char& hit = *std::next(newest.begin(), which)->second.byte;
  hit = static_cast<char>(hit ^ (1 << random.below(8)));
  return true;
}

}  // namespace

bool rot_record(SimDisk& disk, const std::string& directory, Random& random) {
  return rot_old_row(directory, random) || rot_in_run(disk, random);
}

}  // namespace parley::sim
