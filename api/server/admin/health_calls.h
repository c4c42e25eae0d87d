// HealthCalls: the calls of the Admin interface that tell what is wrong. Loop thread only.
#pragma once

#include "api/server/admin/admin_calls.h"

namespace parley::api {

class HealthCalls : public AdminCalls {
 public:
  using AdminCalls::AdminCalls;

  kj::Promise<void> doctor(DoctorContext context) override;
  kj::Promise<void> clearFinding(ClearFindingContext context) override;
  kj::Promise<void> canStop(CanStopContext context) override;
  kj::Promise<void> slowRequests(SlowRequestsContext context) override;
};

}  // namespace parley::api
