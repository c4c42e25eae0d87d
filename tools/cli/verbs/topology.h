// What `parley status` says about a change of the ring.
#pragma once

#include <string>

#include "api/client.h"
#include "api/json/result_json.h"

namespace parley::cli {

api::Json change_json(const client::RingChange& change);
// Who or what changes.
std::string change_headline(const client::RingChange& change);
// One line: which node changes, how much is copied, and how long the rest takes.
std::string progress_text(const client::RingChange& change);

}  // namespace parley::cli
