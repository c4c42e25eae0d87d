#include "tests/sim/history/stamps.h"

#include <algorithm>
#include <iterator>

#include "replication/version/retry_log.h"

namespace parley::sim {

bool Stamps::add(const std::string& key, const replication::Sibling& sibling, bool minted) {
  Key& known = keys_[key];
  const Write write{sibling.stamp, sibling.dot, sibling.tombstone};
  known.ops[sibling.dot] = sibling.op;
  const auto [at, fresh] = known.by_dot.emplace(sibling.dot, write);
  if (!fresh && at->second == write) return true;
  if (!fresh && !minted) return false;
  if (!fresh) known.by_stamp.erase(at->second);
  at->second = write;
  known.by_stamp.insert(write);
  return true;
}

bool Stamps::knows(const std::string& key, const replication::Dot& dot) const {
  const auto known = keys_.find(key);
  return known != keys_.end() && known->second.by_dot.contains(dot);
}

const Stamps::Write* Stamps::latest(const std::string& key,
                                    const replication::VersionVector& context) const {
  const auto known = keys_.find(key);
  if (known == keys_.end()) return nullptr;
  const auto& all = known->second.by_stamp;
  for (auto at = all.rbegin(); at != all.rend(); ++at) {
    if (context.covers(at->dot)) return &*at;
  }
  return nullptr;
}

void Stamps::add_confirmed(const std::string& key, const replication::VersionVector& context) {
  if (context.retries() == nullptr) return;
  for (const replication::LoggedAttempt& one : context.retries()->attempts) {
    if (one.is_confirmed) keys_[key].confirmed[one.id.op].emplace(one.stamp, one.dot);
  }
}

Stamps::Write Stamps::lowest(const std::string& key,
                             const replication::VersionVector& context) const {
  const Write* top = latest(key, context);
  if (top == nullptr) return {};
  const Key& known = keys_.at(key);
  Write floor = *top;
  for (auto at = known.by_stamp.rbegin(); at != known.by_stamp.rend() && *at >= floor; ++at) {
    const auto confirmed = known.confirmed.find(known.ops.at(at->dot));
    if (confirmed == known.confirmed.end() || !context.covers(at->dot)) continue;
    const auto& [stamp, dot] = *confirmed->second.begin();
    floor = std::min(floor, Write{stamp, dot, at->tombstone});
  }
  return floor;
}

std::vector<Stamps::Write> Stamps::winners(const std::string& key,
                                           const replication::VersionVector& context) const {
  std::vector<Write> out;
  const Write floor = lowest(key, context);
  if (floor.stamp == 0) return out;
  const auto& all = keys_.at(key).by_stamp;
  std::copy_if(all.lower_bound(floor), all.end(), std::back_inserter(out),
               [&context](const Write& one) { return context.covers(one.dot); });
  return out;
}

bool Stamps::has_delete_after(const std::string& key, const Write& write) const {
  const auto known = keys_.find(key);
  if (known == keys_.end()) return false;
  const auto& all = known->second.by_stamp;
  return std::any_of(all.upper_bound(write), all.end(),
                     [](const Write& later) { return later.tombstone; });
}

bool Stamps::shows_latest(const std::string& key, const replication::VersionSet& set) const {
  if (set.empty()) return true;
  const auto& live = set.siblings();
  return live.size() == 1 &&
         std::ranges::count(winners(key, set.context()),
                            Write{live[0].stamp, live[0].dot, live[0].tombstone}) > 0;
}

std::string to_text(const Stamps::Write& write) {
  return to_text(write.dot) + " of stamp " + std::to_string(write.stamp) +
         (write.tombstone ? " (a delete)" : "");
}

}  // namespace parley::sim
