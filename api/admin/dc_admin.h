// DcAdmin: adds and removes data centres, in the words of the client library. Each change is one
// proposal for the layout. `done` may come inside the call. Loop thread only.
#pragma once

#include <functional>
#include <string>

#include "api/schema/admin_rows.h"
#include "membership/driver/gossiper.h"
#include "repair/repair.h"

namespace parley::api {

class DcAdmin {
 public:
  // `change_state` says how far the change under way is.
  DcAdmin(membership::Gossiper& gossiper, repair::Repair& repair,
          std::function<std::string()> change_state)
      : gossiper_(gossiper), repair_(repair), change_state_(std::move(change_state)) {}

  void add(const std::string& name, const std::string& first, Duration timeout,
           const std::function<void(Status)>& done);
  void remove(const client::DcRemoval& removal, Duration timeout,
              const std::function<void(Result<client::DcPlan>)>& done);
  // As MetricRegistry::render() writes them. A cluster without centres has none.
  std::string metrics() const;

 private:
  membership::Gossiper& gossiper_;
  repair::Repair& repair_;
  const std::function<std::string()> change_state_;
};

}  // namespace parley::api
