// Facts: what one node knows of its cluster at one moment, in the words of the interface Admin.
// Whatever is left empty gives no finding, so a caller may supply only a part.
#pragma once

#include <memory>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/units.h"
#include "ring/ring.h"

namespace parley::api::doctor {

struct Facts {
  WallTime now;
  client::NodeInfo self;
  client::ClusterStatus status;  // has no nodes while the node asked is no member
  std::vector<client::GossipRow> gossip;
  client::Gathered<client::HintRow> hints;
  client::Gathered<client::RepairRow> repair;
  client::RingChange change;
  std::vector<client::KeyspaceInfo> live_keyspaces;
  std::shared_ptr<const ring::Ring> ring;
  std::string forked_with = {};  // the id of a member that has another layout of the same number
};

// Copies what a node says of itself into a StatusRow, or into the message that leads to one.
void copy_health(const auto& from, auto& to) {
  if constexpr (requires { from.ready; })
    to.not_ready = from.ready == "ready" ? "" : from.ready;
  else
    to.not_ready = from.not_ready;
  to.version = from.version;
  to.asked_name = from.asked_name;
  to.certificate_expires_ms = from.certificate_expires_ms;
  to.certificate_error = from.certificate_error;
}

}  // namespace parley::api::doctor
