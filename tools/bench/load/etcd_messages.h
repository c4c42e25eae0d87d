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

// Puts the value if the key was last changed at this revision, and reads the key otherwise. A
// revision is kept as its varint; an empty one demands that the key is absent.
Bytes etcd_txn(ByteView key, ByteView value, ByteView revision);
struct EtcdTxnResult {
  bool succeeded = false;
  ByteView revision;  // of the key now
};
EtcdTxnResult etcd_txn_result(ByteView answer);

}  // namespace parley::bench
