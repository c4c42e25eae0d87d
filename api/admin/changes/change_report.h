// What the members tell of a change of the ring, put together for an operator. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/schema/admin_rows.h"
#include "api/schema/peer_admin.h"
#include "membership/peers.h"
#include "membership/view.h"

namespace parley::api {

// To be appended to the state of a change that waits for these nodes. Empty for none.
std::string full_disks_text(const std::vector<std::string>& addresses);

// `state`: what the driver of the change says. If it is empty, the answers tell.
client::RingChange change_report(const membership::View& view,
                                 const membership::Answers<PeerTaken>& answers,
                                 std::string state = {});

// Each event once, as the first one that saw it tells it; oldest first.
std::vector<client::RingEvent> history_report(
    const membership::Answers<std::vector<PeerRingEvent>>& answers, const membership::View& view);

}  // namespace parley::api
