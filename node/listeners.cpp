#include "node/listeners.h"

#include <algorithm>

#include "api/admin/dc_admin.h"
#include "api/kv/keyspace_metrics.h"
#include "node/level_probe.h"
#include "node/link_watch.h"
#include "node/write_probe.h"
#include "storage/run/run_files.h"

namespace parley::node {

Status Listeners::open() {
  const NodeConfig& config = world_.config;
  runtime::Network& network = network_.emplace(
      world_.kv.loop, world_.security.clients(),
      [this] { return world_.kv.budget->room_for_connections(); }, world_.log, world_.metrics);
  // A number of connections that the operator has raised keeps its meaning.
  if (const api::ServeOptions defaults;
      config.serve.max_connections() > defaults.max_connections() ||
      config.serve.max_api_connections() > defaults.max_api_connections())
    network_->spare_idle();
  held_.emplace(world_.metrics, "client_held_bytes",
                "Bytes of requests, unsent answers and pages of watches, on all ports.",
                [this] { return static_cast<double>(world_.kv.budget->held_bytes()); });
  const auto room_now = [this] { return room(); };
  auto clients =
      api::ClientListener::open({config.listen, config.client_port}, world_.kv, world_.admin,
                                network, world_.log, world_.metrics, room_now);
  if (!clients) return clients.error();
  clients_ = std::move(*clients);

  console_ = std::make_unique<api::ConsoleService>(world_.admin, world_.kv, world_.kj, network,
                                                   world_.security.own_login());
  api::HttpLimits limits;
  limits.connections_most = room().monitors;
  const auto probe = [this](const std::string& keyspace, const std::string& level) {
    return probe_level(*world_.view(), keyspace, level);
  };
  const auto probe_writes = std::bind_front(
      &WriteProbe::probe, std::make_shared<WriteProbe>(world_.kv.loop, world_.admin, world_.view));
  const auto metrics = [this] { return world_.config.shared.metrics(metrics_text()); };
  const auto not_ready = [this] {
    auto own = world_.not_ready();
    return own ? own : world_.config.shared.not_ready();
  };
  auto http = api::make_http_service(
      world_.kj, network, {config.listen, config.http_port},
      {metrics, not_ready, console_.get(), config.allow_faults ? config.console_token : "",
       config.allowed_hosts, &console_->access(), probe, probe_writes},
      limits, world_.metrics, world_.log);
  if (!http) return http.error();
  http_ = std::move(*http);

  doors_ = std::make_unique<AppDoors>(AppDoors::World{config, world_.kv, world_.admin, room_now,
                                                      world_.kj, network, world_.log,
                                                      world_.metrics, world_.socket_wait});
  if (Status doors = doors_->open(); !doors) return doors;

  const api::ConnectionRoom found = room();
  if (found.clients < config.serve.max_connections()) {
    world_.log.warn("node.few_files",
                    {{"may_open", config.files_most},
                     {"clients", found.clients},
                     {"wanted", config.serve.max_connections()},
                     {"advice", "ulimit -n " + std::to_string(found.files_wanted)}});
  }
  return Done{};
}

std::string Listeners::metrics_text() const {
  const auto view = world_.view();
  return world_.metrics.render() +
         (view ? api::kv::keyspace_metrics(*view, world_.kv) + link_metrics(*view) : "") +
         world_.admin.dc_admin().metrics();
}

api::ConnectionRoom Listeners::room() const {
  const NodeConfig& config = world_.config;
  const auto view = world_.view();
  const std::size_t known = view ? view->members.size() - 1 : 0;
  const std::size_t strangers = std::min(world_.security.max_strangers(), config.files_most / 2);
  const std::size_t runs = storage::max_open_runs(config.files_most);
  api::ConnectionRoom out = api::room_for_connections(
      config.files_most - strangers - runs, std::max(known, config.seeds.size()),
      config.serve.max_connections(), AppDoors::connections_most(config));
  if (strangers > 0) out.files_wanted += runtime::LobbyLimits().max_connections;
  // The share of the runs grows with the limit.
  out.files_wanted += storage::max_open_runs(2 * out.files_wanted);
  return out;
}

void Listeners::drain() {
  clients_->drain();
  doors_->drain();
}

std::size_t Listeners::calls_under_way() const {
  return clients_->calls_under_way() + doors_->calls_under_way();
}

}  // namespace parley::node
