// The users of a backup: how they are read from one cluster, and added to another. A restore never
// changes a user that is there, so it cannot undo a revocation.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/backup/backup_args.h"
#include "tools/cli/backup/cluster_calls.h"
#include "tools/cli/backup/manifest.h"
#include "tools/cli/backup/warnings.h"

namespace parley::cli::backup {

bool is_secured(client::Client& client, const CommandLine& line);
// Errors name --users as their cause.
Result<client::Gathered<client::SavedUser>> ask_for_users(client::Client& client,
                                                          Patience& patience);

class RestoreUsers {
 public:
  RestoreUsers(Patience& patience, const RestoreArgs& args, Warnings& warnings)
      : patience_(patience), args_(args), warnings_(warnings) {}

  // Changes nothing. `manifest` must stay.
  Status plan(client::Client& client, const Manifest& manifest);
  // The keyspaces have to exist by now. A dry run only counts.
  Status add(client::Client& client);

  bool has_begun() const { return has_begun_; }  // the cluster may have changed
  bool differ() const { return !differing_.empty(); }
  std::string text() const;
  Json json() const;

 private:
  client::User with_restored_rights(client::User user);
  void compare(const client::SavedUser& wanted);
  void note_difference(const std::string& name, const std::string& text);

  Patience& patience_;
  const RestoreArgs& args_;
  Warnings& warnings_;
  const Manifest* manifest_ = nullptr;
  std::vector<client::SavedUser> present_;
  std::vector<std::string> added_, unchanged_, differing_;
  bool has_begun_ = false;
};

}  // namespace parley::cli::backup
