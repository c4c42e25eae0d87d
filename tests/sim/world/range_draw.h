// The ranges that clients ask for.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "api/client/client_requests.h"
#include "base/random.h"
#include "tests/sim/history/history.h"

namespace parley::sim {

// Pages have one to five rows. The bounds are at or beside those `keys` that have the prefix.
client::Range draw_range(const std::string& prefix, const std::vector<std::string>& keys,
                         Random& random);

// A get by a range of one row, so that the checkers of gets judge ranges too. An absent row has no
// context.
std::unique_ptr<client::ClientCall> row_call(Bytes key, client::ReadOptions options,
                                             Duration timeout,
                                             client::Then<client::ReadResult> done);

using ReadCall = decltype(&row_call);
// One read in three of a key in a partition is a row_call. For other keys nothing is drawn.
ReadCall draw_read_call(const History& history, const std::string& key, Random& random);

}  // namespace parley::sim
