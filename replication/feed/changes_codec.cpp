#include "replication/feed/changes_codec.h"

#include "base/codec.h"

namespace parley::replication {
namespace {

void write_log_cursor(ByteWriter& out, const storage::LogCursor& cursor) {
  out.number(cursor.offset);
  out.number(cursor.chain);
}

storage::LogCursor read_log_cursor(ByteReader& in) {
  return {in.number<std::uint64_t>(), in.number<std::uint32_t>()};
}

}  // namespace

// Both decoders ignore what a later version appends.
Bytes encode_changes_request(const ChangesRequest& request) {
  ByteWriter out;
  out.raw(request.keyspace.view());
  out.number(std::uint8_t{request.from.has_value()});
  if (request.from) write_log_cursor(out, *request.from);
  out.sized(request.prefix);
  out.number(std::uint8_t{request.waits});
  return out.take();
}

Result<ChangesRequest> decode_changes_request(ByteView bytes) {
  ByteReader in(bytes);
  ChangesRequest out{KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId))).value_or(KeyspaceId{})};
  if (in.number<std::uint8_t>() != 0) out.from = read_log_cursor(in);
  out.prefix = in.sized();
  out.waits = in.number<std::uint8_t>() != 0;
  if (!in.ok()) return invalid("malformed request for changes");
  return out;
}

Bytes encode_changes_reply(const ChangesReply& reply) {
  ByteWriter out;
  out.number(static_cast<std::uint64_t>(reply.horizon.millis));
  write_log_cursor(out, reply.page.next);
  out.number(std::uint8_t{reply.page.is_last});
  out.number(std::uint8_t{reply.page.is_lost});
  out.number(static_cast<std::uint16_t>(reply.page.entries.size()));
  for (const storage::LogEntry& entry : reply.page.entries) {
    out.sized(entry.key);
    out.number(entry.fingerprint);
    write_log_cursor(out, entry.next);
  }
  return out.take();
}

Result<ChangesReply> decode_changes_reply(ByteView bytes) {
  ByteReader in(bytes);
  ChangesReply out;
  out.horizon.millis = static_cast<std::int64_t>(in.number<std::uint64_t>());
  out.page.next = read_log_cursor(in);
  out.page.is_last = in.number<std::uint8_t>() != 0;
  out.page.is_lost = in.number<std::uint8_t>() != 0;
  out.page.entries.resize(in.number<std::uint16_t>());
  for (storage::LogEntry& entry : out.page.entries)
    entry = {Bytes(in.sized()), in.number<std::uint64_t>(), read_log_cursor(in)};
  if (!in.ok()) return invalid("malformed list of changes");
  return out;
}

}  // namespace parley::replication
