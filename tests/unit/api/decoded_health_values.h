// The part of decoded_values.h for the structs of health_rows.h and file_rows.h.
#pragma once

#include "tests/unit/api/decoded_values.h"

namespace parley::samples::decoded {

inline Values broken_link(const BrokenLink& in) {
  return {{"node", in.node}, {"peer", in.peer}, {"reason", in.reason}};
}
inline Values node_condition(const client::NodeCondition& in) {
  return {{"id", in.id}, {"detail", in.detail}, {"count", in.count}};
}
inline Values stop_question(const StopQuestion& in) {
  return {{"nodes", in.nodes}, {"ignore", in.ignore}};
}
inline Values link_report(const LinkReport& in) {
  return {{"node", in.node}, {"unreached", in.unreached}};
}
inline Values stop_verdict(const StopVerdict& in) {
  return {{"canStop", in.can_stop},
          {"nodes", in.nodes},
          {"reasons", in.reasons},
          {"warnings", in.warnings},
          {"reports", each(in.reports, link_report)}};
}
inline Values slow_request(const SlowRequest& in) {
  return {{"atMs", in.at_ms},
          {"durationUs", in.duration_us},
          {"node", in.node},
          {"op", in.op},
          {"keyspace", in.keyspace},
          {"level", in.level},
          {"outcome", in.outcome},
          {"caller", in.caller},
          {"waitedFor", in.waited_for},
          {"keyBytes", in.key_bytes},
          {"token", in.token},
          {"key", in.key}};
}
inline Values compaction_row(const client::CompactionRow& in) {
  return {{"node", in.node},
          {"isDone", in.is_done},
          {"doneBytes", in.done_bytes},
          {"totalBytes", in.total_bytes},
          {"diskBytes", in.disk_bytes},
          {"waitsFor", in.waits_for},
          {"refusal", in.refusal},
          {"unchanged", in.unchanged}};
}
inline Values snapshot_row(const client::SnapshotRow& in) {
  return {{"name", in.name},           {"node", in.node},
          {"path", in.path},           {"isFinished", in.is_finished},
          {"madeAtMs", in.made_at_ms}, {"bytes", in.bytes},
          {"heldBytes", in.held_bytes}};
}

}  // namespace parley::samples::decoded
