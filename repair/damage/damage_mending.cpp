#include "repair/damage/damage_mending.h"

#include "base/check.h"

namespace parley::repair {

DamageMending::DamageMending(std::size_t owners)
    : others_(owners - 1), needed_(owners - (owners / 2 + 1) + 1) {
  PARLEY_CHECK(owners > 0);
}

void DamageMending::answered(const replication::VersionSet& set) {
  ++answered_;
  merged_.merge(set);
}

void DamageMending::damaged() { ++damaged_; }

void DamageMending::silent() { ++silent_; }

DamageMending::Step DamageMending::step() const {
  const std::size_t left = others_ - (answered_ + damaged_ + silent_);
  const bool all = silent_ == 0;
  if (!all && answered_ + left < needed_) return Step::TryAgain;
  // Those that still may speak may know writes that fewer than a majority acked: wait for them.
  if (left > 0) return Step::Wait;
  // The record may have given a promise that only its leader knows of.
  if (!all && merged_.serial() != nullptr) return Step::TryAgain;
  if (!merged_.empty()) return answered_ < needed_ ? Step::MendInDoubt : Step::Mend;
  // The silent ones may hold a write that fewer than a majority acked.
  return all ? Step::Lost : Step::TryAgain;
}

}  // namespace parley::repair
