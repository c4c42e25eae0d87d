// etcd's protocol for a load generator: KV.Put, KV.Txn and KV.Range, by gRPC over HTTP/2.
#pragma once

#include <memory>

#include "tools/bench/load/wire.h"

namespace parley::bench {

// `serializable`: a read is answered by the member alone, and is not linearizable.
// Null: this build has no nghttp2.
std::unique_ptr<Wire> etcd_wire(bool serializable);

}  // namespace parley::bench
