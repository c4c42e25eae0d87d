// StoreAdmin: what an operator can ask of the files of an open store. Loop only.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "storage/store.h"

namespace parley::storage {

struct CompactionProgress {
  bool is_done = false;
  std::uint64_t done_bytes = 0, total_bytes = 0;  // of the runs that it replaces
  std::string waits_for = {};                     // for people; empty: nothing
  bool has_kept_database = false;                 // parley.db was too large to be written anew
};

// Something in the data directory that has records, and is no part of the store.
struct SideFolder {
  enum class Kind : std::uint8_t {
    Snapshot,
    UnfinishedSnapshot,
    AbortedJoin,  // of a further node that has never owned a key
    Other,        // what a salvage, a purge or a node that left has set aside
  };
  Kind kind = Kind::Other;
  std::string name;  // of a snapshot
  std::string path;
  std::uint64_t bytes = 0;
  std::uint64_t held_bytes = 0;  // those that it does not share with the store
  WallTime made = {};
  Bytes marker = {};  // of an aborted join
  // Those of `held_bytes` that no folder before it in the list shares. They can be summed.
  std::uint64_t added_bytes = 0;
};

// A snapshot is unfinished until all members have theirs. Its token tells it from that of another
// command with the same name.
struct SnapshotId {
  std::string name;
  std::uint32_t token = 0;
};

// Changes one named value in a snapshot, and leaves the store's own as it is. `edit` is called on
// another thread, and only if the value is there and sound.
struct NamedEdit {
  Bytes name;
  std::function<Bytes(ByteView)> edit;
};

class StoreAdmin {
 public:
  virtual ~StoreAdmin() = default;

  // The first call with an id begins to rewrite the files, so that none has what was replaced or
  // erased before it. Later ones tell how far that is. Errors: those of may_compact().
  virtual Result<CompactionProgress> compact(std::uint64_t id) = 0;
  // DiskFull: snapshots share too much of the files.
  virtual Status may_compact() const = 0;
  // The live data, by estimate.
  virtual std::map<KeyspaceNumber, std::uint64_t> keyspace_bytes() const = 0;

  // A snapshot has all commits that ended before the call. The nodes of a machine share its folder,
  // so only the first one renames, removes and lists that. Errors: Exists, DiskFull, Overloaded,
  // and Unavailable with what the system says.
  // Unless it fails first, `begun` tells when it is fixed, so that it takes no later commit.
  virtual void take_snapshot(const SnapshotId& id, NamedEdit edit, std::function<void()> begun,
                             Completion<Done> done) = 0;
  virtual void finish_snapshot(const SnapshotId& id, Completion<Done> done) = 0;
  // Only the one with this token, or with the token 0 all of this name. False: there was none.
  virtual void remove_snapshot(const SnapshotId& id, Completion<bool> done) = 0;

  virtual void list_folders(Completion<std::vector<SideFolder>> done) = 0;
  // As last listed. A directory that is watched is listed every few seconds.
  virtual const std::vector<SideFolder>& folders() const = 0;
  virtual void on_folders_listed(std::function<void()> listener) = 0;
  // For a further node that is about to end: its folder will be listed as AbortedJoin.
  virtual void mark_aborted_join(ByteView marker) = 0;
  // Removes such a folder. One that is kept loses only its marker, and so stays for good.
  virtual void settle_aborted_join(const SideFolder& folder, bool keeps, Completion<Done> done) = 0;
};

// Of a snapshot.
Status check_snapshot_name(const std::string& name);

}  // namespace parley::storage
