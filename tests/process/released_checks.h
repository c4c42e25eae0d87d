// These checks read what released_writes.sh has written, with the programs that the cluster uses.
#pragma once

#include <string>

#include "tests/process/secured_cluster.h"

namespace parley::process_test::everything {

// Runs commands that may call the functions of released_writes.sh and released_features.sh, and
// returns their output.
std::string run_script(const SecuredCluster& cluster, const std::string& commands);

// It is 4 if the folder has the writes for 0.4.0.
int minor_version(const SecuredCluster& cluster);

// Node i is stopped. Its directory has runs and key files, and by itself all values of `default`.
void check_directory(const SecuredCluster& cluster, std::size_t i);
// An export holds these.
void check_values_of_default(const SecuredCluster& cluster);
// So it does the features of the kind "exported". Without a kind, all features are checked.
void check_features(const SecuredCluster& cluster, const std::string& kind = "");
// The library continues the session whose token keep_release.sh has saved, from 0.6.0 on.
void check_session_goes_on(const SecuredCluster& cluster);
// The cluster is new, and its folder has the backup, which is restored with its users.
void check_backup_restores(const SecuredCluster& cluster);
// The three nodes are stopped. Each is started on its snapshot, which exists from 0.5.0 on.
void check_snapshot_restores(SecuredCluster& cluster);
// The three nodes run. All is read, and then changed with the saved contexts and tokens.
void check_and_change(const SecuredCluster& cluster);
// The changes of check_and_change() are there.
void check_changed(const SecuredCluster& cluster);
// Both machines of the cluster with centres are launched.
void check_centres(const SecuredCluster& cluster);
// No node has logged damage, or that it gave up its data.
void check_nothing_rebuilt(SecuredCluster& cluster);

}  // namespace parley::process_test::everything
