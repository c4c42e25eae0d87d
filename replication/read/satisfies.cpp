#include "replication/read/satisfies.h"

#include <algorithm>

#include "replication/version/context_token.h"
#include "replication/version/retry_log.h"

namespace parley::replication {
namespace {

bool has_seen(const VersionSet& set, const CausalContext& token) {
  const auto is_covered = [&set](const Dot& dot) { return set.context().covers(dot); };
  return set.context().covers(token.vector) && std::ranges::all_of(token.own_dots, is_covered);
}

bool has_attempt_with(const VersionSet& set, Stamp stamp) {
  const RetryLog* log = set.context().retries();
  return log != nullptr && std::ranges::count(log->attempts, stamp, &LoggedAttempt::stamp) > 0;
}

}  // namespace

Result<std::vector<CausalContext>> open_at_least(ByteView cluster_key, const KeyspaceId& keyspace,
                                                 ByteView key, std::span<const Bytes> tokens) {
  if (const Status valid = check_at_least(tokens); !valid) return valid.error();
  std::vector<CausalContext> opened;
  for (const Bytes& token : tokens) {
    if (token.empty()) continue;
    auto context = open_context(cluster_key, keyspace, key, token);
    if (!context) {
      return Error{ErrorCode::BadContext,
                   context.error().message +
                       ", in at-least; if the keyspace was truncated or made anew, leave it out"};
    }
    opened.push_back(std::move(*context));
  }
  return opened;
}

// The stamp of a retried write may still fall (version/retry_log.h). So a greater one proves
// nothing, and a lower one will do if it is what has become of the token's.
bool satisfies(const VersionSet& set, const CausalContext& token) {
  if (set.stamp() < token.stamp && !has_attempt_with(set, token.stamp)) return false;
  if (token.stamp != 0 && set.stamp() > token.stamp && !has_retried_sibling(set)) return true;
  return has_seen(set, token);
}

bool satisfies(const VersionSet& set, std::span<const CausalContext> tokens) {
  return std::ranges::all_of(tokens, [&set](const auto& token) { return satisfies(set, token); });
}

}  // namespace parley::replication
