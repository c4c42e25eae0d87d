// Today's codecs against the bytes of each release. They must give what today's schemas read there,
// which released_schema_test.cpp compares with what the release wrote.
#include <functional>

#include "tests/unit/api/decoded_admin_values.h"

#include "api/admin/peer_calls.h"

namespace parley::samples {
namespace {

namespace schema = api::schema;
using AnyReader = capnp::DynamicStruct::Reader;

// By the name of the struct: a check of its decoder, and of the encoder that takes the same value.
using CodecChecks = std::map<std::string, std::function<void(AnyReader)>>;

void check_same(const Values& got, AnyReader in) {
  CHECK(Values::diff(values_of(in), got).dump() == "[]");
}

template <typename Schema, typename Decode>
CodecChecks::value_type decoder(Decode decode) {
  return {name_of(capnp::Schema::from<Schema>()),
          [decode](AnyReader in) { check_same(decode(in.as<Schema>()), in); }};
}

template <typename Schema, typename T, typename Read, typename Write>
CodecChecks::value_type codec(Values (*describe)(const T&), Read read, Write write) {
  return {name_of(capnp::Schema::from<Schema>()), [describe, read, write](AnyReader in) {
            const T value = read(in.as<Schema>());
            check_same(describe(value), in);
            capnp::MallocMessageBuilder message;
            write(value, message.initRoot<Schema>());
            check_same(values_of(message.getRoot<Schema>().asReader()), in);
          }};
}

template <typename Schema, typename T>
CodecChecks::value_type admin_codec(Values (*describe)(const T&)) {
  return codec<Schema>(
      describe, [](auto in) { return client::read_struct(in); },
      [](const T& value, auto out) { client::write_struct(value, out); });
}

CodecChecks key_value_codecs() {
  using namespace decoded;
  const auto level_at_both_ends = [](schema::Level::Reader in) {
    check_same(node_level(*api::read_level(in)), in);
    return read_level(in);
  };
  return {codec<schema::Level>(level, level_at_both_ends, write_level),
          codec<schema::Failure>(failure, read_failure,
                                 [](const auto& error, auto out) {
                                   if (error) write_failure(*error, out);
                                 }),
          codec<schema::Expiry>(
              expiry, [](auto in) { return *read_expiry(in); }, write_expiry),
          codec<schema::Topology>(topology, read_topology, write_topology),
          decoder<schema::Write>(write_request),
          decoder<schema::WriteOptions>(options<schema::WriteOptions::Reader>),
          decoder<schema::ReadOptions>(options<schema::ReadOptions::Reader>),
          decoder<schema::Scan>(scan_request),
          decoder<schema::Range>(range_request),
          decoder<schema::RangePage>([](auto in) { return range_page(read_page(in)); }),
          decoder<schema::RangeDeletion>([](auto in) { return range_deletion(read_result(in)); }),
          decoder<schema::Apply>(apply_request),
          decoder<schema::Batch>(batch_request),
          decoder<schema::WriteResult>(
              [](auto in) { return write_answer(read_result(in), in.getAgeMs()); }),
          decoder<schema::ReadResult>([](auto in) { return read_answer(read_result(in)); }),
          decoder<schema::ApplyResult>(
              [](auto in) { return apply_answer(read_result(in), in.getReceipt().getAgeMs()); }),
          decoder<schema::BatchResult>(
              [](auto in) { return batch_answer(read_result(in), in.getReceipt().getAgeMs()); }),
          decoder<schema::ScanPage>([](auto in) { return scan_page(read_page(in)); }),
          decoder<schema::Feed::Page>([](auto in) { return feed_page(read_page(in)); }),
          decoder<schema::Subscription::Page>([](auto in) { return message_page(read_page(in)); })};
}

CodecChecks admin_codecs() {
  using namespace decoded;
  return {admin_codec<schema::ClusterStatus>(cluster_status),
          admin_codec<schema::PurgeStatus>(purge_status),
          admin_codec<schema::Diagnosis>(diagnosis),
          admin_codec<schema::StopQuestion>(stop_question),
          admin_codec<schema::StopVerdict>(stop_verdict),
          admin_codec<schema::SlowRequest>(slow_request),
          admin_codec<schema::CompactionRow>(compaction_row),
          admin_codec<schema::SnapshotRow>(snapshot_row),
          admin_codec<schema::DcStatus>(dc_status),
          admin_codec<schema::DcRemoval>(dc_removal),
          admin_codec<schema::DcPlan>(dc_plan),
          admin_codec<schema::RingInfo>(ring_info),
          admin_codec<schema::ReplicaAddress>(replica_address),
          admin_codec<schema::InspectResult>(inspect_result),
          admin_codec<schema::NodeInfo>(node_info),
          admin_codec<schema::GossipRow>(gossip_row),
          admin_codec<schema::HintRow>(hint_row),
          admin_codec<schema::RepairRow>(repair_row),
          admin_codec<schema::ConflictRow>(conflict_row),
          admin_codec<schema::NodeLatencies>(node_latencies),
          admin_codec<schema::KeyspaceInfo>(keyspace_info),
          admin_codec<schema::KeyspaceList>(keyspace_list),
          admin_codec<schema::KeyspaceSettings>(keyspace_settings),
          admin_codec<schema::User>(user),
          admin_codec<schema::UserChange>(user_change),
          admin_codec<schema::NodeSecurity>(node_security),
          codec<schema::RingOrder>(
              ring_order, [](auto in) { return read_struct(in).value_or(RingOrder{}); },
              [](const RingOrder& order, auto out) { write_struct(order, out); }),
          admin_codec<schema::RingPlan>(ring_plan),
          admin_codec<schema::RingChange>(ring_change),
          admin_codec<schema::RingEvent>(ring_event),
          admin_codec<schema::Fault>(fault),
          admin_codec<schema::FaultRow>(fault_row),
          admin_codec<schema::KeyInterval>(key_interval),
          decoder<schema::SlotSum>([](auto in) {
            return Values{{"sum", in.getSum()}, {"witness", in.getWitness()}};
          })};
}

// Only the parameters and results of a call have no decoder but the schema's own.
void check_structs_in(const capnp::DynamicValue::Reader& value, const CodecChecks& checks) {
  if (value.getType() == capnp::DynamicValue::LIST) {
    for (const auto& item : value.as<capnp::DynamicList>()) check_structs_in(item, checks);
  }
  if (value.getType() != capnp::DynamicValue::STRUCT) return;
  const auto in = value.as<capnp::DynamicStruct>();
  const std::string name = name_of(in.getSchema());
  INFO(name);
  if (name.find('$') == name.npos) {
    REQUIRE(checks.contains(name));
    return checks.at(name)(in);
  }
  for (const auto field : fields_in(in)) {
    if (in.has(field)) check_structs_in(in.get(field), checks);
  }
}

bool is_between_peers(const Sample& sample) {
  return client::text_of(sample.schema.getProto().getDisplayName()).find("peer_admin.capnp") !=
         std::string::npos;
}

using PeerChecks = std::map<std::string, std::function<void(const Sample&)>>;

template <typename Decode, typename Encode, typename Describe>
PeerChecks::mapped_type peer_codec(Decode decode, Encode encode, Describe describe) {
  return [decode, encode, describe](const Sample& sample) {
    const Opened released(sample.schema, sample.bytes);
    const auto value = decode(sample.bytes);
    REQUIRE(value.ok());
    check_same(describe(*value), released.root);
    check_same(values_of(Opened(sample.schema, encode(*value)).root), released.root);
  };
}

PeerChecks peer_codecs() {
  using namespace api;
  const auto only = [](const char* name) {
    return [name](const auto& value) { return Values{{name, value}}; };
  };
  const auto list = [](const char* name, auto describe) {
    return [name, describe](const auto& rows) {
      return Values{{name, decoded::each(rows, describe)}};
    };
  };
  const auto target = [](const std::optional<NodeId>& node) {
    return Values{{"target", node ? node->view() : ""}};
  };
  return {
      {"HintsReply", peer_codec(kPeerHints.reply.decode, kPeerHints.reply.encode,
                                list("totals", decoded::hint_total))},
      {"DropRequest", peer_codec(decode_drop_request, encode_drop_request, target)},
      {"DropReply",
       peer_codec(kPeerDropHints.reply.decode, kPeerDropHints.reply.encode, only("dropped"))},
      {"RepairRequest",
       peer_codec(kPeerRepair.request.decode, kPeerRepair.request.encode, only("wait"))},
      {"RepairReply", peer_codec(kPeerRepair.reply.decode, kPeerRepair.reply.encode, only("keys"))},
      {"RepairStatusReply",
       peer_codec(kPeerRepairStatus.reply.decode, kPeerRepairStatus.reply.encode,
                  list("rows", decoded::sync_row))},
      {"ConflictsRequest", peer_codec(kPeerConflicts.request.decode, kPeerConflicts.request.encode,
                                      decoded::conflict_question)},
      {"ConflictsReply", peer_codec(kPeerConflicts.reply.decode, kPeerConflicts.reply.encode,
                                    decoded::conflict_part)},
      {"ChangeRequest",
       peer_codec(decode_change_request, encode_change_request, decoded::change_request)},
      {"ChangeReply",
       peer_codec(kPeerChange.reply.decode, kPeerChange.reply.encode, only("state"))},
      {"TakenRequest",
       [](const Sample& sample) { CHECK(kPeerTaken.request.decode(sample.bytes).ok()); }},
      {"TakenReply", peer_codec(kPeerTaken.reply.decode, kPeerTaken.reply.encode, decoded::taken)},
      {"RingHistoryReply", peer_codec(kPeerRingHistory.reply.decode, kPeerRingHistory.reply.encode,
                                      list("rows", decoded::peer_event))},
      {"LoadReply", peer_codec(kPeerLoad.reply.decode, kPeerLoad.reply.encode, decoded::load)}};
}

TEST_CASE("released messages: today's codecs give every field (of clients)", "[api][golden]") {
  CodecChecks checks = key_value_codecs();
  checks.merge(admin_codecs());
  for (const Sample& sample : all_samples()) {
    INFO(sample.release << " " << sample.name);
    if (!is_between_peers(sample))
      check_structs_in(Opened(sample.schema, sample.bytes).root, checks);
  }
}

TEST_CASE("released messages: today's codecs give every field (between peers)", "[api][golden]") {
  const PeerChecks checks = peer_codecs();
  for (const Sample& sample : all_samples()) {
    if (!is_between_peers(sample)) continue;
    INFO(sample.release << " " << sample.name);
    REQUIRE(checks.contains(sample.name));
    checks.at(sample.name)(sample);
  }
}

}  // namespace
}  // namespace parley::samples
