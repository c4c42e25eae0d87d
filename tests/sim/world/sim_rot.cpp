#include "tests/sim/world/sim_rot.h"

#include <sqlite3.h>

#include <iterator>
#include <memory>

#include "tests/sim/history/key_names.h"
#include "tests/sim/truth/disk_reader.h"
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

// Rot goes through SQLite, since the log may have the page.
Connection open_for_rot(const std::string& directory) {
  sqlite3* opened = nullptr;
  const int code = sqlite3_open_v2((directory + "/parley.db").c_str(), &opened,
                                   SQLITE_OPEN_READWRITE, SimVfs::kName);
  Connection connection(opened);
  if (code != SQLITE_OK) return nullptr;
  // Checkpoints are the store's.
  sqlite3_wal_autocheckpoint(opened, 0);
  sqlite3_db_config(opened, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
  return connection;
}

// Other clients' checkers expect to know each key that a store is given.
bool has_sort_key(const storage::RecordKey& key) {
  return key.token != hash64(key.key) && !key.key.ends_with(kSeparator) &&
         (key.key.starts_with("row") || key.key.starts_with("key"));
}

std::optional<DiskContents> contents_of(SimDisk& disk, const std::string& directory) try {
  return DiskReader(directory + "/parley.db", disk).read();
} catch (const storage::SqliteError&) {
  return std::nullopt;
}

std::string rot_key_in_run(SimDisk& disk, const DiskContents& contents, Random& random) {
  std::vector<std::pair<std::string, std::size_t>> places;
  for (const std::string& name : contents.runs) {
    const auto run = DecodedRun::of(name, disk.open(name, false)->written);
    for (std::size_t i = 0; run && i < run->entries.size(); ++i) {
      if (has_sort_key(run->entries[i].key))
        places.emplace_back(name, run->offset_of(run->entries[i].key_end - 1));
    }
  }
  if (places.empty()) return {};
  const auto& [name, offset] = places[random.below(places.size())];
  ++disk.open(name, false)->written[offset];
  return name;
}

}  // namespace

bool rot_key_in_journal(SimDisk& disk, const std::string& directory, ByteView key, char bits) {
  bool is_done = false;
  if (const Connection connection = open_for_rot(directory)) {
    const Statement rows =
        prepare(connection, "SELECT number, entries FROM journal ORDER BY 1 DESC");
    // The head of an entry ends with the check of its key, and four more bytes.
    ByteWriter check;
    check.number(static_cast<std::uint32_t>(hash64(key)));
    while (rows && sqlite3_step(rows.get()) == SQLITE_ROW) {
      Bytes entries(static_cast<const char*>(sqlite3_column_blob(rows.get(), 1)),
                    static_cast<std::size_t>(sqlite3_column_bytes(rows.get(), 1)));
      const std::size_t at = entries.rfind(check.bytes());
      if (at == Bytes::npos || entries.compare(at + 8, key.size(), key) != 0) continue;
      char& hit = entries[at + 7 + key.size()];
      hit = static_cast<char>(hit ^ bits);
      const Statement put = prepare(connection, "UPDATE journal SET entries=?2 WHERE number=?1");
      sqlite3_bind_int64(put.get(), 1, sqlite3_column_int64(rows.get(), 0));
      sqlite3_bind_blob(put.get(), 2, entries.data(), static_cast<int>(entries.size()),
                        SQLITE_STATIC);
      sqlite3_reset(rows.get());
      is_done = sqlite3_step(put.get()) == SQLITE_DONE;
      break;
    }
  }
  disk.kill();
  return is_done;
}

std::string rot_sort_key(SimDisk& disk, const std::string& directory, Random& random) {
  auto faults = std::exchange(disk.faults, {});
  const DiskContents contents = contents_of(disk, directory).value_or(DiskContents{});
  std::vector<Bytes> unflushed;
  for (const auto& [number, commit] : contents.journal) {
    for (const auto& [key, copy] : commit) {
      if (has_sort_key(key) && number > contents.marks[key.token >> 58])
        unflushed.push_back(key.key);
    }
  }
  std::string name;
  if (unflushed.empty() || random.below(3) == 0) {
    name = rot_key_in_run(disk, contents, random);
  } else {
    const Bytes& key = unflushed[random.below(unflushed.size())];
    // Low bits often make it the key of a neighbour.
    if (rot_key_in_journal(disk, directory, key, static_cast<char>(1 + random.below(15))))
      name = "parley.db";
  }
  disk.kill();
  disk.faults = std::move(faults);
  return name;
}

bool rot_record(SimDisk& disk, Random& random) {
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

}  // namespace parley::sim
