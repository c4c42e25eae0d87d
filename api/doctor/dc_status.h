// The state of each data centre, and how far it is behind the others. `parley dc status`, the
// doctor and the console all ask here. Pure.
#pragma once

#include <string>

#include "api/doctor/facts.h"

namespace parley::api::doctor {

client::DcStatus dc_status(const Facts& facts);

inline bool is_unreachable(const client::DcRow& dc) { return dc.nodes > 0 && dc.nodes_up == 0; }
// "0.4 s", "12 s", or "over 5 min" if it is not known.
std::string lag_text(const client::DcLag& lag);

}  // namespace parley::api::doctor
