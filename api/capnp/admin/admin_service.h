// AdminService: the interface Admin of parley.capnp for one client connection. It admits each call,
// and runs its method from the table in admin_methods.h. A driver; loop thread only.
#pragma once

#include "api/admin/cluster_admin.h"
#include "api/capnp/call_guard.h"

namespace parley::api {

class AdminService final : public Guarded<schema::Admin> {
 public:
  AdminService(ClusterAdmin& admin, ServeStatePtr state, kv::CallerPtr caller)
      : Guarded(state, caller),
        admin_(admin),
        state_(std::move(state)),
        caller_(std::move(caller)) {}

 private:
  DispatchCallResult run_method(std::uint64_t interface_id, std::uint16_t number,
                                CallGuard::Context context) override;

  ClusterAdmin& admin_;
  const ServeStatePtr state_;
  const kv::CallerPtr caller_;
};

}  // namespace parley::api
