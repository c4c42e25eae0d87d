#include "node/load_conditions.h"

#include "api/schema/unwritable.h"
#include "base/amount_text.h"
#include "node/app_doors.h"

namespace parley::node {
namespace {

constexpr double kMaxExpiryLagSeconds = 300;  // as in the alert

}  // namespace

LoadConditions::LoadConditions(World world)
    : world_(std::move(world)),
      disk_latency_(
          world_.metrics, "disk_latency_seconds",
          "What commits have kept taking for four seconds, without their wait in the queue.",
          [this] { return std::chrono::duration<double>(world_.store.disk_latency()).count(); }),
      refused_(
          world_.metrics, "requests_refused_total",
          "Client requests that any port has refused as overloaded: shed, over a limit of calls, "
          "streams or memory, or too old after a standstill.",
          [this] { return static_cast<double>(world_.budget.refused); }, {}, true),
      denied_(
          world_.metrics, "clients_denied_total",
          "Logins, requests and connections refused for a fault of the client: no right, failed "
          "TLS, a malformed message, or slow reading. Each cause also has a metric of its own.",
          [this] { return denied_total(); }, {}, true),
      timer_(world_.loop) {
  read_counters();
}

void LoadConditions::read_counter(Events& events) const {
  const auto total = static_cast<std::uint64_t>(world_.metrics.total(events.metric).value_or(0));
  if (total == events.total) return;
  events.recent.add(total - std::exchange(events.total, total), world_.loop.now(),
                    world_.config.replication.doctor_window());
}

void LoadConditions::read_counters() {
  for (Refusals& one : refusals_) read_counter(one.events);
  for (RefusedRequests& one : requests_) read_counter(one.events);
  read_counter(at_ports_);
  read_counter(behind_ports_);
  read_counter(delayed_writes_);
  timer_.after(5s, [this] { read_counters(); });
}

double LoadConditions::denied_total() const {
  double sum = 0;
  for (const RefusedRequests& one : requests_) {
    if (one.finding == std::string_view("clients_denied"))
      sum += world_.metrics.total(one.events.metric).value_or(0);
  }
  return sum;
}

std::string LoadConditions::limit_text(Limit limit) const {
  const api::ServeOptions& serve = world_.config.serve;
  const api::ConnectionRoom room = world_.room();
  if (limit == Limit::Memory)
    return "serve.max_client_bytes is " + bytes_text(serve.max_client_bytes());
  if (limit == Limit::Clients && room.clients >= serve.max_connections())
    return "serve.max_connections is " + std::to_string(serve.max_connections());
  if (limit == Limit::Api && room.api >= AppDoors::connections_most(world_.config))
    return "serve.max_api_connections is " + std::to_string(serve.max_api_connections());
  if (limit == Limit::Monitors && room.monitors == api::room_for_connections(0, 0, 0).monitors)
    return "the limit is fixed at " + std::to_string(room.monitors);
  return "its limit of open files (ulimit -n) is below " + std::to_string(room.files_wanted);
}

void LoadConditions::append_to(std::vector<client::NodeCondition>& conditions) {
  const Duration latency = world_.store.disk_latency();
  // The option must not hide a disk that is too slow to store writes.
  if (latency >= std::min<Duration>(world_.config.replication.slow_disk(),
                                    std::chrono::milliseconds(client::kMaxCommitMs)))
    conditions.push_back({"disk_slow", {}, static_cast<std::uint64_t>(to_millis(latency))});
  read_counters();
  for (const Refusals& one : refusals_) {
    const std::uint64_t count = one.events.recent.at(world_.loop.now());
    if (count == 0) continue;
    conditions.push_back({"clients_refused",
                          std::string("at its ") + one.port + ", where " + limit_text(one.limit),
                          count});
  }
  if (const std::uint64_t count = at_ports_.recent.at(world_.loop.now()); count > 0)
    conditions.push_back({"requests_refused", "request\n" + world_.budget.last_refusal, count});
  if (const std::uint64_t count = behind_ports_.recent.at(world_.loop.now()); count > 0)
    conditions.push_back(
        {"requests_refused", "request\n" + world_.requests.last_overload(), count});
  for (const RefusedRequests& one : requests_) {
    if (const std::uint64_t count = one.events.recent.at(world_.loop.now()); count > 0)
      conditions.push_back({one.finding, one.detail, count});
  }
  const std::uint64_t delayed = delayed_writes_.recent.at(world_.loop.now());
  if (delayed > 0) conditions.push_back({"expiry_behind", "writes", delayed});
  const double lag = world_.metrics.total("expiry_lag_seconds").value_or(0);
  if (lag >= kMaxExpiryLagSeconds)
    conditions.push_back({"expiry_behind", "seconds", static_cast<std::uint64_t>(lag)});
}

}  // namespace parley::node
