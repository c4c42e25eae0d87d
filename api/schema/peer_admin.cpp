#include "api/schema/peer_admin.h"

#include <capnp/message.h>

#include "api/schema/client_codec.h"
#include "api/schema/field_codec.h"
#include "api/schema/peer_admin.capnp.h"
#include "runtime/kj/flat_message.h"

namespace parley::api {

using client::data_of;
using client::view_of;

namespace {

Error malformed() {
  return {ErrorCode::InvalidArgument, "malformed peer administration message", 0};
}

template <typename Message, typename Read>
auto read_flat(ByteView bytes, Read read) {
  return runtime::read_flat<Message>(bytes, read, [](const char*) { return malformed(); });
}

template <typename Message, typename Fill>
Bytes write_flat(Fill fill) {
  capnp::word scratch[64] = {};
  capnp::MallocMessageBuilder message(scratch);
  fill(message.initRoot<Message>());
  return runtime::flat_bytes(message);
}

}  // namespace

Bytes encode_hint_totals(const std::vector<PeerHintTotal>& totals) {
  return write_flat<peer_schema::HintsReply>([&totals](auto out) {
    wire::write_list(totals, out.initTotals(client::count(totals.size())));
  });
}

Result<std::vector<PeerHintTotal>> decode_hint_totals(ByteView bytes) {
  using Out = Result<std::vector<PeerHintTotal>>;
  return read_flat<peer_schema::HintsReply>(bytes, [](auto in) -> Out {
    if (in.getTotals().size() > kPeerRowsMost) return malformed();
    return wire::read_list<PeerHintTotal>(in.getTotals());
  });
}

Bytes encode_drop_request(const std::optional<NodeId>& target) {
  return write_flat<peer_schema::DropRequest>([&target](auto out) {
    if (target) out.setTarget(data_of(target->view()));
  });
}

Result<std::optional<NodeId>> decode_drop_request(ByteView bytes) {
  using Out = Result<std::optional<NodeId>>;
  return read_flat<peer_schema::DropRequest>(bytes, [](auto in) -> Out {
    if (in.getTarget().size() == 0) return std::optional<NodeId>{};
    const auto target = NodeId::from_bytes(view_of(in.getTarget()));
    if (!target) return malformed();
    return target;
  });
}

Bytes encode_drop_reply(std::uint64_t dropped) {
  return write_flat<peer_schema::DropReply>([dropped](auto out) { out.setDropped(dropped); });
}

Result<std::uint64_t> decode_drop_reply(ByteView bytes) {
  return read_flat<peer_schema::DropReply>(
      bytes, [](auto in) -> Result<std::uint64_t> { return in.getDropped(); });
}

Bytes encode_repair_request(bool wait) {
  return write_flat<peer_schema::RepairRequest>([wait](auto out) { out.setWait(wait); });
}

Result<bool> decode_repair_request(ByteView bytes) {
  return read_flat<peer_schema::RepairRequest>(
      bytes, [](auto in) -> Result<bool> { return in.getWait(); });
}

Bytes encode_repair_reply(std::uint64_t keys) {
  return write_flat<peer_schema::RepairReply>([keys](auto out) { out.setKeys(keys); });
}

Result<std::uint64_t> decode_repair_reply(ByteView bytes) {
  return read_flat<peer_schema::RepairReply>(
      bytes, [](auto in) -> Result<std::uint64_t> { return in.getKeys(); });
}

Bytes encode_sync_rows(const std::vector<PeerSyncRow>& rows) {
  return write_flat<peer_schema::RepairStatusReply>(
      [&rows](auto out) { wire::write_list(rows, out.initRows(client::count(rows.size()))); });
}

Result<std::vector<PeerSyncRow>> decode_sync_rows(ByteView bytes) {
  using Out = Result<std::vector<PeerSyncRow>>;
  return read_flat<peer_schema::RepairStatusReply>(bytes, [](auto in) -> Out {
    if (in.getRows().size() > kPeerRowsMost) return malformed();
    return wire::read_list<PeerSyncRow>(in.getRows());
  });
}

Bytes encode_change_request(const RingOrder& order) {
  return write_flat<peer_schema::ChangeRequest>([&order](auto out) {
    out.setWhat(static_cast<std::uint8_t>(order.word));
    out.setRack(client::text_for(order.rack));
    out.setVnodes(order.vnodes);
  });
}

Result<RingOrder> decode_change_request(ByteView bytes) {
  return read_flat<peer_schema::ChangeRequest>(bytes, [](auto in) -> Result<RingOrder> {
    const RingWord word{in.getWhat()};
    const bool is_known = word == RingWord::Tell || word == RingWord::Leave ||
                          word == RingWord::Stay || word == RingWord::Shift ||
                          word == RingWord::Undo;
    if (!is_known) return malformed();
    return RingOrder{word, {}, client::text_of(in.getRack()), in.getVnodes()};
  });
}

Bytes encode_change_reply(const std::string& state) {
  return write_flat<peer_schema::ChangeReply>(
      [&state](auto out) { out.setState(client::text_for(state)); });
}

Result<std::string> decode_change_reply(ByteView bytes) {
  return read_flat<peer_schema::ChangeReply>(
      bytes, [](auto in) -> Result<std::string> { return client::text_of(in.getState()); });
}

Bytes encode_taken_request(std::uint64_t change) {
  return write_flat<peer_schema::TakenRequest>([change](auto out) { out.setChange(change); });
}

Result<std::uint64_t> decode_taken_request(ByteView bytes) {
  return read_flat<peer_schema::TakenRequest>(
      bytes, [](auto in) -> Result<std::uint64_t> { return in.getChange(); });
}

Bytes encode_taken_reply(const PeerTaken& taken) {
  return write_flat<peer_schema::TakenReply>(
      [&taken](auto out) { wire::write_fields(taken, out); });
}

Result<PeerTaken> decode_taken_reply(ByteView bytes) {
  return read_flat<peer_schema::TakenReply>(
      bytes, [](auto in) -> Result<PeerTaken> { return wire::read_fields<PeerTaken>(in); });
}

Bytes encode_ring_events(const std::vector<PeerRingEvent>& events) {
  return write_flat<peer_schema::RingHistoryReply>([&events](auto out) {
    wire::write_list(events, out.initRows(client::count(events.size())));
  });
}

Result<std::vector<PeerRingEvent>> decode_ring_events(ByteView bytes) {
  using Out = Result<std::vector<PeerRingEvent>>;
  return read_flat<peer_schema::RingHistoryReply>(bytes, [](auto in) -> Out {
    if (in.getRows().size() > kRingEventsMost) return malformed();
    auto events = wire::read_list<PeerRingEvent>(in.getRows());
    for (const PeerRingEvent& event : events) {
      if (event.what > client::RingEventKind::Shifted) return malformed();
    }
    return events;
  });
}

Bytes encode_load_reply(const PeerLoad& load) {
  return write_flat<peer_schema::LoadReply>([&load](auto out) { wire::write_fields(load, out); });
}

Result<PeerLoad> decode_load_reply(ByteView bytes) {
  return read_flat<peer_schema::LoadReply>(bytes, [](auto in) -> Result<PeerLoad> {
    if (in.getWaiting().size() + in.getBrokenLinks().size() + in.getConditions().size() >
        kPeerRowsMost)
      return malformed();
    return wire::read_fields<PeerLoad>(in);
  });
}

Bytes encode_conflict_question(const ConflictQuestion& question) {
  return write_flat<peer_schema::ConflictsRequest>(
      [&question](auto out) { wire::write_fields(question, out); });
}

Result<ConflictQuestion> decode_conflict_question(ByteView bytes) {
  return read_flat<peer_schema::ConflictsRequest>(bytes, [](auto in) -> Result<ConflictQuestion> {
    if (in.getRowsMost() == 0 || in.getRowsMost() > kConflictRowsMost) return malformed();
    return wire::read_fields<ConflictQuestion>(in);
  });
}

Bytes encode_conflict_part(const ConflictPart& part) {
  return write_flat<peer_schema::ConflictsReply>(
      [&part](auto out) { wire::write_fields(part, out); });
}

Result<ConflictPart> decode_conflict_part(ByteView bytes) {
  return read_flat<peer_schema::ConflictsReply>(bytes, [](auto in) -> Result<ConflictPart> {
    if (in.getRows().size() > kConflictRowsMost) return malformed();
    auto part = wire::read_fields<ConflictPart>(in);
    for (const FoundConflict& row : part.rows) {
      if (row.key.empty()) return malformed();
    }
    return part;
  });
}

}  // namespace parley::api
