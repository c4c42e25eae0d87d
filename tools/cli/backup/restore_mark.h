// RestoreMark: a small file in the backup's directory, for each keyspace of an unfinished restore.
// It keeps its generation from being removed, leads the next run to that generation, and lets it
// into the keyspace although that has keys. It proves nothing about these keys, which may have
// changed since.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "tools/cli/backup/backup_args.h"
#include "tools/cli/backup/directory.h"

namespace parley::cli::backup {

struct RestoreMark {
  std::filesystem::path path;
  Bytes restore_id = {};  // random; empty: no key was written yet
  std::uint32_t parts_done = 0;
  // A mark of format 1 ends here, and has the rest in its name.
  std::uint64_t generation = 1;
  std::string cluster_id = {}, source = {}, target = {};
  std::string keyspace_id = {};  // empty: the target has yet to be created
  Bytes prefix = {};
  bool missing = false, replace = false;
  bool is_format_1 = false;  // not stored

  Status save() const;
  void remove() const;
};

// Damaged ones are left out.
Result<std::vector<RestoreMark>> read_marks(const Directory& directory);

// The marks that concern one command line and its cluster.
class OwnMarks {
 public:
  OwnMarks(const Directory& directory, const RestoreArgs& args, std::string cluster_id,
           const client::KeyspaceList& present, std::vector<RestoreMark> all);

  // That of the unfinished restore, or else the newest. InvalidArgument: the operator has to say.
  Result<std::uint64_t> generation() const;
  // Of any generation and options; or null.
  const RestoreMark* find(const std::string& source) const;
  // The one that was found, if this run goes on from it, and else a new one to take its place.
  RestoreMark mark_for(const std::string& source, std::uint64_t generation) const;

 private:
  RestoreMark new_mark(const std::string& source, std::uint64_t generation) const;
  void complete_format_1(RestoreMark& mark) const;
  bool is_current(const RestoreMark& mark) const;

  const Directory& directory_;
  const RestoreArgs& args_;
  const std::string cluster_id_;
  std::map<std::string, std::string> keyspace_ids_;
  std::vector<RestoreMark> marks_;
};

}  // namespace parley::cli::backup
