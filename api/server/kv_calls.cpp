#include "api/server/kv_calls.h"

#include <kj/debug.h>

#include <algorithm>
#include <utility>

#include "api/schema/client_codec.h"
#include "api/server/kv_codec.h"

namespace parley::api {
namespace {

// Of the bits of `needs`, which a later version of the client library may set, this one knows none.
Error unknown_needs() {
  return {ErrorCode::Unsupported,
          "this node's version of Parley does not know all that the call needs, and did nothing: "
          "upgrade the node"};
}

replication::Level default_level(const membership::KeyspaceRecord& keyspace, bool is_read) {
  const auto kept =
      replication::level_from_code(is_read ? keyspace.read_level : keyspace.write_level);
  return kept.value_or(replication::Level{});  // a newer node's word: quorum is safe
}

}  // namespace

void ServeState::require_open() const {
  if (!open) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "this node has stopped serving"));
  }
}

Duration timeout_of(std::uint32_t timeout_ms, const ServeOptions& options) {
  const Duration wanted =
      timeout_ms == 0 ? kTimeoutUsual : Duration(std::chrono::milliseconds(timeout_ms));
  return std::min<Duration>(wanted, options.timeout_most());
}

Result<membership::ViewPtr> ready_view(const KvWorld& world) {
  auto view = world.view();
  if (view != nullptr) return view;
  return Error{ErrorCode::NotReady, "this node is not serving yet: " + world.waiting_for(), 500};
}

std::size_t bytes_of(schema::Write::Reader write) {
  return write.getKey().size() + write.getValue().size() + write.getContext().size();
}

Result<replication::WriteRequest> write_request(schema::Write::Reader write, bool is_delete,
                                                const KvCalls::Terms& terms) {
  auto request = read_write(write, is_delete);
  if (!request) return request;
  request->keyspace = terms.keyspace;
  request->level = terms.level;
  request->durability = terms.durability;
  request->deadline = terms.deadline;
  request->trace = terms.trace;
  request->others_left = terms.others_left;
  return request;
}

Result<KvCalls::Terms> KvCalls::terms(schema::WriteOptions::Reader options) const {
  if (options.getNeeds() != 0) return unknown_needs();
  auto out = terms(options.getKeyspace(), options.getLevel(), options.getTimeoutMs(), false);
  if (!out) return out;
  out->trace = options.getTrace();
  out->others_left = options.getOthersLeft();
  switch (options.getDurability()) {
    case schema::Durability::FSYNC: return out;
    case schema::Durability::MEMORY: out->durability = storage::Durability::Memory; return out;
  }
  return Error{ErrorCode::Unsupported, "unknown durability", 0};
}

Result<KvCalls::Terms> KvCalls::terms(schema::ReadOptions::Reader options) const {
  if (options.getNeeds() != 0) return unknown_needs();
  auto out = terms(options.getKeyspace(), options.getLevel(), options.getTimeoutMs(), true);
  if (!out) return out;
  out->trace = options.getTrace();
  out->others_left = options.getOthersLeft();
  return out;
}

Result<KvCalls::Terms> KvCalls::terms(capnp::Text::Reader keyspace, schema::Level::Reader level,
                                      std::uint32_t timeout_ms, bool is_read) const {
  const auto view = ready_view(state_->world);
  if (!view) return view.error();
  const auto found = find_keyspace(**view, {keyspace.begin(), keyspace.size()});
  if (!found) return found.error();
  const auto wanted = read_level(level);
  if (!wanted) return wanted.error();
  Terms out;
  out.keyspace = (*found)->id;
  out.deadline = state_->world.loop.now() + timeout_of(timeout_ms, state_->world.options);
  out.level = *wanted ? **wanted : default_level(**found, is_read);
  return out;
}

std::optional<replication::Level> KvCalls::known_level(capnp::Text::Reader keyspace,
                                                       schema::Level::Reader level,
                                                       bool is_read) const {
  const auto wanted = read_level(level);
  if (!wanted || *wanted) return wanted ? *wanted : std::nullopt;
  const auto view = ready_view(state_->world);
  if (!view) return std::nullopt;
  const auto found = find_keyspace(**view, {keyspace.begin(), keyspace.size()});
  if (!found) return std::nullopt;
  return default_level(**found, is_read);
}

std::optional<Error> KvCalls::shed(Duration waited, bool is_read, Instant& deadline) const {
  const Instant now = state_->world.loop.now();
  const auto pause = state_->shedding.refuses(
      {waited, deadline - now, state_->gate.calls(), connection_->calls, state_->world.loop.lag(),
       state_->backlog, state_->world.coordinator.is_full()},
      now);
  const Duration spent = state_->shedding.spent(waited, now), timeout = deadline - now;
  // With less than half of its time left, a write would be likely to end as unknown. A read does no
  // harm, so it is tried for as long as its client may listen.
  if (!pause && spent < (is_read ? timeout : timeout / 2)) {
    deadline -= std::min(spent, timeout / 2);
    return std::nullopt;
  }
  state_->on_shed();
  return Error{ErrorCode::Overloaded, "more requests come than this node can answer in time",
               to_millis(pause.value_or(Shedding::kPauseLeast))};
}

KvCalls::Write KvCalls::read_write(schema::Write::Reader write, bool is_delete,
                                   schema::WriteOptions::Reader options) const {
  const auto shared = terms(options);
  if (!shared) {
    return {shared.error(), 0, known_level(options.getKeyspace(), options.getLevel(), false)};
  }
  return {write_request(write, is_delete, *shared), bytes_of(write), shared->level};
}

KvCalls::Read KvCalls::read_get(capnp::Data::Reader key,
                                schema::ReadOptions::Reader options) const {
  const auto shared = terms(options);
  if (!shared) {
    return {shared.error(), 0, known_level(options.getKeyspace(), options.getLevel(), true)};
  }
  return {replication::ReadRequest{shared->keyspace, client::bytes_of(key), shared->level,
                                   shared->deadline, shared->trace, shared->others_left, true},
          key.size(), shared->level};
}

}  // namespace parley::api
