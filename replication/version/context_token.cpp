#include "replication/version/context_token.h"

#include "base/codec.h"
#include "base/hash.h"
#include "replication/version/cleared.h"
#include "replication/version/page_sealer.h"

namespace parley::replication {
namespace {

constexpr std::uint8_t kTokenFormat = 1;
// An ordinary token with its length, then a code and CausalContext::cleared. A session keeps only
// the inner token, which is short.
constexpr std::uint8_t kClearedTokenFormat = 5;
constexpr std::size_t kMacBytes = 16;
// Keeps these codes apart from anything else that the cluster key may authenticate.
constexpr ByteView kPurpose = "parley context token 1";

Bytes mac_of(ByteView cluster_key, const KeyspaceId& keyspace, ByteView key, ByteView context) {
  ByteWriter message(kPurpose.size() + 16 + 4 + key.size() + context.size());
  message.raw(kPurpose);
  message.raw(keyspace.view());
  // With its length: no two (key, context) pairs give one message.
  message.sized(key);
  message.raw(context);
  return mac128(cluster_key, message.bytes());
}

Error bad(const char* why) {
  return {ErrorCode::BadContext, std::string("bad context: ") + why, 0};
}

Bytes with_cleared(ByteView cluster_key, ByteView inner, ByteView cleared) {
  ByteWriter message;
  message.raw("parley context token 5");
  message.sized(inner);
  message.raw(cleared);
  ByteWriter out;
  out.number(kClearedTokenFormat);
  out.sized(inner);
  out.raw(mac128(cluster_key, message.bytes()));
  out.raw(cleared);
  return out.take();
}

Result<CausalContext> open_with_cleared(ByteView cluster_key, const KeyspaceId& keyspace,
                                        ByteView key, ByteView token) {
  ByteReader in(token.substr(sizeof(kClearedTokenFormat)));
  const ByteView inner = in.sized();
  in.raw(kMacBytes);
  const ByteView bytes = in.raw(in.left());
  if (!in.ok()) return bad("malformed (too short)");
  if (!equal_constant_time(token, with_cleared(cluster_key, inner, bytes)))
    return bad("not made by this cluster for this key");
  auto cleared = Cleared::decode(bytes);
  if (!cleared) return bad("malformed");
  Result<CausalContext> context = open_context(cluster_key, keyspace, key, inner);
  if (context) context->cleared = to_pointer(std::move(*cleared));
  return context;
}

}  // namespace

Bytes seal_context(ByteView cluster_key, const KeyspaceId& keyspace, ByteView key,
                   const CausalContext& context) {
  const Bytes body = encode_context(context);
  ByteWriter out(1 + kMacBytes + body.size());
  out.number(kTokenFormat);
  out.raw(mac_of(cluster_key, keyspace, key, body));
  out.raw(body);
  if (context.cleared) return with_cleared(cluster_key, out.bytes(), context.cleared->encode());
  return out.take();
}

Result<CausalContext> open_context(ByteView cluster_key, const KeyspaceId& keyspace, ByteView key,
                                   ByteView token) {
  if (token.size() > kContextTokenBytesMost) return bad("malformed (too long)");
  ByteReader in(token);
  const auto format = in.number<std::uint8_t>();
  const ByteView mac = in.raw(kMacBytes);
  if (!in.ok()) return bad("malformed (too short)");
  if (format == kClearedTokenFormat) return open_with_cleared(cluster_key, keyspace, key, token);
  if (format != kTokenFormat && format != PageSealer::kFormat)
    return bad("malformed (unknown format)");
  const ByteView body = in.raw(in.left());
  const bool is_authentic =
      format == kTokenFormat
          ? equal_constant_time(mac, mac_of(cluster_key, keyspace, key, body))
          : equal_constant_time(token, PageSealer(cluster_key, keyspace).seal(key, body));
  if (!is_authentic) return bad("not made by this cluster for this key");
  Result<CausalContext> context = decode_context(body);
  if (!context) return bad("malformed");
  return context;
}

}  // namespace parley::replication
