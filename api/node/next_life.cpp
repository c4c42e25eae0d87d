#include "api/node/next_life.h"

namespace parley::api {

void NextLife::prepare(const membership::Refusal& refusal) {
  if (!refusal.becomes.is_nil()) return take_place(refusal);
  if (refusal.later > 0) return give_way(refusal);
  if (refusal.begins_again && world_.begin_again) return world_.begin_again(refusal.error);
  world_.fail(refusal.error);
}

void NextLife::doubt(Generation later) {
  world_.mark.begin(later, [] {});
}

void NextLife::give_way(const membership::Refusal& refusal) {
  world_.mark.begin(refusal.later, [this, refusal] {
    world_.log.warn("node.old_copy", {{"node", world_.identity.node},
                                      {"generation", world_.identity.generation},
                                      {"later", refusal.later}});
    if (world_.begin_again) world_.begin_again(refusal.error);
  });
}

// In this order: the directory must never be the member's without the mark that it lacks its data.
void NextLife::take_place(const membership::Refusal& refusal) {
  world_.mark.begin(refusal.later, [this, refusal] {
    become_node(world_.store, refusal.becomes,
                lifetime_.guard([this, refusal](const Status& became) {
                  if (!became.ok()) return world_.fail(became.error());
                  if (world_.begin_again) world_.begin_again(refusal.error);
                }));
  });
}

}  // namespace parley::api
