// The rights of publishers and subscribers.
#include "api/kv/access.h"
#include "api/pubsub/broker.h"
#include "membership/layout/keyspace_edits.h"

namespace parley::api::kv {
namespace {

pubsub::Scope scope_of(const membership::View& view, const membership::KeyspaceRecord& keyspace) {
  const unsigned databases = view.redis_compat ? membership::kRedisDatabases : 1;
  for (unsigned database = 0; database < databases; ++database) {
    if (membership::redis_keyspace(database) == keyspace.name) return {keyspace.rights_id(), true};
  }
  return {keyspace.rights_id(), false};
}

bool may_hear(const KvWorld& world, const Caller& caller, const KeyspaceId& rights_id) {
  return world.authenticator == nullptr ||
         world.authenticator->permits(caller.login, Right::Read, rights_id);
}

pubsub::Subscriptions::Filter readable_databases(const KvWorld& world, const Caller& caller) {
  return [&world, &caller](const pubsub::Scope& scope) {
    return scope.is_database && may_hear(world, caller, scope.rights_id);
  };
}

Error channels_are_gone() { return {ErrorCode::NotFound, "the keyspace has been dropped"}; }

}  // namespace

void Access::publish(const Plan& plan, pubsub::Message&& message, Then<Result<std::size_t>> done) {
  PARLEY_CHECK(plan.operation == Operation::Write);
  const auto serving = view();
  if (!serving) return done(serving.error());
  const auto* keyspace = (*serving)->keyspace(plan.keyspace);
  if (keyspace == nullptr) return done(channels_are_gone());
  message.scope = scope_of(**serving, *keyspace);
  world_.broker.publish(std::move(message), plan.deadline, std::move(done));
}

Result<std::unique_ptr<pubsub::Subscriber>> Access::subscribe(const CallerPtr& caller,
                                                              const Plan& plan,
                                                              pubsub::SubscribeRequest wanted) {
  PARLEY_CHECK(plan.operation == Operation::Read);
  const auto serving = view();
  if (!serving) return serving.error();
  const auto* keyspace = (*serving)->keyspace(plan.keyspace);
  if (keyspace == nullptr) return channels_are_gone();
  auto check = [this, caller, name = keyspace->name, id = keyspace->rights_id()]() -> Status {
    if (gate_.is_closed()) return Error{ErrorCode::NotReady, "this node is stopping", 1000};
    const auto present = rights_id(name);
    if (!present) return present.error();
    if (*present != id) return channels_are_gone();
    return authorize(*caller, Right::Read, name);
  };
  if (const Status valid = check(); !valid) return valid.error();
  return world_.broker.subscriptions().subscribe(
      {scope_of(**serving, *keyspace),
       [this, caller](const KeyspaceId& id) { return may_hear(world_, *caller, id); },
       std::move(check)},
      std::move(wanted));
}

std::size_t Access::count_subscribers(const Caller& caller, const Bytes& channel) const {
  return world_.broker.subscriptions().count(channel, readable_databases(world_, caller));
}

std::vector<ByteView> Access::subscribed_names(const Caller& caller, pubsub::Match match) const {
  return world_.broker.subscriptions().names(match, readable_databases(world_, caller));
}

}  // namespace parley::api::kv
