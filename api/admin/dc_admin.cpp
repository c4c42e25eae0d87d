#include "api/admin/dc_admin.h"

#include <algorithm>

#include "api/admin/dc_metrics.h"
#include "api/admin/dc_removal.h"
#include "api/admin/keyspace_admin.h"
#include "membership/layout/dc_edits.h"
#include "membership/layout/dc_labels.h"
#include "membership/layout/proposer.h"

namespace parley::api {

void DcAdmin::add(const std::string& name, const std::string& first, Duration timeout,
                  const std::function<void(Status)>& done) {
  const auto view = gossiper_.view();
  if (view == nullptr)
    return done(Error{ErrorCode::NotReady, "not a member of a cluster yet", 500});
  const auto edit = [view, name, first](membership::Layout& layout) {
    const Status meant = check_dc_labels(*view, layout, name, first);
    return meant ? membership::add_dc(layout, name, first) : meant;
  };
  gossiper_.layouts().propose({edit, time_to_agree(timeout)}, [done](const auto& layout) {
    done(layout ? Status(Done{}) : layout.error());
  });
}

void DcAdmin::remove(const client::DcRemoval& removal, Duration timeout,
                     const std::function<void(Result<client::DcPlan>)>& done) {
  const auto view = gossiper_.view();
  if (view == nullptr)
    return done(Error{ErrorCode::NotReady, "not a member of a cluster yet", 500});
  const auto plan = plan_dc_removal(*view, removal, change_state_());
  if (!plan || removal.action == client::DcAction::Plan) return done(plan);
  const auto edit = dc_removal_edit(*view, removal);
  if (!edit) return done(edit.error());
  const auto answer = [out = *plan, aborts = removal.action == client::DcAction::Abort,
                       done](const Result<membership::LayoutPtr>& layout) {
    if (!layout) return done(layout.error());
    client::DcPlan now = out;
    now.obstacle.clear();
    now.is_over = std::ranges::count((*layout)->dcs, now.dc, &membership::DataCentre::name) == 0;
    now.state = aborts || now.is_over ? "" : kDcRemovalBegun;
    done(std::move(now));
  };
  gossiper_.layouts().propose({*edit, time_to_agree(timeout)}, answer);
}

std::string DcAdmin::metrics() const {
  const auto view = gossiper_.view();
  return view != nullptr && view->has_dcs() ? dc_metrics(*view, repair_.status()) : "";
}

}  // namespace parley::api
