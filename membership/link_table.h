// LinkTable: the members that are up, and to which this node cannot connect. Pure.
//
// A member is up as long as anybody hears from it, but requests go to it directly. So each node
// judges its own outgoing links. A link is broken once three attempts to connect have failed over
// five seconds, and none has succeeded. It works again once a connection has lasted for five
// seconds. Slow calls are no evidence, and no link breaks while its member is suspected, so neither
// load nor a member's death counts as a broken link. Nothing of this is gossiped or saved.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "membership/view.h"

namespace parley::membership {

struct LinkFailure {
  Generation generation = 0;  // of the member; its next boot begins without a verdict
  std::string reason = {};
  bool operator==(const LinkFailure&) const = default;
};
using BrokenLinks = std::map<NodeId, LinkFailure>;

class LinkTable {
 public:
  static constexpr int kMinFailures = 3;
  static constexpr Duration kSettleTime = 5s;

  // Forgets the members that have gone or restarted.
  void on_view(const View& view);
  // One of these two is to be told about once a second for each member that is up.
  void on_open(Instant now, const NodeId& node);
  void on_closed(const NodeId& node);
  void on_dial_failed(Instant now, const Member& member, const std::string& reason);

  bool has_failed(const NodeId& node) const { return links_.contains(node); }
  BrokenLinks broken() const;

 private:
  struct Link {
    LinkFailure failure;
    Instant first_failure;
    Incarnation incarnation = 0;  // at the last failure; it rises when a suspicion is refuted
    int failures = 0;
    bool is_broken = false;
    std::optional<Instant> works_at = {};  // if it is open by then
  };
  std::map<NodeId, Link> links_;  // only those that have failed
};

// The request of Verb::PeerLinks is such a list, and so is its answer.
Bytes encode_node_ids(const std::vector<NodeId>& nodes);
Result<std::vector<NodeId>> decode_node_ids(ByteView bytes);

}  // namespace parley::membership
