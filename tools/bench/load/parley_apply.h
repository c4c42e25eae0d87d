// Compare-and-set and increments of a load, as KeyValue.apply carries them.
#pragma once

#include "api/schema/client_codec.h"
#include "tools/bench/load/wire.h"

namespace parley::bench {

// As the client library sends a first attempt.
void write_apply(const Request& request, const OpId& op, client::schema::Apply::Builder out);
// Sets the count, and the context to the key's version, also after a failed condition.
void read_applied(client::schema::ApplyResult::Reader result, Reply& reply);

}  // namespace parley::bench
