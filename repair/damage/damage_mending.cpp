#include "repair/damage/damage_mending.h"

#include "base/check.h"

namespace parley::repair {

DamageMending::DamageMending(std::size_t owners, std::size_t remote, bool needs_all)
    : local_left_(owners - 1),
      remote_left_(remote),
      needed_(owners - (owners / 2 + 1) + 1),
      needs_all_(needs_all) {
  PARLEY_CHECK(owners > 0);
}

void DamageMending::answered(const replication::VersionSet& set, bool is_remote) {
  count(is_remote);
  if (!is_remote) ++answered_;
  merged_.merge(set);
}

void DamageMending::damaged(bool is_remote) { count(is_remote); }

void DamageMending::silent(bool is_remote) {
  count(is_remote);
  has_silent_ = true;
}

DamageMending::Step DamageMending::step() const {
  const std::size_t left = local_left_ + remote_left_;
  const bool all = !has_silent_;
  if (!all && (needs_all_ || answered_ + local_left_ < needed_)) return Step::TryAgain;
  // Those that still may speak may know writes that fewer than a majority acked: wait for them.
  if (left > 0) return Step::Wait;
  // The record may have given a promise that only its leader knows of.
  if (!all && merged_.serial() != nullptr) return Step::TryAgain;
  if (!merged_.empty()) return answered_ < needed_ ? Step::MendInDoubt : Step::Mend;
  // The silent ones may hold a write that fewer than a majority acked.
  return all ? Step::Lost : Step::TryAgain;
}

}  // namespace parley::repair
