#include "api/schema/client_codec.h"

#include <algorithm>
#include <limits>

#include "base/address.h"
#include "base/level_advice.h"
#include "base/parse_number.h"

namespace parley::client {

std::string as_utf8(ByteView text) {
  static constexpr std::string_view kNoCharacter = "\xef\xbf\xbd";
  std::string out;
  while (!text.empty()) {
    std::size_t length = 1;
    while (length <= 4 && !is_utf8(text.substr(0, length))) ++length;
    const bool sound = length <= std::min<std::size_t>(text.size(), 4);
    out += sound ? text.substr(0, length) : kNoCharacter;
    text.remove_prefix(sound ? length : 1);
  }
  return out;
}

schema::ErrorCode to_schema(ErrorCode code) {
  if (code == ErrorCode::SerialKey) return schema::ErrorCode::INTERNAL;  // it is not for clients
  // One numbering: base/result.h and the schema grow together.
  return static_cast<schema::ErrorCode>(code);
}

ErrorCode from_schema(schema::ErrorCode code) {
  const auto number = static_cast<std::uint16_t>(code);
  if (number == 0 || number > static_cast<std::uint16_t>(ErrorCode::ConditionFailed)) {
    return ErrorCode::Internal;
  }
  return static_cast<ErrorCode>(number);
}

void write_failure(const Error& error, schema::Failure::Builder out) {
  out.setCode(to_schema(error.code));
  out.setMessage(text_for(error.message));
  if (error.retry_after_ms > 0) {
    out.setRetryAfterMs(static_cast<std::uint32_t>(
        std::min<std::int64_t>(error.retry_after_ms, std::numeric_limits<std::uint32_t>::max())));
  }
}

std::optional<Error> read_failure(schema::Failure::Reader in) {
  if (in.getCode() == schema::ErrorCode::NONE) return std::nullopt;
  return Error{from_schema(in.getCode()), text_of(in.getMessage()), in.getRetryAfterMs()};
}

namespace {

// 0 when it is no number from 1 on.
std::uint32_t level_number(const std::string& text) {
  return parse_number<std::uint32_t>(text).value_or(0);
}

Outcome from_schema(schema::Outcome outcome) {
  switch (outcome) {
    case schema::Outcome::OK: return Outcome::Ok;
    case schema::Outcome::NOT_WRITTEN: return Outcome::NotWritten;
    case schema::Outcome::UNKNOWN: break;
  }
  return Outcome::Unknown;
}

const char* state_text(schema::ReplicaReceipt::State state) {
  switch (state) {
    case schema::ReplicaReceipt::State::PENDING: return "pending";
    case schema::ReplicaReceipt::State::DURABLE: return "durable";
    case schema::ReplicaReceipt::State::MEMORY: return "memory";
    case schema::ReplicaReceipt::State::HINTED: return "hinted";
    case schema::ReplicaReceipt::State::FAILED: return "failed";
    case schema::ReplicaReceipt::State::NO_ANSWER: return "no_answer";
  }
  return "pending";  // a newer peer's word: nothing is known
}

template <typename Result>
void read_verdict(Result& out, Outcome outcome, schema::Failure::Reader failure) {
  out.outcome = outcome;
  out.error = read_failure(failure);
  if (out.outcome != Outcome::Ok && !out.error) {
    out.error = Error{ErrorCode::Internal, "the node gave no reason", 0};
  }
}

}  // namespace

bool is_dc_level(const std::string& text) {
  using namespace std::string_view_literals;
  return text == "local_quorum"sv || text == "each_quorum"sv;
}

Status check_level_text(const std::string& text) {
  if (text.empty() || text == "all" || text == "quorum" || text == "one" || text == "any" ||
      text == "serial" || is_dc_level(text) || level_number(text) > 0) {
    return Done{};
  }
  if (const auto advice = level_advice(text); !advice.empty()) return invalid(std::string(advice));
  return Error{
      ErrorCode::InvalidArgument,
      "unknown consistency level \"" + text.substr(0, 40) +
          "\": use serial, all, quorum, local_quorum, each_quorum, one, any or a number from 1 on",
      0};
}

void write_level(const std::string& text, schema::Level::Builder out) {
  if (text.empty()) return out.setDefault();
  if (text == "all") return out.setAll();
  if (text == "quorum") return out.setQuorum();
  if (text == "one") return out.setOne();
  if (text == "any") return out.setAny();
  if (text == "serial") return out.setSerial();
  if (text == "local_quorum") return out.setLocalQuorum();
  if (text == "each_quorum") return out.setEachQuorum();
  out.setNumber(level_number(text));
}

std::string read_level(schema::Level::Reader in) {
  switch (in.which()) {
    case schema::Level::DEFAULT: return "";
    case schema::Level::ALL: return "all";
    case schema::Level::QUORUM: return "quorum";
    case schema::Level::ONE: return "one";
    case schema::Level::ANY: return "any";
    case schema::Level::SERIAL: return "serial";
    case schema::Level::LOCAL_QUORUM: return "local_quorum";
    case schema::Level::EACH_QUORUM: return "each_quorum";
    case schema::Level::NUMBER: return std::to_string(in.getNumber());
  }
  return "";
}

void write_write(ByteView key, const std::optional<Bytes>& value,
                 const std::optional<Bytes>& context, const OpId& op, schema::Write::Builder out) {
  out.setKey(data_of(key));
  if (value) out.setValue(data_of(*value));
  out.setIsDelete(!value);
  if (context) {
    out.setContext(data_of(*context));
  } else if (!value) {
    out.initContext(0);  // or each attempt would delete what it finds
  }
  if (!op.is_nil()) out.setOpId(data_of(op.view()));
}

void write_expiry(const Expiry& expiry, schema::Expiry::Builder out) {
  if (expiry.kind == Expiry::Kind::After) out.setAfterMs(expiry.millis);
  if (expiry.kind == Expiry::Kind::At) out.setAtMs(expiry.millis);
}

Result<Expiry> read_expiry(schema::Expiry::Reader in) {
  switch (in.which()) {
    case schema::Expiry::NEVER: return Expiry::never();
    case schema::Expiry::AFTER_MS: return Expiry{Expiry::Kind::After, in.getAfterMs()};
    case schema::Expiry::AT_MS: return Expiry::at({in.getAtMs()});
  }
  return Error{ErrorCode::Unsupported, "this node does not know that kind of expiry: upgrade it"};
}

Value read_value(schema::ReadResult::Value::Reader in) {
  return {bytes_of(in.getValue()),
          text_of(in.getVersion()),
          {in.getExpiresMs()},
          in.getTtlMs(),
          static_cast<ValueType>(in.getType())};
}

void write_tokens(const std::vector<Bytes>& tokens, capnp::List<capnp::Data>::Builder out) {
  for (unsigned i = 0; i < tokens.size(); ++i) out.set(i, data_of(tokens[i]));
}

static void write_at_least(const std::vector<Bytes>& tokens, auto out) {
  write_tokens(tokens, out.initAtLeast(count(tokens.size())));
  out.setNeeds(out.getNeeds() | kNeedsAtLeast);
}

void write_options(const WriteOptions& options, std::uint32_t timeout_ms,
                   schema::WriteOptions::Builder out) {
  out.setKeyspace(text_for(options.keyspace));
  write_level(options.level, out.initLevel());
  if (options.level == "serial") out.setNeeds(kNeedsSerial);
  out.setDurability(options.memory_durability ? schema::Durability::MEMORY
                                              : schema::Durability::FSYNC);
  out.setIgnoresDefaultTtl(options.ignores_default_ttl);
  out.setIsOpDrawn(options.is_op_drawn);
  if (!options.at_least.empty()) {
    write_at_least(options.at_least, out);
    if (!options.or_level.empty()) write_level(options.or_level, out.initOrLevel());
  }
  out.setIsBackground(options.is_background);
  out.setTimeoutMs(timeout_ms);
  out.setTrace(options.trace);
}

void write_options(const ReadOptions& options, std::uint32_t timeout_ms,
                   schema::ReadOptions::Builder out) {
  out.setKeyspace(text_for(options.keyspace));
  write_level(options.level, out.initLevel());
  if (options.level == "serial") out.setNeeds(kNeedsSerial);
  if (!options.or_level.empty()) write_level(options.or_level, out.initOrLevel());
  if (!options.at_least.empty()) write_at_least(options.at_least, out);
  if (options.is_before_write) out.setBeforeWrite(schema::ReadOptions::BeforeWrite::VALUES);
  out.setIsBackground(options.is_background);
  out.setTimeoutMs(timeout_ms);
  out.setTrace(options.trace);
}

namespace {

std::vector<TraceRow> read_trace(capnp::List<schema::TraceRow>::Reader in) {
  std::vector<TraceRow> out;
  for (const auto row : in) {
    out.push_back({text_of(row.getNode()), text_of(row.getAddress()), text_of(row.getWhat()),
                   row.getSentUs(), row.getAnsweredUs(), text_of(row.getOutcome())});
  }
  return out;
}

}  // namespace

WriteResult read_result(schema::WriteResult::Reader in) {
  WriteResult out;
  read_verdict(out, from_schema(in.getOutcome()), in.getFailure());
  out.version = text_of(in.getVersion());
  out.found = in.getFound();
  out.is_degraded = in.getIsDegraded();
  out.is_partial = in.getIsPartial();
  out.context = bytes_of(in.getContext());
  out.level = read_level(in.getLevel());
  out.required = in.getRequired();
  for (const auto replica : in.getReplicas()) {
    out.replicas.push_back({text_of(replica.getNode()), text_of(replica.getAddress()),
                            state_text(replica.getState()), text_of(replica.getHintHolder()),
                            text_of(replica.getDc())});
  }
  out.dc = text_of(in.getDc());
  for (const auto holder : in.getHintHolders()) out.hint_holders.push_back(text_of(holder));
  out.trace = read_trace(in.getTrace());
  return out;
}

ReadResult read_result(schema::ReadResult::Reader in) {
  ReadResult out;
  read_verdict(out, from_schema(in.getOutcome()), in.getFailure());
  out.found = in.getFound();
  for (const auto value : in.getValues()) {
    out.values.push_back(read_value(value));
  }
  out.context = bytes_of(in.getContext());
  out.level = read_level(in.getLevel());
  out.required = in.getRequired();
  out.asked = in.getAsked();
  out.answered = in.getAnswered();
  out.agreed = in.getAgreed();
  out.repaired = in.getRepaired();
  out.from_hint = in.getFromHint();
  out.is_partial = in.getIsPartial();
  out.is_degraded = in.getIsDegraded();
  out.dc = text_of(in.getDc());
  out.trace = read_trace(in.getTrace());
  return out;
}

RangeDeletion read_result(schema::RangeDeletion::Reader in) {
  RangeDeletion out;
  read_verdict(out, from_schema(in.getOutcome()), in.getFailure());
  out.deleted = in.getDeleted();
  out.next = bytes_of(in.getNext());
  out.level = read_level(in.getLevel());
  out.is_degraded = in.getIsDegraded();
  return out;
}

Topology read_topology(schema::Topology::Reader in) {
  Topology out;
  out.ring_digest = in.getRingDigest();
  out.replication_factor = in.getReplicationFactor();
  out.partitioner = partitioner_of(view_of(in.getSeparator()));
  for (const auto node : in.getNodes()) {
    Topology::Node one;
    const auto id = NodeId::from_bytes(view_of(node.getNode()));
    const auto address = canonical_address(text_of(node.getAddress()));
    if (!id || !address || node.getClientPort() == 0) continue;
    one.node = *id;
    one.client = {*address, node.getClientPort()};
    one.up = node.getUp();
    one.rack = text_of(node.getRack());
    one.machine = node.getMachine();
    one.machine_port = node.getMachinePort();
    for (const auto slot : node.getSlots()) one.slots.push_back(slot);
    out.nodes.push_back(std::move(one));
  }
  out.dc = text_of(in.getDc());
  out.has_no_replicas = in.getHasNoReplicas();
  for (const auto node : in.getRemoteNodes()) {
    const auto address = canonical_address(text_of(node.getAddress()));
    if (!address || node.getClientPort() == 0) continue;
    out.remote_nodes.push_back({{*address, node.getClientPort()},
                                text_of(node.getDc()),
                                NodeId::from_bytes(view_of(node.getNode())).value_or(NodeId{})});
  }
  return out;
}

void write_topology(const Topology& topology, schema::Topology::Builder out) {
  out.setRingDigest(topology.ring_digest);
  out.setReplicationFactor(topology.replication_factor);
  if (const auto& separator = topology.partitioner.separator)
    out.setSeparator(data_of({&*separator, 1}));
  auto nodes = out.initNodes(static_cast<unsigned>(topology.nodes.size()));
  for (unsigned i = 0; i < topology.nodes.size(); ++i) {
    const Topology::Node& node = topology.nodes[i];
    nodes[i].setNode(data_of(node.node.view()));
    nodes[i].setAddress(text_for(node.client.address));
    nodes[i].setClientPort(node.client.port);
    nodes[i].setUp(node.up);
    nodes[i].setMachine(node.machine);
    nodes[i].setMachinePort(node.machine_port);
    if (!node.rack.empty()) nodes[i].setRack(text_for(node.rack));
    auto slots = nodes[i].initSlots(static_cast<unsigned>(node.slots.size()));
    for (unsigned j = 0; j < node.slots.size(); ++j) slots.set(j, node.slots[j]);
  }
  if (topology.dc.empty()) return;
  out.setDc(text_for(topology.dc));
  out.setHasNoReplicas(topology.has_no_replicas);
  auto remote = out.initRemoteNodes(count(topology.remote_nodes.size()));
  for (unsigned i = 0; i < remote.size(); ++i) {
    const Topology::RemoteNode& node = topology.remote_nodes[i];
    remote[i].setAddress(text_for(node.client.address));
    remote[i].setClientPort(node.client.port);
    remote[i].setDc(text_for(node.dc));
    if (!node.node.is_nil()) remote[i].setNode(data_of(node.node.view()));
  }
}

}  // namespace parley::client
