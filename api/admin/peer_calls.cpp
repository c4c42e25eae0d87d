#include "api/admin/peer_calls.h"

#include "api/schema/client_codec.h"
#include "base/codec.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api {

Bytes encode_drop_request(const std::optional<NodeId>& target) {
  return write_flat<peer_schema::DropRequest>([&target](auto out) {
    if (target) out.setTarget(client::data_of(target->view()));
  });
}

Result<std::optional<NodeId>> decode_drop_request(ByteView bytes) {
  const auto read = [](auto in) -> Result<std::optional<NodeId>> {
    const auto target = NodeId::from_bytes(client::view_of(in.getTarget()));
    if (!target && in.getTarget().size() > 0) return malformed_peer_message();
    return target;
  };
  return runtime::read_flat<peer_schema::DropRequest>(bytes, read, malformed_peer_message);
}

Bytes encode_change_request(const RingOrder& order) {
  return write_flat<peer_schema::ChangeRequest>([&order](auto out) {
    out.setWhat(static_cast<std::uint8_t>(order.word));
    out.setRack(client::text_for(order.rack));
    out.setVnodes(order.vnodes);
  });
}

Result<RingOrder> decode_change_request(ByteView bytes) {
  const auto read = [](auto in) -> Result<RingOrder> {
    const RingWord word{in.getWhat()};
    const bool is_known = word == RingWord::Tell || word == RingWord::Leave ||
                          word == RingWord::Stay || word == RingWord::Shift ||
                          word == RingWord::Undo;
    if (!is_known) return malformed_peer_message();
    return RingOrder{word, {}, client::text_of(in.getRack()), in.getVnodes()};
  };
  return runtime::read_flat<peer_schema::ChangeRequest>(bytes, read, malformed_peer_message);
}

Bytes encode_taken_request(const Done&) {
  return write_flat<peer_schema::TakenRequest>([](auto) {});
}

Bytes encode_size_list(const std::vector<std::uint32_t>& numbers) {
  ByteWriter out;
  out.number(static_cast<std::uint32_t>(numbers.size()));
  for (const std::uint32_t number : numbers) out.number(number);
  return out.take();
}

Result<std::vector<std::uint32_t>> decode_size_list(ByteView bytes) {
  ByteReader in(bytes);
  const auto count = in.number<std::uint32_t>();
  if (count > membership::kMaxKeyspaces + membership::kMaxTrash)
    return invalid("too many keyspaces");
  std::vector<std::uint32_t> numbers(count);
  for (std::uint32_t& number : numbers) number = in.number<std::uint32_t>();
  if (!in.ok()) return invalid("malformed list of keyspaces");
  return numbers;
}

Bytes encode_compaction_id(const std::uint64_t& id) {
  ByteWriter out;
  out.number(id);
  return out.take();
}

Result<std::uint64_t> decode_compaction_id(ByteView bytes) {
  ByteReader in(bytes);
  const auto id = in.number<std::uint64_t>();
  return in.ok() ? Result<std::uint64_t>(id) : invalid("malformed request to compact");
}

Bytes encode_snapshot_request(const SnapshotRequest& request) {
  ByteWriter out;
  out.number(static_cast<std::uint8_t>(request.action));
  out.number(request.id.token);
  out.sized(request.id.name);
  for (const auto& [node, mark] : request.commits) {
    out.raw(node.view());
    out.number(mark.nonce);
    out.number(mark.commits);
  }
  return out.take();
}

Result<SnapshotRequest> decode_snapshot_request(ByteView bytes) {
  ByteReader in(bytes);
  SnapshotRequest request{SnapshotAction{in.number<std::uint8_t>()}};
  request.id.token = in.number<std::uint32_t>();
  request.id.name = in.sized();
  while (in.ok() && in.left() > 0) {
    const auto node = NodeId::from_bytes(in.raw(sizeof(NodeId)));
    const membership::BootMark mark{in.number<std::uint64_t>(), in.number<std::uint64_t>()};
    if (node) request.commits[*node] = mark;
  }
  using enum SnapshotAction;
  const bool is_known =
      request.action == List || (request.action >= Finish && request.action <= Complete);
  if (in.ok() && is_known) return request;
  return invalid("malformed request about snapshots");
}

Bytes encode_snapshot_marks(const SnapshotMarks& marks) {
  ByteWriter out;
  for (const std::uint64_t mark : {marks.ring, marks.purge_stage, marks.purge_fence})
    out.number(mark);
  return out.take();
}

Result<SnapshotMarks> decode_snapshot_marks(ByteView bytes) {
  ByteReader in(bytes);
  const SnapshotMarks marks{in.number<std::uint64_t>(), in.number<std::uint64_t>(),
                            in.number<std::uint64_t>()};
  return in.ok() ? Result<SnapshotMarks>(marks) : invalid("malformed report of a snapshot");
}

bool has_known_kinds(const std::vector<PeerRingEvent>& events) {
  return std::ranges::all_of(
      events, [](const auto& event) { return event.what <= client::RingEventKind::Shifted; });
}

bool has_valid_limit(const ConflictQuestion& question) {
  return question.max_rows > 0 && question.max_rows <= kMaxConflictRows;
}

bool has_no_empty_key(const ConflictPart& part) {
  return std::ranges::none_of(part.rows, [](const auto& row) { return row.key.empty(); });
}

}  // namespace parley::api
