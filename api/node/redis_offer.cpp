#include "api/node/redis_offer.h"

#include "api/redis/redis_topology.h"

namespace parley::api {

// The work takes a turn of its own, since the gossiper may be in the middle of a change.
void RedisOffer::update(bool is_ready) {
  timer_.after(Duration{}, [this, is_ready] { apply(is_ready); });
}

void RedisOffer::apply(bool is_ready) {
  const membership::ViewPtr view = gossiper_.view();
  if (view == nullptr) return;
  port_.view_changed(*view);
  if (view->layout != nullptr && std::exchange(is_offered_, is_ready) != is_ready) {
    gossiper_.set_items(
        is_ready ? redis_port_items(*view, config_.redis_port, config_.redis_cluster) : Bytes());
  }
  if (is_ready) port_.set_ready();
}

}  // namespace parley::api
