// What commands see of a version set. Pure.
#pragma once

#include "base/hash.h"
#include "base/last_to_expire.h"
#include "replication/read/read_reply.h"
#include "replication/version/expiry.h"
#include "values/key_state.h"

namespace parley::replication {

inline values::KeyState key_state_of(ByteView key, const VersionSet& set, WallTime now) {
  values::KeyState state{key, now};
  for (const Sibling& one : set.siblings()) {
    const Dot& dot = one.dot;
    for (const std::uint64_t part :
         {dot.actor.epoch, dot.counter, expiry_item(one).touched, std::uint64_t{is_live(one, now)}})
      state.change_tag = hash64(dot.actor.storage.view(), state.change_tag + part);
  }
  std::vector<ReadValue> live = read_values(set, now, VersionForm::Full);
  if (live.empty()) return state;
  const ReadValue& last = last_to_expire(live);
  state.value = last.value;
  state.type = last.type;
  state.expires = last.expires;
  for (ReadValue& one : live) state.versions.push_back(std::move(one.version));
  return state;
}

}  // namespace parley::replication
