// What a restore does to a keyspace, and what it writes of a row. Pure.
#pragma once

#include "tools/cli/backup/manifest.h"
#include "tools/cli/transfer/import_plan.h"

namespace parley::cli::backup {

// With this factor, unless it is 0. Levels that are numbers are lowered to fit it.
client::KeyspaceSettings settings_with_factor(client::KeyspaceSettings saved, std::uint32_t factor);

// What TargetStep::Alter makes of that keyspace.
client::KeyspaceSettings altered_settings(const client::KeyspaceInfo& keyspace,
                                          client::KeyspaceSettings saved);

// 0 for a word, such as "quorum".
std::uint32_t number_of_level(const std::string& level);
// "the separator /", or "no separator".
std::string separator_phrase(const std::string& separator);

struct TargetState {
  const client::KeyspaceInfo* keyspace = nullptr;  // null: it does not exist
  bool has_other_keys = false;                     // than those of this restore
  bool merges = false;                             // --missing or --replace
};
enum class TargetStep : std::uint8_t { Create, Alter, Keep };
// InvalidArgument: why the keyspace `saved` cannot go there, and what to do.
Result<TargetStep> plan_target(const std::string& saved, const client::KeyspaceSettings& settings,
                               const TargetState& target);

// As plan_import(), whose op-ids depend on what the key holds. Here they depend on `restore_id`, so
// a sibling that an interrupted run left on a single replica is not doubled by the next run.
ImportStep plan_row(const Row& row, const client::ReadResult& there, const ImportTerms& terms,
                    ByteView restore_id);

}  // namespace parley::cli::backup
