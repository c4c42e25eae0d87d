// What a restore tells the operator besides its counts, each with its cure. Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/backup/generations.h"

namespace parley::cli::backup {

// Older generations that have keys which `chosen` lacks.
std::vector<std::string> loss_notes(const Generations& all, const Manifest& chosen);

// The settings that differ from `other`, as flags of `parley keyspace`: "--rf 3 --ttl never".
std::string settings_flags(const client::KeyspaceSettings& settings,
                           const client::KeyspaceSettings* other = nullptr);
// Empty: the settings are as saved.
std::vector<std::string> settings_notes(const std::string& keyspace,
                                        const client::KeyspaceSettings& saved,
                                        const client::KeyspaceSettings& present);

// Who cannot use the keyspace `target`, which has another id than `saved` had.
std::vector<std::string> rights_notes(const SavedKeyspace& saved, const std::string& target,
                                      const std::vector<client::User>& users,
                                      const std::vector<client::KeyspaceInfo>& trash);

// Says if a keyspace is `placed` in other centres than it was saved in, or than it has at
// `present`.
std::vector<std::string> placement_notes(const std::string& keyspace,
                                         const client::KeyspaceSettings& saved,
                                         const client::KeyspaceSettings& placed,
                                         const std::vector<client::DcFactor>& present);

}  // namespace parley::cli::backup
