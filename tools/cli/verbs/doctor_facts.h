// The facts for a diagnosis, as far as the command line can gather them itself.
#pragma once

#include "api/client.h"
#include "api/doctor/facts.h"

namespace parley::cli {

api::doctor::Facts facts_of_status(client::ClusterStatus status);
// The node's account of itself, the status, the change, the hints and the keyspaces. NotReady: it
// is no member yet, and the message says what it waits for.
Result<api::doctor::Facts> facts_by_single_calls(client::Client& client);
// The ring stays null if it has changed since the status.
Status add_ring(client::Client& client, api::doctor::Facts& facts);

}  // namespace parley::cli
