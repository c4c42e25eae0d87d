// Which disks of a run have lost what they held, and when: from then on they do not bear out what
// was said of them before. Nothing else is excused. What holds after each of the faults:
//
// - A node that was never struck only learns: what it once had durably it has for good, so every
//   claim about it can be held against it, whatever became of the others.
// - `wipe`, `old-copy`: what was said of this node to a call that began before is void; the disk's
//   new life knows nothing of it. To a call that began later it has spoken in the new life, from
//   what is on its disk now.
// - `damage`: the same of its last strike, as each strike takes what was there. But rot may lie
//   unseen while the store's caches are sound: such a record answers, and whoever opens the file
//   finds it damaged, or cannot read the page. So that, and no more, is excused for ever.
// - `copies`: while a copy of its disk may have the node's place, the same of all that is said of
// it.
// - `leave`: the same of a node that has left, whose disk is emptied. But what it had lasts.
// - `recover`: half of the disks or more are gone at once, and with them what a majority had. Calls
//   that began before promise nothing any more, but for what a node that is left had. That
//   spares a key of which most owners are known to be left.
// - With one replica, each of these does to the node's keys what `recover` does to all.
// - What a node gave back, since it does not own it any more, is with the owners.
// - An ok write lasts if one replica that had it durably has not lost it, since in the end it is
//   merged into all. What a majority acked has such a one: one machine of a run is struck.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "base/units.h"

namespace parley::sim {

// Whether a loss may have undone what a call on some key did, if that call began at this time.
using LostSince = std::function<bool(Instant begun)>;
inline bool never_lost(Instant) { return false; }

class Losses {
 public:
  void lost(const std::string& address, Instant now) { last_[address] = lost_[address] = now; }
  void left(const std::string& address, Instant now) { last_[address] = now; }

  void erased(const std::string& address, const std::string& key, Instant now) {
    erased_[{address, key}] = now;
  }
  // May this node have had the key when the call began, and have given it back since?
  bool gave_back(const std::string& address, const std::string& key, Instant begun) const {
    const auto found = erased_.find({address, key});
    return found != erased_.end() && begun <= found->second;
  }

  // Leaving is no loss.
  bool none() const { return lost_.empty(); }
  bool any_since(Instant begun) const {
    return std::ranges::any_of(lost_, [begun](const auto& loss) { return begun <= loss.second; });
  }
  bool is_lost(const std::string& address, Instant begun) const {
    const auto found = lost_.find(address);
    return found != lost_.end() && begun <= found->second;
  }
  bool has(const std::string& address) const { return last_.contains(address); }
  // A copy may be the node now, and have on a disk of its own what is said of it.
  bool is_away(const std::string& address) const { return reach(address, Instant::max()); }
  // May what it said to a call that began then be true, and its disk not show it?
  bool reach(const std::string& address, Instant begun) const {
    const auto found = last_.find(address);
    return found != last_.end() && begun <= found->second;
  }

 private:
  std::map<std::string, Instant> last_;  // its last strike, or when it left
  std::map<std::string, Instant> lost_;  // its last strike
  std::map<std::pair<std::string, std::string>, Instant> erased_;
};

}  // namespace parley::sim
