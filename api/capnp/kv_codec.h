// The schema (parley.capnp) and replication's requests and replies, one into the other.
#pragma once

#include <optional>

#include "api/kv/request.h"
#include "api/schema/parley.capnp.h"
#include "base/result.h"
#include "membership/view.h"

namespace parley::api {

// nullopt: the keyspace's default. InvalidArgument for a number of 0 or a level not known here.
Result<std::optional<replication::Level>> read_level(schema::Level::Reader in);
void write_level(const replication::Level& level, schema::Level::Builder out);

// The keyspace and `needs` are left to the caller.
Status read_options(schema::WriteOptions::Reader in, kv::Options& out);
Status read_options(schema::ReadOptions::Reader in, kv::Options& out);
Status read_at_least(capnp::List<capnp::Data>::Reader in, bool allows_degraded, kv::Options& out);
// `is_delete`: no value. InvalidArgument for an op-id that is not 16 bytes.
Status read_write(schema::Write::Reader in, bool is_delete, kv::Write& out);
Status read_apply(schema::Apply::Reader in, kv::Apply& out);
// `keyspace` is for writes that name none.
Status read_batch(schema::Batch::Reader in, capnp::Text::Reader keyspace, kv::Batch& out);
// Unsupported: the scan wants what is not known here.
Result<replication::ScanRequest> read_scan(schema::Scan::Reader in);
Result<replication::ScanRequest> read_range(schema::Range::Reader in);

void write_result(const replication::WriteReply& reply, schema::WriteResult::Builder out);
void write_values(const std::vector<replication::ReadValue>& values,
                  capnp::List<schema::ReadResult::Value>::Builder out);
void write_result(const replication::ReadReply& reply, schema::ReadResult::Builder out);
void write_result(const replication::ApplyReply& reply, schema::ApplyResult::Builder out);
void write_result(const replication::BatchReply& reply, schema::BatchResult::Builder out);
void write_result(const kv::RangeDeleted& reply, schema::RangeDeletion::Builder out);
void write_page(const replication::ScanReply& reply, schema::ScanPage::Builder out);
// The page, or its failure.
void write_results(const replication::ScanReply& reply,
                   schema::KeyValue::RangeResults::Builder out);

// What a reply takes in a message, about.
std::size_t reply_bytes(const replication::WriteReply& reply);
std::size_t reply_bytes(const replication::ReadReply& reply);
std::size_t reply_bytes(const replication::ApplyReply& reply);
std::size_t reply_bytes(const replication::ScanReply& reply);
// It counts only keys, values, versions and contexts.
std::size_t payload_bytes(const replication::ScanReply& reply);
// Room for it in one piece: Cap'n Proto clears 8 KiB for a message whose size it is not told.
inline capnp::MessageSize room_for(std::size_t reply_bytes) {
  return {reply_bytes / sizeof(capnp::word), 0};
}

void write_topology(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                    schema::Topology::Builder out);

}  // namespace parley::api
