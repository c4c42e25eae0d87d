// The messages of etcd's KV service that a load needs (etcdserverpb/rpc.proto), as gRPC frames
// them.
#pragma once

#include <optional>

#include "base/bytes.h"

namespace parley::bench {

Bytes etcd_put(ByteView key, ByteView value);
Bytes etcd_range(ByteView key, bool serializable);
// The first value in the answer to a range; nullopt: it has none, or is malformed.
std::optional<ByteView> etcd_value(ByteView answer);

}  // namespace parley::bench
