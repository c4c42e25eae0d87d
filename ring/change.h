// Change: nodes join the ring, leave it or shift on it, and what that means for everybody's data.
// The ring is the earlier one while the nodes that gain slots copy their data, and the later one in
// the hand-over. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>

#include "ring/ring.h"

namespace parley::ring {

class Change {
 public:
  using Build = std::function<std::shared_ptr<const Ring>(std::span<const RingRecord>)>;

  // The change of a layout, in which any number of nodes move; none if a factor changes or racks
  // are turned on. Its kind and node() are those of a lost node if there is one, and else of the
  // first that joins or leaves, or else shifts.
  static std::shared_ptr<const Change> of_all(std::span<const RingRecord> records, bool is_made,
                                              std::uint64_t id, const Build& build = Ring::build);

  const NodeId& node() const { return node_; }
  bool is_of_factor() const { return kind_ == Kind::Factor; }
  bool is_of_racks() const { return kind_ == Kind::Racks; }
  bool is_leave() const { return kind_ == Kind::Leave || is_removal(); }
  // A leave of a node that is lost: nothing can be had from it.
  bool is_removal() const { return kind_ == Kind::Removal; }
  // The node stays, with other slots or in another rack.
  bool is_shift() const { return kind_ == Kind::Shift; }
  // Only joiners gain slots, and nodes of their machines that shift to another lane.
  bool is_join() const { return kind_ == Kind::Join; }
  // The ring is the later one.
  bool is_made() const { return made_; }
  // Differs from that of every other change, and of every other step of this one. Never 0.
  std::uint64_t id() const { return id_; }
  const Ring& before() const { return *before_; }
  const Ring& after() const { return *after_; }

  bool will_own(const NodeId& node, Slot slot, Factors factors) const {
    return after_->owns(node, slot, factors);
  }

 private:
  enum class Kind : std::uint8_t { Join, Leave, Removal, Shift, Factor, Racks };

  NodeId node_;
  Kind kind_ = Kind::Join;
  bool made_ = false;
  std::uint64_t id_ = 0;
  std::shared_ptr<const Ring> before_, after_;
};

}  // namespace parley::ring
