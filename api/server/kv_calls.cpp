#include "api/server/kv_calls.h"

#include <kj/debug.h>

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

}  // namespace

void ServeState::require_open() const {
  if (!open) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "this node has stopped serving"));
  }
}

template <typename Reader>
KvCalls::Planned KvCalls::plan(Reader in, kv::Operation operation, kv::Options options) const {
  const auto level = read_level(in.getLevel());
  if (level) options.level = *level;
  options.timeout = kv::timeout_in_ms(in.getTimeoutMs());
  options.trace = in.getTrace();
  options.others_left = in.getOthersLeft();
  const auto keyspace = in.getKeyspace();
  Planned out{access().plan(*caller_, {keyspace.begin(), keyspace.size()}, operation, options),
              options.level};
  if (out.plan && !level) out.plan = level.error();
  if (out.plan) out.level = out.plan->level;
  if (in.getNeeds() != 0) out.plan = unknown_needs();
  return out;
}

KvCalls::Planned KvCalls::plan(schema::WriteOptions::Reader options) const {
  const bool in_memory = options.getDurability() == schema::Durability::MEMORY;
  Planned out =
      plan(options, kv::Operation::Write,
           {.durability = in_memory ? storage::Durability::Memory : storage::Durability::Fsync,
            .ignores_default_ttl = options.getIgnoresDefaultTtl()});
  if (out.plan && !in_memory && options.getDurability() != schema::Durability::FSYNC) {
    out.plan = Error{ErrorCode::Unsupported, "unknown durability", 0};
  }
  return out;
}

KvCalls::Planned KvCalls::plan(schema::ReadOptions::Reader options, kv::Operation operation) const {
  return plan(options, operation, {});
}

KvCalls::Write KvCalls::read_write(schema::Write::Reader write, bool is_delete,
                                   schema::WriteOptions::Reader options) const {
  Write out{plan(options), {}};
  if (!out.plan) return out;
  const Status read = api::read_write(write, is_delete, out.argument);
  if (!read) out.plan = read.error();
  return out;
}

KvCalls::Read KvCalls::read_get(capnp::Data::Reader key,
                                schema::ReadOptions::Reader options) const {
  return {plan(options, kv::Operation::Read), client::bytes_of(key)};
}

}  // namespace parley::api
