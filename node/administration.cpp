#include "node/administration.h"

#include "api/admin/cluster_admin_rows.h"
#include "api/schema/unwritable.h"
#include "node/clock_trouble.h"
#include "node/data_conditions.h"
#include "node/self_description.h"
#include "replication/batch/batch_finisher.h"

namespace parley::node {

Administration::Administration(World world, SeedBook& seeds, Random& random)
    : world_(std::move(world)),
      seeds_(world_.gossiper, seeds, world_.config.found, world_.log),
      trash_(world_.loop, world_.rpc, world_.store, world_.repair, world_.gossiper,
             world_.replication.time(), world_.log),
      editor_(world_.gossiper.layouts(), trash_, world_.loop, Random(random.secret("databases"))),
      slot_sums_({world_.loop, world_.rpc, world_.store, world_.repair, world_.serving_view}),
      partitions_({world_.config.replication, world_.loop, world_.rpc, world_.store,
                   *world_.replication.hot_partitions(), *world_.replication.request_log(),
                   [this] { return world_.gossiper.view(); }}),
      keyspaces_(world_.gossiper, trash_, Random(random.secret("keyspaces"))),
      compactions_(world_.loop, world_.rpc, world_.store, world_.replication,
                   [this] { return world_.gossiper.view(); }),
      snapshots_({world_.loop, world_.rpc, world_.store, [this] { return world_.gossiper.view(); },
                  world_.not_ready, [this] { return world_.replication.batches()->pause(); }},
                 world_.log, Random(random.secret("snapshots"))) {}

Status Administration::start() {
  if (Status started = start_users(); !started) return started;
  cluster_ = std::make_unique<api::ClusterAdminService>(api::ClusterAdminWorld{
      world_.loop, world_.rpc, world_.store, world_.gossiper, world_.replication, world_.repair,
      keyspaces_, slot_sums_, [this] { return info(); }, world_.faults, world_.ring, &world_.purge,
      user_admin_.get(), [this](const Endpoint& at) { return world_.refusals.reason_of(at); },
      &partitions_, &compactions_, &snapshots_});
  finding_metrics_.emplace(world_.metrics, world_.gossiper, *cluster_,
                           [this] { return is_clock_off(); });
  return Done{};
}

Status Administration::start_users() {
  api::auth::Authenticator* authenticator = world_.security.authenticator();
  if (authenticator == nullptr) return Done{};
  auto stored = api::UserService::stored_in(world_.store);
  if (!stored) return stored.error();
  const auto view = [this] { return world_.gossiper.view(); };
  users_ = std::make_unique<api::UserService>(
      api::UserService::World{world_.loop, world_.rpc, world_.store, *authenticator, view,
                              [this] { return world_.identity.rebuilding; }, world_.users_ready,
                              world_.config.insecure, world_.log},
      world_.config.keys.secrets, std::move(*stored));
  user_admin_ = std::make_unique<api::UserAdmin>(*users_, view, &editor_);
  return Done{};
}

bool Administration::is_clock_off() const {
  return clock_trouble(world_.gossiper.clock_off(), world_.config.membership.max_clock_offset())
      .has_value();
}

client::NodeInfo Administration::info() const {
  client::NodeInfo info = own_info(world_.config, world_.identity, world_.gossiper.view());
  info.storage_id = to_text(world_.replication.replica().storage_id());
  info.uptime_ms = static_cast<std::uint64_t>(to_millis(world_.loop.now() - world_.begun));
  info.load_bytes = world_.store.bytes_on_disk();
  for (const auto& [target, totals] : world_.replication.hints().totals())
    info.hints += totals.hints;
  info.ready = world_.not_ready().value_or("ready");
  world_.security.describe_certificate(info);
  info.work = api::work_rows(world_.metrics);
  identities_.add_conditions(info.conditions);
  if (auto missing = seeds_.condition()) info.conditions.push_back(std::move(*missing));
  if (is_clock_off()) info.conditions.push_back({"clock_off"});
  if (std::string failure = world_.store.write_failure(); !failure.empty())
    info.conditions.push_back({client::kUnwritableCondition, std::move(failure)});
  add_data_conditions(world_.store, world_.gossiper.view(), world_.config.shared.crashing(),
                      world_.config.storage.large_folder_bytes(), info.conditions);
  for (const ConditionSource& source : condition_sources_) source(info.conditions);
  return info;
}

}  // namespace parley::node
