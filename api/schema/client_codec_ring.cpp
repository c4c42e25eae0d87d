// What client_codec.h has about changes of the ring: field by field.
#include "api/schema/client_codec.h"

namespace parley::client {

void write_struct(const RingOrder& in, schema::RingOrder::Builder out) {
  out.setWord(static_cast<schema::RingOrder::Word>(in.word));
  write_texts(in.nodes, out.initNodes(static_cast<unsigned>(in.nodes.size())));
  out.setRack(text_for(in.rack));
  out.setVnodes(in.vnodes);
  out.setRing(text_for(in.ring));
}

std::optional<RingOrder> read_struct(schema::RingOrder::Reader in) {
  const auto word = static_cast<std::uint16_t>(in.getWord());
  if (word > static_cast<std::uint16_t>(RingWord::Undo)) return std::nullopt;
  return RingOrder{RingWord{static_cast<std::uint8_t>(word)}, read_texts(in.getNodes()),
                   text_of(in.getRack()), in.getVnodes(), text_of(in.getRing())};
}

void write_struct(const RingPlanRow& in, schema::RingPlan::Row::Builder out) {
  out.setAddress(text_for(in.address));
  out.setNode(text_for(in.node));
  out.setServes(in.serves);
  out.setOwns(in.owns);
  out.setOwnsAfter(in.owns_after);
  out.setGainsBytes(in.gains_bytes);
  out.setLosesBytes(in.loses_bytes);
}

RingPlanRow read_struct(schema::RingPlan::Row::Reader in) {
  return {text_of(in.getAddress()), text_of(in.getNode()), in.getServes(),    in.getOwns(),
          in.getOwnsAfter(),        in.getGainsBytes(),    in.getLosesBytes()};
}

void write_struct(const RingPlanKeyspace& in, schema::RingPlan::Keyspace::Builder out) {
  out.setName(text_for(in.name));
  out.setCopies(in.copies);
  out.setCopiesAfter(in.copies_after);
  out.setLostMost(in.lost_most);
  out.setLostAll(in.lost_all);
}

RingPlanKeyspace read_struct(schema::RingPlan::Keyspace::Reader in) {
  return {text_of(in.getName()), in.getCopies(), in.getCopiesAfter(), in.getLostMost(),
          in.getLostAll()};
}

void write_struct(const RingPlan& in, schema::RingPlan::Builder out) {
  out.setAddress(text_for(in.address));
  out.setNode(text_for(in.node));
  out.setState(text_for(in.state));
  write_rows(in.others, out.initOthers(static_cast<unsigned>(in.others.size())));
  out.setCopies(in.copies);
  out.setCopiesAfter(in.copies_after);
  out.setMoving(text_for(in.moving));
  write_struct(in.own, out.initOwn());
  out.setIsOver(in.is_over);
  out.setLostSome(in.lost_some);
  out.setLostMost(in.lost_most);
  out.setLostAll(in.lost_all);
  out.setRing(text_for(in.ring));
  out.setObstacle(text_for(in.obstacle));
  out.setRacks(in.racks);
  out.setRacksAfter(in.racks_after);
  out.setHasLayout(in.has_layout);
  write_rows(in.keyspaces, out.initKeyspaces(count(in.keyspaces.size())));
}

RingPlan read_struct(schema::RingPlan::Reader in) {
  RingPlan out;
  out.address = text_of(in.getAddress());
  out.node = text_of(in.getNode());
  out.state = text_of(in.getState());
  out.others = read_rows<RingPlanRow>(in.getOthers());
  out.copies = in.getCopies();
  out.copies_after = in.getCopiesAfter();
  out.moving = text_of(in.getMoving());
  out.own = read_struct(in.getOwn());
  out.is_over = in.getIsOver();
  out.lost_some = in.getLostSome();
  out.lost_most = in.getLostMost();
  out.lost_all = in.getLostAll();
  out.ring = text_of(in.getRing());
  out.obstacle = text_of(in.getObstacle());
  out.racks = in.getRacks();
  out.racks_after = in.getRacksAfter();
  out.has_layout = in.getHasLayout();
  out.keyspaces = read_rows<RingPlanKeyspace>(in.getKeyspaces());
  return out;
}

void write_struct(const RingChangeRow& in, schema::RingChange::Row::Builder out) {
  out.setAddress(text_for(in.address));
  out.setNode(text_for(in.node));
  out.setGains(in.gains);
  out.setCopied(in.copied);
  out.setHasAll(in.has_all);
}

RingChangeRow read_struct(schema::RingChange::Row::Reader in) {
  return {text_of(in.getAddress()), text_of(in.getNode()), in.getGains(), in.getCopied(),
          in.getHasAll()};
}

// Those who did not answer travel beside it.
void write_struct(const RingChange& in, schema::RingChange::Builder out) {
  out.setKind(static_cast<schema::RingChange::Kind>(in.kind));
  out.setAddress(text_for(in.address));
  out.setNode(text_for(in.node));
  out.setState(text_for(in.state));
  out.setIsLast(in.is_last);
  out.setCopied(in.copied);
  out.setLeftMs(in.left_ms);
  out.setCanEnd(in.can_end);
  write_rows(in.rows, out.initRows(static_cast<unsigned>(in.rows.size())));
  write_rows(in.nodes, out.initNodes(count(in.nodes.size())));
  out.setKeyspace(text_for(in.keyspace));
  out.setFactor(in.factor);
  out.setFactorAfter(in.factor_after);
  out.setHasLayout(in.has_layout);
}

RingChange read_struct(schema::RingChange::Reader in) {
  RingChange out;
  const auto kind = static_cast<std::uint16_t>(in.getKind());
  if (kind <= static_cast<std::uint16_t>(RingChangeKind::Factor)) {
    out.kind = RingChangeKind{static_cast<std::uint8_t>(kind)};
  }
  out.address = text_of(in.getAddress());
  out.node = text_of(in.getNode());
  out.state = text_of(in.getState());
  out.is_last = in.getIsLast();
  out.copied = in.getCopied();
  out.left_ms = in.getLeftMs();
  out.can_end = in.getCanEnd();
  out.rows = read_rows<RingChangeRow>(in.getRows());
  out.nodes = read_rows<ReplicaAddress>(in.getNodes());
  out.keyspace = text_of(in.getKeyspace());
  out.factor = in.getFactor();
  out.factor_after = in.getFactorAfter();
  out.has_layout = in.getHasLayout();
  return out;
}

void write_struct(const RingEvent& in, schema::RingEvent::Builder out) {
  out.setAtMs(in.at_ms);
  out.setWhat(static_cast<schema::RingEvent::What>(in.what));
  out.setAddress(text_for(in.address));
  out.setNode(text_for(in.node));
  out.setRack(text_for(in.rack));
  out.setVnodes(in.vnodes);
  out.setNodes(in.nodes);
  out.setRingDigest(text_for(in.ring_digest));
}

RingEvent read_struct(schema::RingEvent::Reader in) {
  RingEvent out;
  const auto what = static_cast<std::uint16_t>(in.getWhat());
  out.at_ms = in.getAtMs();
  if (what <= static_cast<std::uint16_t>(RingEventKind::Shifted)) {
    out.what = RingEventKind{static_cast<std::uint8_t>(what)};
  }
  out.address = text_of(in.getAddress());
  out.node = text_of(in.getNode());
  out.rack = text_of(in.getRack());
  out.vnodes = in.getVnodes();
  out.nodes = in.getNodes();
  out.ring_digest = text_of(in.getRingDigest());
  return out;
}

}  // namespace parley::client
