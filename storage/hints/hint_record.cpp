#include "storage/hints/hint_record.h"

#include "base/codec.h"
#include "base/hash.h"

namespace parley::storage {
namespace {

KeyspaceNumber hint_keyspace(ByteView target) {
  return kFirstHintKeyspace | static_cast<KeyspaceNumber>(hash64(target) % (1U << 30));
}

}  // namespace

RecordKey hint_record_key(const HintKey& key) {
  ByteWriter out(sizeof(NodeId) + sizeof(KeyspaceNumber) + key.record.key.size());
  out.raw(key.target.view());
  out.number(key.record.keyspace);
  out.raw(key.record.key);
  return {hint_keyspace(key.target.view()), key.record.token, out.take()};
}

std::optional<HintKey> hint_key_of(const KeyView& key) {
  if (!is_hint_keyspace(key.keyspace)) return std::nullopt;
  ByteReader in(key.key);
  const auto target = NodeId::from_bytes(in.raw(sizeof(NodeId)));
  const auto keyspace = in.number<KeyspaceNumber>();
  if (!in.ok() || !target || hint_keyspace(target->view()) != key.keyspace) return std::nullopt;
  return HintKey{*target, {keyspace, key.token, Bytes(in.raw(in.left()))}};
}

Bytes hint_record_value(const HintShare& share, ByteView set) {
  ByteWriter out(kHintHeadBytes + set.size());
  out.number(static_cast<std::uint64_t>(share.created.millis));
  out.number(static_cast<std::uint8_t>(share.sole));
  out.raw(set);
  return out.take();
}

HintShare hint_share_of(ByteView head, std::size_t value_bytes, WallTime opened) {
  if (head.size() < kHintHeadBytes) return {0, opened, false};
  ByteReader in(head);
  return {value_bytes - kHintHeadBytes,
          {static_cast<std::int64_t>(in.number<std::uint64_t>())},
          in.number<std::uint8_t>() != 0};
}

}  // namespace parley::storage
