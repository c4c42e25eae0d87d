// RestoreTargets: plans the keyspaces of a restore, gives them their settings, and names what is
// not as it was saved. Driver of plan_target() and restore_notes.h.
#pragma once

#include "tools/cli/backup/cluster_calls.h"
#include "tools/cli/backup/keyspace_loader.h"
#include "tools/cli/backup/restore_mark.h"
#include "tools/cli/backup/warnings.h"

namespace parley::cli::backup {

struct Target {
  const SavedKeyspace* saved = nullptr;
  std::string name;
  client::KeyspaceSettings settings;
  TargetStep step = TargetStep::Create;
  client::KeyspaceInfo keyspace = {};  // once it exists
  RestoreMark mark = {};
  RestoredKeys counts = {};
};

Error in_keyspace(const Target& target, const Error& error);

class RestoreTargets {
 public:
  RestoreTargets(client::Client& client, Patience& patience, const RestoreArgs& args,
                 Warnings& warnings)
      : client_(client), patience_(patience), args_(args), warnings_(warnings) {}

  // Changes nothing. `manifest` must stay.
  Status plan(const Manifest& manifest, const client::KeyspaceList& present, const OwnMarks& marks);
  Status prepare();
  // Comes after the keys, and warns of each difference. A dry run tells of those that would remain.
  Status compare(client::Client& any_node);

  std::vector<Target>& all() { return targets_; }
  std::string level() const { return usable_dcs_.empty() ? "quorum" : args_.level; }
  bool sets_redis_compat() const { return sets_redis_compat_; }
  // Redis clients would write to database 0 when they mean another.
  bool mixes_databases() const { return mixes_databases_; }
  bool has_begun() const { return has_begun_; }  // the cluster may have changed

 private:
  Status find_usable_dcs(const client::KeyspaceList& present);
  Status place(Target& target, const client::KeyspaceList& present) const;
  Result<bool> has_keys(const std::string& keyspace);
  Result<client::KeyspaceInfo> apply_settings(const Target& target);
  void warn_of_copies(client::Client& any_node);
  void warn_of_redis_compat(bool is_on);
  void warn_of_rights(client::Client& any_node, const client::KeyspaceList& present);

  client::Client& client_;
  Patience& patience_;
  const RestoreArgs& args_;
  Warnings& warnings_;
  std::vector<Target> targets_;
  std::vector<std::string> usable_dcs_;  // that have nodes
  bool is_whole_ = false, had_redis_compat_ = false;
  bool sets_redis_compat_ = false, mixes_databases_ = false, has_begun_ = false;
};

}  // namespace parley::cli::backup
