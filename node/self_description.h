// What a node tells members and operators about itself, as far as its configuration and identity
// decide that. Pure.
#pragma once

#include "api/schema/admin_rows.h"
#include "membership/driver/gossiper.h"
#include "node/node_config.h"
#include "node/start/node_identity.h"

namespace parley::node {

membership::NodeRecord own_record(const NodeConfig& config, const NodeIdentity& identity);
// Without the saved state and the callbacks.
membership::GossiperStart own_start(const NodeConfig& config, const NodeIdentity& identity);
// `view` may be null.
client::NodeInfo own_info(const NodeConfig& config, const NodeIdentity& identity,
                          const membership::ViewPtr& view);

}  // namespace parley::node
