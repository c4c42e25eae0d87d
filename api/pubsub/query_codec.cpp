#include "api/pubsub/query_codec.h"

#include "base/codec.h"
#include "base/glob.h"

namespace parley::api::pubsub {

Bytes encode_query(const Query& query) {
  ByteWriter out;
  out.number(static_cast<std::uint8_t>(query.match));
  out.sized(query.pattern);
  out.number(static_cast<std::uint32_t>(query.scopes.size()));
  for (const KeyspaceId& id : query.scopes) out.raw(id.view());
  out.number(static_cast<std::uint32_t>(query.names.size()));
  for (const Bytes& name : query.names) out.sized(name);
  return out.take();
}

Result<Query> decode_query(ByteView bytes) {
  ByteReader in(bytes);
  Query query{static_cast<Match>(in.number<std::uint8_t>())};
  query.pattern = in.sized();
  for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left) {
    if (const auto id = KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId::octets))))
      query.scopes.insert(*id);
  }
  for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left)
    query.names.emplace_hint(query.names.end(), in.sized());
  if (in.ok() && query.match <= Match::Shard && query.pattern.size() <= Glob::kBytesMost)
    return query;
  return invalid("the question about subscriptions is malformed");
}

Bytes encode_counts(const Counts& counts) {
  ByteWriter out;
  out.number(static_cast<std::uint32_t>(counts.size()));
  for (const auto& [name, count] : counts) {
    out.sized(name);
    out.number(static_cast<std::uint32_t>(count));
  }
  return out.take();
}

Result<Counts> decode_counts(ByteView bytes) {
  ByteReader in(bytes);
  Counts counts;
  for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left) {
    const ByteView name = in.sized();
    counts.emplace_hint(counts.end(), name, in.number<std::uint32_t>());
  }
  if (in.ok()) return counts;
  return invalid("the counts of subscribers are malformed");
}

}  // namespace parley::api::pubsub
