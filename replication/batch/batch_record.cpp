#include "replication/batch/batch_record.h"

#include "base/codec.h"
#include "base/hash.h"
#include "replication/expiry/touch.h"
#include "replication/version/batch_dot.h"
#include "replication/version/cleared.h"
#include "replication/version/write_context.h"

namespace parley::replication {
namespace {

constexpr std::uint8_t kBatchFormat = 1;

template <typename Id>
Id read_batch_id(ByteReader& in) {
  return Id::from_bytes(in.raw(sizeof(Id))).value_or(Id{});
}

}  // namespace

Bytes BatchRecord::encode() const {
  ByteWriter out;
  out.number(kBatchFormat);
  out.raw(digest.view());
  out.number(static_cast<std::uint64_t>(begun.millis));
  out.number(static_cast<std::uint64_t>(needed_until.millis));
  for (const Write& write : writes) {
    out.raw(write.keyspace.view());
    out.number(write.number);
    out.sized(write.key);
    out.sized(write.set);
    out.number(static_cast<std::uint8_t>(write.is_delete));
  }
  return out.take();
}

Result<BatchRecord> BatchRecord::decode(ByteView bytes) {
  ByteReader in(bytes);
  const auto read_time = [&in] {
    return WallTime{static_cast<std::int64_t>(in.number<std::uint64_t>())};
  };
  const bool has_format = in.number<std::uint8_t>() == kBatchFormat;
  BatchRecord record{read_batch_id<OpId>(in), read_time(), read_time()};
  while (in.ok() && in.left() > 0) {
    record.writes.push_back({read_batch_id<KeyspaceId>(in), in.number<storage::KeyspaceNumber>(),
                             Bytes(in.sized()), Bytes(in.sized()), in.number<std::uint8_t>() != 0});
  }
  if (has_format && in.ok()) return record;
  return Error{ErrorCode::Unsupported,
               "this version of Parley cannot read the record of the batch"};
}

OpId batch_digest(const std::vector<WriteRequest>& writes, const membership::View& view) {
  ByteWriter all;
  for (const WriteRequest& write : writes) {
    // The keyspace may be truncated, or get another TTL, before a retry.
    const membership::KeyspaceRecord& keyspace = *view.keyspace(write.keyspace);
    const bool has_default_ttl = write.value && write.expiry.millis == keyspace.ttl_ms;
    all.raw(keyspace.rights_id().view());
    all.sized(write.key);
    all.number(write.value ? hash64(*write.value) : static_cast<std::uint64_t>(write.touch));
    all.number(static_cast<std::uint8_t>(write.type));
    all.number(static_cast<std::uint64_t>(has_default_ttl ? -1 : write.expiry.millis));
  }
  const Bytes digest = sha256(all.bytes());
  ByteReader in(digest);
  return read_batch_id<OpId>(in);
}

namespace {

// The stamp has to be above that of every earlier batch, whatever their clocks said.
VersionSet with_touch_dot(VersionSet set, const Expiry& expiry, WallTime now) {
  touch_values(set, expiry_time(expiry, now), now,
               wall_of(set.context().counter(batch_touch_actor())));
  Stamp touched = 0;
  for (const Sibling& one : set.siblings()) {
    if (is_live(one, now)) touched = std::max(touched, expiry_item(one).touched);
  }
  set.add_unused_dot({batch_touch_actor(), touched});
  return set;
}

}  // namespace

BatchRecord::Write decide_batch_write(const WriteRequest& write,
                                      const membership::KeyspaceRecord& keyspace,
                                      const VersionSet& read, const BatchStamp& stamp,
                                      const ClearedPtr& cleared) {
  BatchRecord::Write out{keyspace.id, keyspace.number, write.key, {}};
  if (write.touch != Touch::No) {
    TouchDecision touch =
        decide_touch(read.serial() != nullptr ? read.serial()->proposal.set : read, Touch::Yes,
                     write.expiry, stamp.time);
    if (touch.step == TouchDecision::Step::Store)
      out.set = with_touch_dot(std::move(touch.set), write.expiry, stamp.time.now()).encode();
    if (touch.step != TouchDecision::Step::Delete) return out;
  }
  out.is_delete = !write.value;
  Sibling sibling{next_batch_dot(read.context(), stamp.time.date(), stamp.nonce), out.is_delete,
                  stamp.op, write.value.value_or(Bytes())};
  const WallTime expires = out.is_delete ? kNoExpiry : expiry_time(write.expiry, stamp.time.now());
  if (out.is_delete || expires != kNoExpiry)
    set_expiry_item(sibling, {next_stamp(stamp.time.date(), 0), expires});
  sibling.set_type(write.type);
  if (cleared) cleared->store_in(sibling, stamp.time.date());
  if (keyspace.conflict_rule == membership::ConflictRule::LastWriterWins)
    sibling.stamp = std::min(next_stamp(stamp.time.date(), read.stamp()), kStampMost);
  VersionSet set;
  set.write(whole_context(read), std::move(sibling));
  out.set = set.encode();
  return out;
}

Error batch_is_too_old() {
  return {ErrorCode::ClockSkew,
          "the batch's op-id is from before the last purge of tombstones: check the clock and the "
          "keys, and send a new batch if need be"};
}

Error of_write(std::size_t index, Error error) {
  error.message.insert(0, "write " + std::to_string(index + 1) + ": ");
  return error;
}

}  // namespace parley::replication
