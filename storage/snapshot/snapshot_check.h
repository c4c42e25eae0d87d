// Judges a copy of a machine's snapshot, without a store and without changing it. Calls block.
//
// A snapshot of 0.5.0 has no list. There the manifests say which runs it needs, and the layout says
// which further nodes.
#pragma once

#include "storage/salvage/salvage.h"
#include "storage/snapshot/snapshot_list.h"

namespace parley::storage {

// Gives the numbers of the machine's further nodes, from the named values of its first one.
using FurtherNodes = std::function<std::vector<std::uint32_t>(const NamedValues&)>;

struct SnapshotReport {
  std::optional<SnapshotList> list;
  NamedValues named;  // of the first node; empty: they were not read
  // What is wrong with each file, such as "is missing". Empty: the copy has passed.
  std::map<std::string, std::string> faults;
};

enum class CheckDepth : bool { Sizes, Contents };

// A database that is being written anew has the marker's name too, and is empty only at first.
bool is_marked_unopened(const DataFiles& copy);

// Errors: NotFound if the directory has nothing of a snapshot at its top, or if a node has run on
// it. InvalidArgument if a file cannot be read. `read_file` is as in ClosedDirectory.
Result<SnapshotReport> check_snapshot(const DataFiles& copy, const FurtherNodes& further_nodes,
                                      CheckDepth depth, ReadFile read_file = read_present_format);

// The path of a snapshot in a folder below this directory; empty: there is none, or a node has run
// on the directory. It looks at a bounded number of folders.
std::string find_nested_snapshot(const DataFiles& directory);

}  // namespace parley::storage
