// WriteProbe: the driver of /readyz?for=writes. It learns from the status which members cannot
// store writes, and level_probe.h judges the level without them. Probes need no login, so they
// share one status for a while. Loop thread only.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "api/admin/cluster_admin.h"
#include "base/lifetime.h"
#include "membership/view.h"
#include "runtime/loop.h"

namespace parley::node {

class WriteProbe {
 public:
  WriteProbe(runtime::Loop& loop, api::ClusterAdmin& admin,
             std::function<membership::ViewPtr()> view)
      : loop_(loop), admin_(admin), view_(std::move(view)) {}

  // Without a level only this node's own disk counts. `done` may come inside the call.
  void probe(const std::string& keyspace, const std::string& level,
             const std::function<void(Status)>& done);

 private:
  void on_status(const Result<client::ClusterStatus>& status);
  Status judge(const std::string& keyspace, const std::string& level) const;

  runtime::Loop& loop_;
  api::ClusterAdmin& admin_;
  const std::function<membership::ViewPtr()> view_;
  std::set<NodeId> unwritable_;
  Status own_ = Done{};
  Instant fresh_until_ = Instant::min();
  std::vector<std::function<void()>> waiting_;  // for the status that is under way
  Lifetime lifetime_;
};

}  // namespace parley::node
