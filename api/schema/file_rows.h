// What the admin interface says of the nodes' files, as plain values (see admin_rows.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace parley::client {

struct CompactionRow {
  std::string node;  // its address
  bool is_done = false;
  std::uint64_t done_bytes = 0, total_bytes = 0;  // of the files that it replaces
  std::uint64_t disk_bytes = 0;                   // of all its files, now
  std::string waits_for = {};                     // for people; empty: nothing
  std::string refusal = {};                       // why it does not compact; empty: it does
  // Once it is done: files and folders of its data directory that may still have such bytes.
  std::vector<std::string> unchanged = {};
};

// The snapshot of one machine.
struct SnapshotRow {
  std::string name;
  std::string node = {};  // the machine's address
  std::string path = {};
  bool is_finished = false;     // false: it is being taken, or is what a failure has left
  std::int64_t made_at_ms = 0;  // since 1970
  std::uint64_t bytes = 0;
  std::uint64_t held_bytes = 0;  // those that it no longer shares with the live files
};

}  // namespace parley::client
