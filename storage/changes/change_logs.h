// ChangeLogs: for each keyspace with a feed, the keys whose records were written, in commit order.
// An entry is durable in the same commit as its record. Erasures are not logged. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "storage/store.h"

namespace parley::storage {

// A place between two entries. The default is the start of any log that began on an empty disk.
struct LogCursor {
  std::uint64_t offset = 0;  // about the bytes before it
  std::uint32_t chain = 0;   // a hash of them, which tells a lost or restored log
  bool operator==(const LogCursor&) const = default;
};

struct LogEntry {
  Bytes key;
  std::uint64_t fingerprint = 0;  // of the record
  LogCursor next;
};

struct LogPage {
  std::vector<LogEntry> entries = {};
  LogCursor next = {};
  bool is_last = false;
  bool is_lost = false;  // what follows the cursor is trimmed or damaged, or was in another log
};

inline constexpr std::size_t kLogPageEntries = 512;  // and up to a row more

// Pure; any thread. A record with the fingerprint 0 is not logged.
using FingerprintOf = std::uint64_t (*)(ByteView key, ByteView record);

struct WantedLogs {
  std::map<KeyspaceNumber, std::uint64_t> max_bytes;  // all other logs are deleted
  std::uint64_t seed = 0;                             // of new logs; never the same twice
  bool is_new_member = false;                         // it has had no other disk
};

class ChangeLogs {
 public:
  virtual ~ChangeLogs() = default;
  // Until then an entry has its record's digest. `changed` must not destroy the store.
  virtual void attach(FingerprintOf fingerprint_of, std::function<void()> changed) = 0;
  // Logs go on after a restart without this. True: call again, since there is more to delete.
  virtual void configure(WantedLogs wanted, Completion<bool> done) = 0;
  virtual bool was_ever_used() const = 0;
  virtual std::uint64_t bytes() const = 0;
  // Reads show the records of all entries up to there. nullopt: there is no such log.
  virtual std::optional<LogCursor> end(KeyspaceNumber keyspace) const = 0;
  // Of a log that exists. The caller bounds how many of these wait.
  virtual void list(KeyspaceNumber keyspace, LogCursor from, Bytes prefix,
                    Completion<LogPage> done) = 0;
};

}  // namespace parley::storage
