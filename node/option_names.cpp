#include "node/option_names.h"

#include <algorithm>
#include <array>

#include "base/text.h"

namespace parley::node {
namespace {

struct RenamedOption {
  std::string_view first, current;
};

constexpr auto kRenamedOptions = std::to_array<RenamedOption>({
    {"serve.connections_most", "serve.max_connections"},
    {"serve.api_connections_most", "serve.max_api_connections"},
    {"serve.calls_most", "serve.max_calls"},
    {"serve.first_message_most", "serve.first_message_timeout"},
    {"serve.message_most", "serve.message_timeout"},
    {"serve.unread_most", "serve.send_timeout"},
    {"serve.unread_bytes_most", "serve.max_unread_bytes"},
    {"serve.timeout_most", "serve.max_timeout"},
    {"rpc.silence_max", "rpc.silence_timeout"},
    {"rpc.redial_most", "rpc.max_redial_delay"},
    {"rpc.frame_bytes_most", "rpc.max_frame_bytes"},
    {"rpc.unsent_bytes_most", "rpc.max_unsent_bytes"},
    {"rpc.calls_most", "rpc.max_calls"},
    {"membership.suspicion_factor_most", "membership.max_suspicion_factor"},
    {"membership.health_most", "membership.max_health_score"},
    {"membership.copy_patience", "membership.takeover_timeout"},
    {"membership.clock_off_most", "membership.max_clock_offset"},
    {"replication.key_bytes_most", "replication.max_key_bytes"},
    {"replication.value_bytes_most", "replication.max_value_bytes"},
    {"replication.siblings_most", "replication.max_siblings"},
    {"replication.set_bytes_most", "replication.max_set_bytes"},
    {"replication.replica_patience", "replication.replica_timeout"},
    {"replication.pass_hedge", "replication.forward_hedge"},
    {"replication.hint_bytes_most", "replication.max_hint_bytes"},
    {"replication.hint_age_most", "replication.max_hint_age"},
    {"replication.in_flight_most", "replication.max_in_flight"},
    {"replication.write_bytes_most", "replication.max_write_bytes"},
    {"repair.copies_least", "repair.min_copy_rate"},
    {"repair.background_most", "repair.max_background_repairs"},
    {"repair.hints_least", "repair.min_hint_rate"},
    {"storage.write_queue_most", "storage.max_queued_writes"},
    {"storage.read_queue_most", "storage.max_queued_reads"},
    {"storage.queued_bytes_most", "storage.max_queued_bytes"},
    {"storage.group_most", "storage.max_commit_writes"},
    {"storage.gather", "storage.commit_delay"},
    {"storage.survey_wait", "storage.startup_scan_wait"},
    {"storage.free_bytes_least", "storage.min_free_bytes"},
});

}  // namespace

std::string current_option_name(std::string_view typed) {
  std::string name = lower_case(typed);
  std::replace(name.begin(), name.end(), '-', '_');
  for (const RenamedOption& option : kRenamedOptions) {
    if (option.first == name) return std::string(option.current);
  }
  return name;
}

std::string first_option_name(std::string_view current) {
  for (const RenamedOption& option : kRenamedOptions) {
    if (option.current == current) return std::string(option.first);
  }
  return std::string(current);
}

}  // namespace parley::node
