// PageSealer: makes the context tokens of many keys of one keyspace. They have the effect of those
// of seal_context(), and a cheaper code.
#pragma once

#include <cstdint>

#include "base/crypto/siphash.h"
#include "base/ids.h"
#include "replication/version/version.h"

namespace parley::replication {

class PageSealer {
 public:
  static constexpr std::uint8_t kFormat = 2;

  PageSealer(ByteView cluster_key, const KeyspaceId& keyspace);
  // `context` and `rest` together are the bytes of encode_context().
  Bytes seal(ByteView key, ByteView context, ByteView rest = {});
  Bytes seal(ByteView key, const CausalContext& context);

 private:
  Bytes cluster_key_;
  KeyspaceId keyspace_;
  crypto::SipHash mac_;
};

}  // namespace parley::replication
