#include "node/port_offers.h"

#include <utility>

#include "api/http/discovery.h"
#include "api/redis/redis_topology.h"

namespace parley::node {

// The work takes a turn of its own, since the gossiper may be in the middle of a change.
void PortOffers::update(bool is_ready) {
  timer_.after(Duration{}, [this, is_ready] { apply(is_ready); });
}

bool PortOffers::is_redis_busy() const {
  const api::RedisPort* redis = listeners_.redis();
  return redis != nullptr && redis->calls_under_way() > 0;
}

void PortOffers::apply(bool is_ready) {
  const membership::ViewPtr view = gossiper_.view();
  if (view == nullptr) return;
  api::RedisPort* redis = listeners_.redis();
  if (redis != nullptr) redis->view_changed(*view);
  if (!is_ready) redis_item_.clear();
  const Bytes items = is_ready ? items_to_offer(*view) : Bytes();
  if (std::exchange(offered_, items) != items) gossiper_.set_items(items);
  if (redis != nullptr && is_ready) redis->set_ready();
}

Bytes PortOffers::items_to_offer(const membership::View& view) {
  if (listeners_.redis() != nullptr && redis_item_.empty())
    redis_item_ = api::redis_port_items(view, config_.redis_port, config_.redis_cluster);
  return listeners_.serves_http_api() ? api::with_api_port(redis_item_, config_.api_port)
                                      : redis_item_;
}

}  // namespace parley::node
