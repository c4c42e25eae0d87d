// A put for which the node reads the key first, so that it replaces all values. It goes over HTTP,
// and the node chooses its op-id.
#pragma once

#include "api/client/client_requests.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {

// `key` is a full_key(). The result has the outcome and the version, and comes within the timeout.
// Without a value it is a delete.
void replace_put(fake::Node& from, const std::string& address, const std::string& key,
                 const std::optional<Bytes>& value, Duration timeout,
                 client::Then<client::WriteResult> done);

}  // namespace parley::sim
