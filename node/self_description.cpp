#include "node/self_description.h"

#include "membership/layout/names.h"

namespace parley::node {

static_assert(std::string_view(PARLEY_VERSION).starts_with(membership::kReleases.back().name),
              "a new version needs its row in membership/releases.h");

membership::NodeRecord own_record(const NodeConfig& config, const NodeIdentity& identity) {
  membership::NodeRecord self;
  self.node = identity.node;
  self.generation = identity.generation;
  self.address = config.reached_at().address;
  self.client_port = config.client_port;
  self.peer_port = config.reached_at().port;
  self.http_port = config.http_port;
  self.rack = config.rack;
  self.dc = config.dc;
  self.serves = !identity.rebuilding;
  return self;
}

membership::GossiperStart own_start(const NodeConfig& config, const NodeIdentity& identity) {
  membership::GossiperStart start;
  start.self = own_record(config, identity);
  start.cluster_name = config.cluster;
  start.bind_address = config.listen;
  start.bind_port = config.peer_port;
  start.found = config.found;
  start.replaces = config.replace;
  start.name = config.node_name;
  start.seat = config.seat;
  start.machine = config.machine;
  start.vnodes = config.vnodes;
  start.conflict_rule = config.conflict_rule;
  start.stopped_cleanly = identity.stopped_cleanly;
  start.features = config.features;
  start.redis_compat = config.redis_compat;
  start.untracked = identity.untracked;
  return start;
}

client::NodeInfo own_info(const NodeConfig& config, const NodeIdentity& identity,
                          const membership::ViewPtr& view) {
  client::NodeInfo info;
  info.node = to_text(identity.node);
  info.address = config.reached_at().address;
  info.version = PARLEY_VERSION;
  info.cluster_name = config.cluster;
  info.rack = config.rack;
  info.dc = config.dc;
  info.asked_name = config.node_name;
  if (view != nullptr) {
    info.name = name_of(*view, identity.node);
    info.cluster_id = to_text(view->cluster);
    // Not always what was asked for (LocalMember::keep_rack).
    if (const auto* self = view->find(identity.node)) {
      info.rack = self->record.rack;
      info.dc = self->record.dc;
    }
  }
  info.data_dir = config.data_dir;
  info.client_port = config.client_port;
  info.peer_port = config.peer_port;
  info.http_port = config.http_port;
  info.generation = identity.generation;
  info.options = config.option_values();
  return info;
}

}  // namespace parley::node
