#include "replication/version/page_sealer.h"

#include <algorithm>

#include "base/codec.h"
#include "base/hash.h"
#include "replication/version/context_token.h"

namespace parley::replication {

PageSealer::PageSealer(ByteView cluster_key, const KeyspaceId& keyspace)
    : cluster_key_(cluster_key),
      keyspace_(keyspace),
      mac_(mac128(cluster_key, Bytes("parley context token 2").append(keyspace.view()))) {}

Bytes PageSealer::seal(ByteView key, const CausalContext& context) {
  return context.cleared ? seal_context(cluster_key_, keyspace_, key, context)
                         : seal(key, encode_context(context));
}

// The message is laid out in the token's own buffer, and its end is cut off afterwards.
Bytes PageSealer::seal(ByteView key, ByteView context, ByteView rest) {
  constexpr crypto::SipHash::Tag kBlank{};
  constexpr std::size_t kHead = sizeof(kFormat) + kBlank.size();
  const std::size_t size = kHead + context.size() + rest.size();
  ByteWriter out(size + key.size() + sizeof(std::uint32_t));
  out.number(kFormat);
  out.raw({kBlank.data(), kBlank.size()});
  out.raw(context);
  out.raw(rest);
  out.raw(key);
  out.number(static_cast<std::uint32_t>(key.size()));
  Bytes token = out.take();
  std::ranges::copy(mac_.tag_of(ByteView(token).substr(kHead)), token.data() + sizeof(kFormat));
  token.resize(size);
  return token;
}

}  // namespace parley::replication
