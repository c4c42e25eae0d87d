// What the removal of a data centre means, and the edit that begins or aborts it. The plan tries
// that same edit on a copy of the layout, so the two cannot disagree. Pure.
#pragma once

#include <string>

#include "api/schema/admin_rows.h"
#include "membership/layout/layout.h"

namespace parley::api {

inline constexpr const char* kDcRemovalBegun = "it has begun";

// `state` is that of the change under way. NotFound: there is no such centre.
Result<client::DcPlan> plan_dc_removal(const membership::View& view,
                                       const client::DcRemoval& removal, const std::string& state);

Result<membership::LayoutEdit> dc_removal_edit(const membership::View& view,
                                               const client::DcRemoval& removal);

}  // namespace parley::api
