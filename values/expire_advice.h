// What refusals say to somebody who may have tried to give a CRDT an expiry. The node that refuses
// does not know through which port the request came, so the text has the spelling of each.
#pragma once

namespace parley::values {

inline constexpr const char* kExpireAdvice =
    "To set the TTL of a counter, CRDT set or map, use expire by itself and without a condition: "
    "parley expire KEY 1h, expire() in the libraries, PATCH with ?ttl=1h over HTTP, or EXPIRE "
    "outside MULTI and scripts on the Redis port";

}  // namespace parley::values
