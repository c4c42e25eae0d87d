// What today's decoders give, under the names that the schemas have for it. These functions repeat
// the codecs on purpose: a codec that mixes up two fields in both directions passes a round trip.
#pragma once

#include <cctype>

#include "api/capnp/kv_codec.h"
#include "base/collection.h"
#include "tests/unit/api/message_samples.h"

namespace parley::samples::decoded {

using namespace client;

template <typename T, typename Describe>
Values each(const std::vector<T>& rows, Describe describe) {
  Values out = Values::array();
  for (const T& row : rows) out.push_back(describe(row));
  return out;
}

template <typename Enum>
std::string named(Enum value, const std::map<Enum, const char*>& names) {
  return names.at(value);
}

// "no_answer" and "crdt-set" become "noAnswer" and "crdtSet".
inline std::string camel(std::string word) {
  for (std::size_t at = 0; (at = word.find_first_of("_-")) != word.npos;) {
    word.replace(at, 2, 1, static_cast<char>(std::toupper(word[at + 1])));
  }
  return word;
}

// --- What all calls share ---

inline Values level(const std::string& text) {
  if (text.empty()) return {{"default", nullptr}};
  if (std::isdigit(text[0]) != 0) return {{"number", std::stoull(text)}};
  return {{camel(text), nullptr}};
}
inline Values node_level(const std::optional<replication::Level>& in) {
  return level(in ? to_text(*in) : "");
}
inline Values failure(const std::optional<Error>& in) {
  if (!in) return {{"code", "none"}, {"message", ""}, {"retryAfterMs", 0}};
  return {{"code", camel(to_text(in->code))},
          {"message", in->message},
          {"retryAfterMs", in->retry_after_ms}};
}
inline Values expiry(const Expiry& in) {
  if (in.is_never()) return {{"never", nullptr}};
  return {{in.kind == Expiry::Kind::After ? "afterMs" : "atMs", in.millis}};
}

// --- Requests of KeyValue. A node takes some fields from the message itself, where it needs them.
// ---

inline Values write_request(schema::Write::Reader in) {
  api::kv::Write out;
  REQUIRE(api::read_write(in, false, out).ok());
  return {{"key", out.key},
          {"value", out.value.value_or("")},
          {"isDelete", in.getIsDelete()},
          {"context", out.context},
          {"opId", out.op.view()},
          {"expiry", expiry(out.expiry)},
          {"type", camel(to_text(out.type))}};
}
template <typename Reader>
Values options(Reader in) {
  api::kv::Options out;
  REQUIRE(api::read_options(in, out).ok());
  Values all = {{"keyspace", text_of(in.getKeyspace())},
                {"level", node_level(out.level)},
                {"timeoutMs", to_millis(out.timeout.value_or(Duration{}))},
                {"trace", out.trace},
                {"dc", out.dc},
                {"othersLeft", out.others_left},
                {"needs", in.getNeeds()},
                {"isBackground", out.is_background},
                {"atLeast", out.at_least ? out.at_least->tokens : std::vector<Bytes>{}}};
  if (out.at_least) CHECK(out.at_least->allows_degraded == !in.getOrLevel().isDefault());
  if constexpr (std::is_same_v<Reader, schema::ReadOptions::Reader>) {
    all["orLevel"] = node_level(out.or_level);
    const bool wants_values = in.getBeforeWrite() == schema::ReadOptions::BeforeWrite::VALUES;
    all["beforeWrite"] = out.wants_only_context ? "context" : wants_values ? "values" : "no";
  } else {
    all["durability"] = out.durability == storage::Durability::Memory ? "memory" : "fsync";
    all["ignoresDefaultTtl"] = out.ignores_default_ttl;
    all["orLevel"] = level(read_level(in.getOrLevel()));
    all["isOpDrawn"] = out.is_op_drawn;
    all["retryAgeMs"] = retry_age_code(out.retry_age);
    all["sentAtMs"] = in.getSentAtMs();
  }
  return all;
}
inline Values listing_request(const replication::ScanRequest& out, std::uint32_t limit,
                              Values more) {
  using Wants = replication::ScanWants;
  more["limit"] = out.wants == Wants::Count ? limit : out.rows_most;
  more["wants"] =
      named(out.wants, {{Wants::Keys, "keys"}, {Wants::Values, "values"}, {Wants::Count, "count"}});
  more["prefix"] = out.filter.prefix;
  more["after"] = out.after.value_or("");
  return more;
}
inline Values scan_request(schema::Scan::Reader in) {
  const replication::ScanRequest out = *api::read_scan(in);
  return listing_request(out, in.getLimit(),
                         {{"from", out.from},
                          {"pattern", out.filter.pattern},
                          {"before", out.last + 1},
                          {"withFences", out.with_fences},
                          {"withTerms", out.with_terms},
                          {"knowsAfter", in.getKnowsAfter()},
                          {"knowsMaps", in.getKnowsMaps()}});
}
inline Values range_request(schema::Range::Reader in) {
  const replication::ScanRequest out = *api::read_range(in);
  const auto range = out.range.value_or(replication::KeyRange{});
  return listing_request(out, in.getLimit(),
                         {{"from", range.from}, {"to", range.to}, {"reverse", range.is_reverse}});
}
inline Values apply_request(schema::Apply::Reader in) {
  api::kv::Apply out;
  REQUIRE(api::read_apply(in, out).ok());
  return {{"key", out.key},          {"commands", out.commands},
          {"opId", out.op.view()},   {"firstSentMs", out.first_sent.millis},
          {"isRetry", out.is_retry}, {"readOnly", in.getReadOnly()}};
}
inline Values batch_item(const api::kv::BatchWrite& in) {
  const char* kind = in.value ? "value" : in.is_touch ? "touch" : "delete";
  return {{"keyspace", in.keyspace},
          {"key", in.key},
          {kind, in.value ? Values(*in.value) : Values()},
          {"expiry", expiry(in.expiry.value_or(Expiry::never()))},
          {"type", camel(to_text(in.type))}};
}
inline Values batch_request(schema::Batch::Reader in) {
  api::kv::Batch out;
  REQUIRE(api::read_batch(in, "", out).ok());
  return {
      {"writes", each(out.writes, batch_item)}, {"opId", out.op.view()}, {"isRetry", out.is_retry}};
}

// --- Answers of KeyValue ---

inline std::string outcome(Outcome in) {
  return named(
      in,
      {{Outcome::Ok, "ok"}, {Outcome::NotWritten, "notWritten"}, {Outcome::Unknown, "unknown"}});
}
inline Values trace_row(const TraceRow& in) {
  return {{"node", in.node},      {"address", in.address},        {"what", in.what},
          {"sentUs", in.sent_us}, {"answeredUs", in.answered_us}, {"outcome", in.outcome}};
}
inline Values receipt(const ReplicaReceipt& in) {
  return {{"node", in.node},
          {"address", in.address},
          {"state", camel(in.state)},
          {"hintHolder", in.hint_holder},
          {"dc", in.dc}};
}
inline Values value(const Value& in) {
  return {{"value", in.value},
          {"version", in.version},
          {"expiresMs", in.expires.millis},
          {"ttlMs", in.ttl_ms},
          {"type", camel(to_text(in.type))}};
}
inline Values write_answer(const WriteResult& in, std::uint32_t age_ms) {
  return {{"outcome", outcome(in.outcome)},
          {"failure", failure(in.error)},
          {"version", in.version},
          {"context", in.context},
          {"level", level(in.level)},
          {"required", in.required},
          {"replicas", each(in.replicas, receipt)},
          {"hintHolders", in.hint_holders},
          {"trace", each(in.trace, trace_row)},
          {"found", in.found},
          {"ageMs", age_ms},
          {"isDegraded", in.is_degraded},
          {"isPartial", in.is_partial},
          {"dc", in.dc}};
}
inline Values read_answer(const ReadResult& in) {
  return {{"outcome", outcome(in.outcome)},
          {"failure", failure(in.error)},
          {"found", in.found},
          {"values", each(in.values, value)},
          {"context", in.context},
          {"level", level(in.level)},
          {"required", in.required},
          {"asked", in.asked},
          {"answered", in.answered},
          {"agreed", in.agreed},
          {"repaired", in.repaired},
          {"fromHint", in.from_hint},
          {"trace", each(in.trace, trace_row)},
          {"isDegraded", in.is_degraded},
          {"isPartial", in.is_partial},
          {"dc", in.dc}};
}
inline Values reply(const CommandReply& in) {
  using Kind = CommandReply::Kind;
  switch (in.kind) {
    case Kind::Nil: break;
    case Kind::Integer: return {{"integer", in.integer}};
    case Kind::String: return {{"string", in.text}};
    case Kind::Status: return {{"status", in.text}};
    case Kind::Error: return {{"error", in.text}};
    case Kind::Array: return {{"array", each(in.items, reply)}};
    case Kind::Map: return {{"map", each(in.items, reply)}};
    case Kind::Set: return {{"set", each(in.items, reply)}};
  }
  return {{"nil", nullptr}};
}
inline Values apply_answer(const ApplyResult& in, std::uint32_t age_ms) {
  return {{"receipt", write_answer(in, age_ms)}, {"replies", each(in.replies, reply)},
          {"values", each(in.values, value)},    {"hasChanged", in.has_changed},
          {"isDecided", in.is_decided},          {"nowMs", in.now.millis}};
}
inline Values batch_answer(const BatchResult& in, std::uint32_t age_ms) {
  return {{"receipt", write_answer(in, age_ms)},
          {"opId", in.op.view()},
          {"willFinish", in.will_finish},
          {"nowMs", in.now.millis}};
}
inline Values scanned_key(const ScannedKey& in) {
  return {{"key", in.key},
          {"values", each(in.values, value)},
          {"fence", in.fence},
          {"term", in.term},
          {"context", in.context}};
}
inline Values scan_page(const ScanPage& in) {
  return {{"rows", each(in.rows, scanned_key)},
          {"count", in.count},
          {"next", in.next},
          {"level", level(in.level)},
          {"hasFences", in.has_fences},
          {"hasTerms", in.has_terms},
          {"after", in.after}};
}
inline Values range_page(const RangePage& in) {
  return {{"rows", each(in.rows, scanned_key)},
          {"count", in.count},
          {"next", in.next},
          {"level", level(in.level)},
          {"skipped", in.skipped}};
}
inline Values range_deletion(const RangeDeletion& in) {
  return {{"outcome", outcome(in.outcome)}, {"failure", failure(in.error)},
          {"deleted", in.deleted},          {"next", in.next},
          {"level", level(in.level)},       {"isDegraded", in.is_degraded}};
}
inline Values feed_event(const FeedEvent& in) {
  using Kind = FeedEvent::Kind;
  return {
      {"kind", named(in.kind,
                     {{Kind::Change, "change"}, {Kind::Reset, "reset"}, {Kind::Synced, "synced"}})},
      {"key", in.key},
      {"values", each(in.values, value)},
      {"context", in.context}};
}
inline Values feed_page(const FeedPage& in) {
  return {{"events", each(in.events, feed_event)}, {"position", in.position}};
}
inline Values channel_message(const ChannelMessage& in) {
  return {{"channel", in.channel}, {"payload", in.payload}, {"pattern", in.pattern.value_or("")}};
}
inline Values message_page(const MessagePage& in) {
  return {{"messages", each(in.messages, channel_message)}};
}
inline Values topology_node(const Topology::Node& in) {
  return {{"node", in.node.view()},
          {"address", in.client.address},
          {"clientPort", in.client.port},
          {"up", in.up},
          {"slots", in.slots},
          {"rack", in.rack},
          {"machine", in.machine},
          {"machinePort", in.machine_port}};
}
inline Values remote_node(const Topology::RemoteNode& in) {
  return {{"address", in.client.address},
          {"clientPort", in.client.port},
          {"dc", in.dc},
          {"node", in.node.is_nil() ? ByteView() : in.node.view()}};
}
inline Values topology(const Topology& in) {
  return {{"ringDigest", in.ring_digest},
          {"replicationFactor", in.replication_factor},
          {"nodes", each(in.nodes, topology_node)},
          {"dc", in.dc},
          {"remoteNodes", each(in.remote_nodes, remote_node)},
          {"hasNoReplicas", in.has_no_replicas},
          {"separator", in.partitioner.separator ? Bytes(1, *in.partitioner.separator) : ""}};
}

}  // namespace parley::samples::decoded
