#include "membership/identity/boot_history.h"

#include <algorithm>

namespace parley::membership {

void add_boot(Boots& boots, Generation generation, const BootMark& mark) {
  std::uint64_t& commits = boots[{generation, mark.nonce}];
  commits = std::max(commits, mark.commits);
}

BootHistory BootHistory::at_start(const Start& start, const std::optional<SavedBoots>& saved) {
  const Generation untracked = saved ? saved->untracked : start.generation - 1;
  BootHistory history{start.generation, start.nonce, std::max(untracked, start.untracked)};
  // After a move the original may come back, and this disk has to wait for it if it had more
  // commits. So the counts then matter even during a rebuild.
  history.is_rebuilding = start.lacks_data && !start.has_moved;
  if (!saved) {
    // An empty disk that replaces a lost one will lack nothing of that one's boots when it serves.
    if (!start.lacks_data) history.untracked_commits = start.commits;
    return history;
  }
  history.untracked_commits =
      start.untracked > saved->untracked ? start.commits : saved->untracked_commits;
  history.boots = saved->boots;
  // The last boot has gone on committing since it saved the history.
  history.add(saved->last.first, {saved->last.second, start.commits});
  return history;
}

SavedBoots BootHistory::to_save(std::uint64_t commits) const {
  BootHistory all = *this;
  all.add(generation, {nonce, commits});
  return {untracked, untracked_commits, {generation, nonce}, std::move(all.boots)};
}

bool BootHistory::includes(Generation boot, const BootMark& known) const {
  if (boot == generation) return known.nonce == 0 || known.nonce == nonce;
  if (boot > generation) return false;
  if (boot <= untracked && known.commits <= untracked_commits) return true;
  for (auto at = boots.lower_bound({boot, 0}); at != boots.end() && at->first.first == boot; ++at) {
    const std::uint64_t its_nonce = at->first.second;
    const bool same = known.nonce == 0 || its_nonce == 0 || known.nonce == its_nonce;
    const bool has_all = is_rebuilding || known.commits <= at->second;
    if (same && has_all) return true;
  }
  return false;
}

void BootHistory::add(Generation boot, const BootMark& mark) {
  add_boot(boots, boot, mark);
  if (boots.size() > kMaxBoots) boots.erase(boots.begin());
}

}  // namespace parley::membership
