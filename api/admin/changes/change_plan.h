// What a change of the ring means for each node. Pure, but that it remembers what it worked out
// last: whoever waits for a change asks again and again. If the change is within one data
// centre, the plan names it, and its rows, copies and racks are those of that centre.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "api/schema/admin_rows.h"
#include "base/result.h"
#include "membership/view.h"
#include "ring/ring_shelf.h"
#include "ring/shares.h"
#include "ring/shift.h"

namespace parley::api {

class ChangePlanner {
 public:
  // They leave for good. `bytes_on_disk`: of them together. No plan says anything of its state.
  client::RingPlan leave(const membership::View& view, const std::vector<NodeId>& leavers,
                         std::uint64_t bytes_on_disk);
  // `bytes_on_disk`: of the node. Its further nodes shift too, and are among the other rows.
  client::RingPlan shift(const membership::View& view, const NodeId& node,
                         const ring::ShiftWish& wish, std::uint64_t bytes_on_disk);
  // How much nodes that cannot be asked have on their disks, if they are as full as this one.
  std::uint64_t likely_bytes(const membership::View& view, const std::vector<NodeId>& lost,
                             std::uint64_t bytes_here);
  // A new node. `bytes_here`: on the disk of this one.
  client::RingPlan join(const membership::View& view, const ring::ShiftWish& wish,
                        std::uint64_t bytes_here, ring::DcId dc = ring::kFirstDc);
  // Racks are turned on. Members that `racks` leaves out are taken to share one.
  client::RingPlan racks(const membership::View& view, const std::map<NodeId, std::string>& racks,
                         std::uint64_t bytes_here);

 private:
  using ByNode = std::map<NodeId, ring::Shares>;
  using Ring = std::shared_ptr<const ring::Ring>;

  const ByNode& shares(const Ring& before, const Ring& after, ring::Factors factors);
  // Summed over all keyspaces, which are taken to be of equal size.
  ByNode data_shares(const membership::View& view, const Ring& before, const Ring& after);

  ring::RingShelf shelf_;
  std::pair<Ring, Ring> compared_;
  std::map<ring::Factors, ByNode> shares_;
};

// By its address, with the port of clients or of peers where several nodes share it, or by its id.
// Of those at one address the ones that are up are meant, if any is; with `is_up` false those that
// are not. Errors: NotFound, and InvalidArgument if the text names nobody or more than one.
Result<NodeId> find_leaver(const membership::View& view, const std::string& text,
                           bool is_up = true);
// The same of several that are lost; each once.
Result<std::vector<NodeId>> find_lost(const membership::View& view,
                                      const std::vector<std::string>& texts);

// Can anybody have this weight, and stand in this rack?
Status check_wish(const ring::ShiftWish& wish);

}  // namespace parley::api
