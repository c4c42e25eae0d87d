#include "api/capnp/kv_codec.h"

#include "api/schema/client_codec.h"
#include "base/batch.h"
#include "base/collection.h"
#include "base/text.h"
#include "membership/machine_ports.h"
#include "values/table.h"

namespace parley::api {

using client::bytes_of;
using client::count;
using client::data_of;
using client::text_for;

namespace {

schema::Outcome to_schema(replication::Outcome outcome) {
  switch (outcome) {
    case replication::Outcome::Ok: return schema::Outcome::OK;
    case replication::Outcome::NotWritten: return schema::Outcome::NOT_WRITTEN;
    case replication::Outcome::Unknown: return schema::Outcome::UNKNOWN;
  }
  PARLEY_UNREACHABLE();
}

schema::ReplicaReceipt::State to_schema(replication::ReplicaState state) {
  using State = schema::ReplicaReceipt::State;
  switch (state) {
    case replication::ReplicaState::Durable: return State::DURABLE;
    case replication::ReplicaState::Memory: return State::MEMORY;
    case replication::ReplicaState::Hinted: return State::HINTED;
    case replication::ReplicaState::Failed: return State::FAILED;
    case replication::ReplicaState::NoAnswer: return State::NO_ANSWER;
    case replication::ReplicaState::Pending: return State::PENDING;
  }
  PARLEY_UNREACHABLE();
}

// In a message: a result without what varies, and a row of a trace.
constexpr std::size_t kStructBytes = 256, kRowBytes = 192;

void write_trace(const std::vector<replication::TraceRow>& rows,
                 capnp::List<schema::TraceRow>::Builder out) {
  for (unsigned i = 0; i < rows.size(); ++i) {
    out[i].setNode(text_for(to_text(rows[i].node)));
    out[i].setAddress(text_for(rows[i].address));
    out[i].setWhat(text_for(rows[i].what));
    out[i].setSentUs(rows[i].sent_us);
    out[i].setAnsweredUs(rows[i].answered_us);
    out[i].setOutcome(text_for(rows[i].outcome));
  }
}

void write_dcs(const membership::View& view,
               const std::vector<replication::ReplicaReceipt>& replicas,
               schema::WriteResult::Builder out) {
  out.setDc(text_for(view.dc_name(view.self_dc)));
  for (unsigned i = 0; i < replicas.size(); ++i)
    out.getReplicas()[i].setDc(text_for(view.dc_name(view.dc_of(replicas[i].node))));
}

void write_mark(const auto& reply, auto out) {
  out.setIsDegraded(true);
  out.setIsPartial(reply.is_partial);
}

Status read_op_id(capnp::Data::Reader in, OpId& out) {
  if (in.size() == 0) return Done{};
  const auto op = OpId::from_bytes(client::view_of(in));
  if (!op) return Error{ErrorCode::InvalidArgument, "an op-id has 16 bytes", 0};
  out = *op;
  return Done{};
}

Status read_collection_type(schema::ValueType in, ByteView value, ValueType& out) {
  if (static_cast<unsigned>(in) > static_cast<unsigned>(kMaxValueType)) {
    return Error{ErrorCode::Unsupported, "this node does not know that type of value: upgrade it"};
  }
  out = static_cast<ValueType>(in);
  const auto strings = decode_collection(out, value);
  if (!strings) return strings.error();
  return Done{};
}

// Pointers of a message may share their target, so its size does not limit what is copied.
Status read_commands(capnp::List<capnp::List<capnp::Data>>::Reader in, std::vector<Command>& out) {
  const auto too_large = [] {
    return Error{ErrorCode::TooLarge,
                 "a list may have " + std::to_string(values::kMaxCommands) + " commands and " +
                     std::to_string(values::kMaxCommandBytes) + " bytes at most"};
  };
  if (in.size() > values::kMaxCommands) return too_large();
  out.reserve(in.size());
  std::size_t bytes = 0;
  for (const auto words : in) {
    bytes += words.size() * sizeof(std::uint32_t);
    if (bytes > values::kMaxCommandBytes) return too_large();
    Command& command = out.emplace_back();
    command.reserve(words.size());
    for (const auto word : words) {
      bytes += word.size();
      if (bytes > values::kMaxCommandBytes) return too_large();
      command.emplace_back(word.asChars().begin(), word.size());
    }
  }
  return Done{};
}

Status read_batch_item(schema::Batch::Item::Reader in, capnp::Text::Reader default_keyspace,
                       kv::BatchWrite& out) {
  constexpr std::size_t kMaxNameBytes = 256;
  const auto keyspace = in.getKeyspace().size() > 0 ? in.getKeyspace() : default_keyspace;
  if (keyspace.size() > kMaxNameBytes) return invalid("the name of its keyspace is too long");
  out.keyspace = client::text_of(keyspace);
  out.key = client::bytes_of(in.getKey());
  if (in.hasExpiry()) {
    const auto expiry = client::read_expiry(in.getExpiry());
    if (!expiry) return expiry.error();
    out.expiry = *expiry;
  }
  out.is_touch = in.isTouch();
  if (in.isTouch() || in.isDelete()) return Done{};
  if (!in.isValue()) {
    return Error{ErrorCode::Unsupported, "this node does not know that kind of write: upgrade it"};
  }
  const Bytes& value = out.value.emplace(client::view_of(in.getValue()));
  if (in.getType() == schema::ValueType::STRING) return Done{};
  return read_collection_type(in.getType(), value, out.type);
}

template <typename Reader>
Status read_shared_options(Reader in, kv::Options& out) {
  const auto level = read_level(in.getLevel());
  if (!level) return level.error();
  out.level = *level;
  out.timeout = kv::timeout_in_ms(in.getTimeoutMs());
  out.trace = in.getTrace();
  out.others_left = in.getOthersLeft();
  out.is_background = in.getIsBackground();
  if (in.hasAtLeast()) {
    if (Status read = read_at_least(in.getAtLeast(), !in.getOrLevel().isDefault(), out); !read)
      return read;
  }
  if (!in.hasDc()) return Done{};
  if (in.getDc().size() > kNameBytesMost) return invalid("the name of the data centre is too long");
  out.dc = client::text_of(in.getDc());
  return Done{};
}

std::size_t bytes_of_values(const std::vector<replication::ReadValue>& values) {
  std::size_t bytes = 0;
  for (const auto& value : values) bytes += value.value.size() + value.version.size() + 64;
  return bytes;
}

}  // namespace

Result<std::optional<replication::Level>> read_level(schema::Level::Reader in) {
  using replication::Level;
  using Wanted = std::optional<Level>;
  switch (in.which()) {
    case schema::Level::DEFAULT: return Wanted{};
    case schema::Level::ALL: return Wanted{Level{Level::Kind::All, 0}};
    case schema::Level::QUORUM: return Wanted{Level{Level::Kind::Quorum, 0}};
    case schema::Level::ONE: return Wanted{Level{Level::Kind::One, 0}};
    case schema::Level::ANY: return Wanted{Level{Level::Kind::Any, 0}};
    case schema::Level::SERIAL: return Wanted{Level{Level::Kind::Serial, 0}};
    case schema::Level::LOCAL_QUORUM: return Wanted{Level{Level::Kind::LocalQuorum, 0}};
    case schema::Level::EACH_QUORUM: return Wanted{Level{Level::Kind::EachQuorum, 0}};
    case schema::Level::NUMBER:
      if (in.getNumber() == 0) break;
      return Wanted{Level{Level::Kind::Number, in.getNumber()}};
  }
  return Error{ErrorCode::InvalidArgument,
               "unknown consistency level: use serial, all, quorum, local_quorum, each_quorum, "
               "one, any or a number from 1 on",
               0};
}

void write_level(const replication::Level& level, schema::Level::Builder out) {
  using Kind = replication::Level::Kind;
  switch (level.kind) {
    case Kind::All: return out.setAll();
    case Kind::Quorum: return out.setQuorum();
    case Kind::One: return out.setOne();
    case Kind::Any: return out.setAny();
    case Kind::Serial: return out.setSerial();
    case Kind::LocalQuorum: return out.setLocalQuorum();
    case Kind::EachQuorum: return out.setEachQuorum();
    case Kind::Number: return out.setNumber(level.number);
  }
}

Status read_at_least(capnp::List<capnp::Data>::Reader in, bool allows_degraded, kv::Options& out) {
  if (Status valid = check_at_least(in); !valid) return valid;
  std::vector<Bytes> tokens;
  for (const auto token : in) tokens.push_back(bytes_of(token));
  out.at_least = kv::at_least_of(std::move(tokens), allows_degraded);
  return Done{};
}

Status read_options(schema::WriteOptions::Reader in, kv::Options& out) {
  if (Status read = read_shared_options(in, out); !read) return read;
  out.retry_age = retry_age_from_code(in.getRetryAgeMs());
  out.is_op_drawn = in.getIsOpDrawn();
  out.ignores_default_ttl = in.getIgnoresDefaultTtl();
  if (in.getDurability() == schema::Durability::MEMORY) {
    out.durability = storage::Durability::Memory;
  } else if (in.getDurability() != schema::Durability::FSYNC) {
    return Error{ErrorCode::Unsupported, "unknown durability", 0};
  }
  return Done{};
}

Status read_options(schema::ReadOptions::Reader in, kv::Options& out) {
  if (Status read = read_shared_options(in, out); !read) return read;
  out.wants_only_context = in.getBeforeWrite() == schema::ReadOptions::BeforeWrite::CONTEXT;
  if (!in.hasOrLevel()) return Done{};
  const auto level = read_level(in.getOrLevel());
  if (!level) return level.error();
  out.or_level = *level;
  return Done{};
}

Status read_write(schema::Write::Reader in, bool is_delete, kv::Write& out) {
  out.key = bytes_of(in.getKey());
  if (!is_delete) out.value = bytes_of(in.getValue());
  // Empty is what a read of a key that was never seen gives: nothing to replace.
  const auto context = in.getContext();
  if (context.size() > 0) out.context = bytes_of(context);
  if (Status read = read_op_id(in.getOpId(), out.op); !read) return read;
  if (in.hasExpiry()) {
    const auto expiry = client::read_expiry(in.getExpiry());
    if (!expiry) return expiry.error();
    out.expiry = *expiry;
  }
  if (!out.value || in.getType() == schema::ValueType::STRING) return Done{};
  return read_collection_type(in.getType(), *out.value, out.type);
}

Status read_apply(schema::Apply::Reader in, kv::Apply& out) {
  out.key = bytes_of(in.getKey());
  out.first_sent = {in.getFirstSentMs()};
  out.is_retry = in.getIsRetry();
  if (Status read = read_op_id(in.getOpId(), out.op); !read) return read;
  if (out.op.is_nil() && (out.is_retry || out.first_sent.millis != 0)) {
    return Error{ErrorCode::InvalidArgument, "isRetry and firstSentMs need an op-id"};
  }
  if (out.first_sent.millis < 0 || out.first_sent > kMaxExpiryTime) {
    return Error{ErrorCode::InvalidArgument, "firstSentMs is not in milliseconds since 1970"};
  }
  return read_commands(in.getCommands(), out.commands);
}

Status read_batch(schema::Batch::Reader in, capnp::Text::Reader keyspace, kv::Batch& out) {
  out.is_retry = in.getIsRetry();
  if (Status read = read_op_id(in.getOpId(), out.op); !read) return read;
  if (out.op.is_nil() && out.is_retry) return invalid("isRetry needs an op-id");
  const auto too_large = [] {
    return Error{ErrorCode::TooLarge, "a batch has at most " + std::to_string(kMaxBatchWrites) +
                                          " writes and " + std::to_string(kMaxBatchBytes) +
                                          " bytes"};
  };
  const auto writes = in.getWrites();
  if (writes.size() > kMaxBatchWrites) return too_large();
  out.writes.resize(writes.size());
  std::size_t bytes = 0;
  for (unsigned i = 0; i < writes.size(); ++i) {
    const auto item = writes[i];
    bytes += item.getKey().size() + (item.isValue() ? item.getValue().size() : 0);
    if (bytes > kMaxBatchBytes) return too_large();
    if (const Status read = read_batch_item(item, keyspace, out.writes[i]); !read) {
      return Error{read.error().code,
                   "write " + std::to_string(i + 1) + ": " + read.error().message};
    }
  }
  return Done{};
}

void write_result(const kv::RangeDeleted& reply, schema::RangeDeletion::Builder out) {
  out.setOutcome(to_schema(reply.outcome));
  if (reply.error) client::write_failure(*reply.error, out.initFailure());
  out.setDeleted(reply.deleted);
  out.setIsDegraded(reply.is_degraded);
  out.setNext(data_of(reply.next));
  if (reply.level) write_level(*reply.level, out.initLevel());
}

void write_result(const replication::WriteReply& reply, schema::WriteResult::Builder out) {
  out.setOutcome(to_schema(reply.outcome));
  if (reply.error) client::write_failure(*reply.error, out.initFailure());
  out.setVersion(text_for(reply.version));
  out.setAgeMs(reply.age_ms);
  if (reply.is_degraded) write_mark(reply, out);
  out.setFound(reply.touched && reply.touched->values > 0);
  out.setContext(data_of(reply.context));
  if (reply.level) write_level(*reply.level, out.initLevel());
  out.setRequired(count(reply.required));
  auto replicas = out.initReplicas(count(reply.replicas.size()));
  for (unsigned i = 0; i < reply.replicas.size(); ++i) {
    const replication::ReplicaReceipt& receipt = reply.replicas[i];
    replicas[i].setNode(text_for(to_text(receipt.node)));
    replicas[i].setAddress(text_for(receipt.address));
    replicas[i].setState(to_schema(receipt.state));
    // Even an empty text would take a word.
    if (!receipt.hint_holder.empty()) replicas[i].setHintHolder(text_for(receipt.hint_holder));
  }
  if (reply.view) write_dcs(*reply.view, reply.replicas, out);
  auto holders = out.initHintHolders(count(reply.hint_holders.size()));
  for (unsigned i = 0; i < reply.hint_holders.size(); ++i) {
    holders.set(i, text_for(reply.hint_holders[i]));
  }
  if (!reply.trace.empty()) write_trace(reply.trace, out.initTrace(count(reply.trace.size())));
}

void write_values(const std::vector<replication::ReadValue>& values,
                  capnp::List<schema::ReadResult::Value>::Builder out) {
  for (unsigned i = 0; i < values.size(); ++i) {
    auto one = out[i];
    one.setValue(data_of(values[i].value));
    one.setVersion(text_for(values[i].version));
    one.setExpiresMs(values[i].expires.millis);
    one.setTtlMs(values[i].ttl_ms);
    one.setType(static_cast<schema::ValueType>(values[i].type));
  }
}

void write_result(const replication::ReadReply& reply, schema::ReadResult::Builder out) {
  out.setOutcome(to_schema(reply.outcome));
  if (reply.error) client::write_failure(*reply.error, out.initFailure());
  out.setFound(reply.found);
  write_values(reply.values, out.initValues(count(reply.values.size())));
  out.setContext(data_of(reply.context));
  if (reply.level) write_level(*reply.level, out.initLevel());
  out.setRequired(count(reply.required));
  out.setAsked(count(reply.asked));
  out.setAnswered(count(reply.answered));
  out.setAgreed(count(reply.agreed));
  out.setRepaired(count(reply.repaired));
  out.setFromHint(reply.from_hint);
  if (reply.is_degraded) write_mark(reply, out);
  if (reply.view) out.setDc(text_for(reply.view->dc_name(reply.view->self_dc)));
  if (!reply.trace.empty()) write_trace(reply.trace, out.initTrace(count(reply.trace.size())));
}

void write_result(const replication::ApplyReply& reply, schema::ApplyResult::Builder out) {
  write_result(reply, out.initReceipt());
  client::write_replies(reply.replies, out.initReplies(count(reply.replies.size())));
  if (!reply.values.empty()) write_values(reply.values, out.initValues(count(reply.values.size())));
  out.setHasChanged(reply.has_changed);
  out.setIsDecided(reply.is_decided);
  out.setNowMs(reply.now.millis);
}

void write_result(const replication::BatchReply& reply, schema::BatchResult::Builder out) {
  write_result(reply, out.initReceipt());
  if (!reply.op.is_nil()) out.setOpId(data_of(reply.op.view()));
  out.setWillFinish(reply.will_finish);
  out.setNowMs(reply.now.millis);
}

std::size_t reply_bytes(const replication::WriteReply& reply) {
  constexpr std::size_t kReceiptBytes = 128;
  return kStructBytes + reply.version.size() + reply.context.size() +
         reply.trace.size() * kRowBytes +
         (reply.replicas.size() + reply.hint_holders.size()) * kReceiptBytes;
}

std::size_t reply_bytes(const replication::ReadReply& reply) {
  return kStructBytes + reply.context.size() + reply.trace.size() * kRowBytes +
         bytes_of_values(reply.values);
}

std::size_t reply_bytes(const replication::ApplyReply& reply) {
  return kStructBytes + reply_bytes(static_cast<const replication::WriteReply&>(reply)) +
         client::message_bytes(reply.replies) + bytes_of_values(reply.values);
}

void write_topology(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                    schema::Topology::Builder out) {
  client::Topology topology;
  const ring::Ring& ring = view.ring->of(view.self_dc);
  topology.dc = view.dc_name(view.self_dc);
  topology.ring_digest = ring.digest();
  // A node that enters is on the ring, but clients are sent to it only when it counts.
  if (view.change && view.change->is_made()) topology.ring_digest ^= view.change->id();
  topology.replication_factor =
      view.has_dcs() ? keyspace.factors().of(view.self_dc) : keyspace.replication_factor;
  topology.has_no_replicas = topology.replication_factor == 0;
  // Released clients take a topology with the factor 0 for that of a node which is no member.
  if (topology.has_no_replicas) topology.replication_factor = 1;
  topology.partitioner = keyspace.partitioner;
  auto ports = membership::machine_client_ports(view);
  for (const membership::Member& member : view.members) {
    std::uint16_t machine_port = 0;
    if (!ports.empty()) machine_port = ports[member.record.ring.machine_id()];
    if (const ring::DcId dc = member.record.ring.dc; dc != view.self_dc) {
      if (machine_port != 0 && member.record.ring.machine == 0)
        topology.remote_nodes.push_back({member.record.at(machine_port), view.dc_name(dc)});
      topology.remote_nodes.push_back(
          {member.record.client(), view.dc_name(dc), member.record.node});
      continue;
    }
    client::Topology::Node node;
    node.node = member.record.node;
    node.client = member.record.client();
    node.machine_port = machine_port;
    node.up = member.serves() || member.record.node == view.self;
    const bool counts = member.record.ring.owns() && !member.record.ring.comes();
    if (counts) node.slots = member.record.ring.slots;
    if (ring.shares_machines()) node.machine = member.record.ring.machine_id();
    if (ring.spreads()) node.rack = member.record.ring.rack;
    topology.nodes.push_back(std::move(node));
  }
  client::write_topology(topology, out);
}

}  // namespace parley::api
