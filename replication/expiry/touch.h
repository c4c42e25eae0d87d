// What a touch makes of the version set that was read for it. Pure.
#pragma once

#include "replication/requests.h"
#include "replication/version/crdt_expiry.h"
#include "replication/version/purgeable.h"

namespace parley::replication {

struct TouchDecision {
  enum class Step : std::uint8_t {
    Nothing,
    Store,   // the set goes to all owners
    Delete,  // the time has passed. A delete has a dot of its own, so no other touch undoes it
    Refuse,  // it would shorten a life, which its rule forbids
  };
  Step step = Step::Nothing;
  Touched found;
  VersionSet set;
};

inline TouchDecision decide_touch(VersionSet read, Touch touch, const Expiry& expiry,
                                  WriteTime time, TouchRule rule = TouchRule::Confirmed) {
  const WallTime now = time.now(), mark = time.mark();
  TouchDecision out;
  // A purge may be erasing these, even if this node's clock has gone back.
  for (Sibling& one : read.siblings_to_edit()) {
    if (purge_time(one) <= mark) sweep_value(one);
  }
  std::vector<Sibling> live = live_siblings(read, now);
  out.found.values = static_cast<std::uint32_t>(live.size());
  for (const Sibling& one : read.siblings())
    out.found.had_expiry |= is_live(one, now) && expiry_item(one).expires != kNoExpiry;
  out.found.bytes = static_cast<std::uint32_t>(read.value_bytes());
  const WallTime expires = expiry_time(expiry, now);
  if (live.empty() && !(has_passed(expires, now) && has_expiry(read))) return out;
  if (!live.empty()) out.found.type = live.front().type();
  if (touch == Touch::AndGet && (live.size() > 1 || out.found.type != ValueType::String))
    return out;
  if (touch == Touch::AndGet && !live.empty()) out.found.value = std::move(live.front().value);
  const bool yields = rule == TouchRule::Yielding;
  if (yields && would_shorten(read, expires, now)) return {TouchDecision::Step::Refuse, {}, {}};
  out.step = has_passed(expires, now) ? TouchDecision::Step::Delete : TouchDecision::Step::Store;
  if (yields) {
    lengthen_values(read, expires, now);
  } else {
    touch_values(read, expires, now, mark);
  }
  out.set = std::move(read);
  return out;
}

}  // namespace parley::replication
