// StopCheck: the driver of Admin.canStop. Every member calls all others now, and
// api/doctor/can_stop.h judges what they report. The table of links (membership/link_table.h) would
// not do, since it waits to be sure that a link is broken, and this needs proof that one works.
#pragma once

#include "api/admin/cluster_admin.h"
#include "membership/peers.h"

namespace parley::api {

class StopCheck {
 public:
  StopCheck(runtime::Loop& loop, runtime::Rpc& rpc, std::function<membership::ViewPtr()> view);

  // `admin` has to outlive this object. `done` never comes inside the call.
  void check(ClusterAdmin& admin, const membership::View& view,
             const client::StopQuestion& question, Duration timeout,
             const ClusterAdmin::Done<client::StopVerdict>& done);

 private:
  void check_links(const runtime::RpcRequest& in, const std::vector<NodeId>& nodes,
                   const ClusterAdmin::Done<std::vector<NodeId>>& done);

  runtime::Loop& loop_;
  const std::function<membership::ViewPtr()> view_;
  membership::Peers peers_;
};

}  // namespace parley::api
