// What the status tells of a member's links and clock. Pure.
#pragma once

#include <algorithm>
#include <string>

#include "api/schema/peer_admin.h"
#include "membership/peers.h"

namespace parley::api {

inline std::vector<client::BrokenLink> broken_links(const membership::View* view) {
  std::vector<client::BrokenLink> out;
  if (view == nullptr) return out;
  for (const membership::Member& member : view->members) {
    if (member.is_link_broken)
      out.push_back(
          {to_text(member.record.node), to_text(member.record.peer()), member.link_failure});
  }
  return out;
}

// By node id. A clock was read at some time between `asked` and `answered`, so only what lies
// outside of these counts, and a slow answer is never taken for a wrong clock.
inline std::map<std::string, std::int64_t> clocks_ahead(
    const membership::Answers<PeerLoad>& answers, WallTime asked, WallTime answered) {
  std::map<std::string, std::int64_t> out;
  for (const auto& [node, load] : answers) {
    if (!load || load->wall.millis <= 0) continue;
    out[to_text(node)] = load->wall.millis - std::min(std::max(load->wall, asked), answered).millis;
  }
  return out;
}

}  // namespace parley::api
