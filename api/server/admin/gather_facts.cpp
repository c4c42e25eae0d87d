#include "api/server/admin/gather_facts.h"

#include <memory>
#include <optional>

namespace parley::api {

void gather_facts(ClusterAdmin& admin, Duration timeout, ClusterAdmin::Done<doctor::Facts> done) {
  struct Gathering {
    doctor::Facts facts;
    ClusterAdmin::Done<doctor::Facts> done;
    std::optional<Error> error = {};
    std::size_t left = 4;
  };
  const auto all = std::make_shared<Gathering>(Gathering{admin.own_facts(), std::move(done)});
  const auto into = [&all](auto* place) {
    return [all, place](auto answer) {
      if (answer)
        *place = std::move(*answer);
      else
        all->error = answer.error();
      if (--all->left > 0) return;
      all->error ? all->done(*all->error) : all->done(std::move(all->facts));
    };
  };
  admin.status(timeout, into(&all->facts.status));
  admin.hints(timeout, into(&all->facts.hints));
  admin.repair_status(timeout, into(&all->facts.repair));
  admin.ring_change(timeout, into(&all->facts.change));
}

}  // namespace parley::api
