// The records that all members must come to share: a state-based CRDT of single-writer records,
// so that equal digests mean equal contents whatever order they came in. No time, no liveness.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "membership/layout/layout_news.h"
#include "membership/records/held_keyspace.h"
#include "membership/view.h"
#include "ring/ring_shelf.h"

namespace parley::membership {

class Records {
 public:
  // True when the record was newer than what was held. (generation, version) orders a node's
  // records; equal ones go by their bytes, so that all agree in the end.
  bool merge(const NodeRecord& record);
  bool merge(const HeldKeyspace& keyspace);

  // True when it is newer. The layout alone says who is a member, and every record has the layout's
  // place on the ring. Only a node that is not a member yet may have none.
  bool merge(const LayoutPtr& layout);
  const LayoutNews& layout_news() const { return layout_; }
  const LayoutPtr& layout() const { return layout_.layout; }
  // Whatever comes of this node next is newer.
  void forget_age(const NodeId& node);

  // Those that have left for ever too: whoever was away then must learn of it.
  const std::map<NodeId, NodeRecord>& nodes() const { return nodes_; }
  std::size_t member_count() const { return nodes_.size() - left_; }
  const std::map<KeyspaceId, HeldKeyspace>& keyspaces() const { return keyspaces_; }
  const NodeRecord* find(const NodeId& node) const;
  const std::shared_ptr<const ring::Ring>& ring() const;
  // nullptr: nobody joins, leaves or shifts.
  const std::shared_ptr<const ring::Change>& change() const;
  // Over all records, whatever their order of arrival. Never 0.
  std::uint64_t view_digest() const;
  std::vector<NodeRecord> all_nodes() const;
  std::vector<HeldKeyspace> all_keyspaces() const;

 private:
  bool merge_placed(const NodeRecord& told);

  std::map<NodeId, NodeRecord> nodes_;
  std::map<KeyspaceId, HeldKeyspace> keyspaces_;
  LayoutNews layout_;
  std::size_t left_ = 0;  // of nodes_
  std::uint64_t digest_sum_ = 0;
  // Made when first asked for: a thousand records that come together need one ring.
  void build_ring() const;
  mutable ring::RingShelf shelf_;
  mutable std::shared_ptr<const ring::Ring> ring_ = ring::Ring::build({});
  mutable std::shared_ptr<const ring::Change> change_;
  mutable bool ring_is_old_ = false;
};

}  // namespace parley::membership
