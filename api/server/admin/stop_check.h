// The driver of Admin.canStop: every member checks its links, and api/doctor/can_stop.h judges.
#pragma once

#include "api/server/admin/cluster_admin.h"
#include "api/server/admin/link_check.h"
#include "api/server/peer_rounds.h"

namespace parley::api {

// `admin` owns `rounds` and `links`.
void check_stop(ClusterAdmin& admin, PeerRounds& rounds, LinkCheck& links,
                const membership::View& view, const client::StopQuestion& question,
                Duration timeout, const ClusterAdmin::Done<client::StopVerdict>& done);

}  // namespace parley::api
