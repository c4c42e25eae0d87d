#include "membership/identity/lineage.h"

#include <algorithm>

namespace parley::membership {

namespace {

constexpr std::size_t kToldMost = 1024;

}  // namespace

bool Lineage::holds(Generation life, const LifeMark& known) const {
  if (life == generation) return known.nonce == 0 || known.nonce == nonce;
  if (life > generation) return false;
  if (life <= settled && known.commits <= settled_commits) return true;
  for (auto at = told.lower_bound({life, 0}); at != told.end() && at->first.first == life; ++at) {
    const std::uint64_t its_nonce = at->first.second;
    const bool same = known.nonce == 0 || its_nonce == 0 || known.nonce == its_nonce;
    const bool has_all = rebuilding || known.commits <= at->second;
    if (same && has_all) return true;
  }
  return false;
}

void Lineage::add(Generation life, const LifeMark& mark) {
  add_life(told, life, mark);
  if (told.size() > kToldMost) told.erase(told.begin());
}

void add_life(Lineage::Lives& lives, Generation life, const LifeMark& mark) {
  std::uint64_t& commits = lives[{life, mark.nonce}];
  commits = std::max(commits, mark.commits);
}

}  // namespace parley::membership
