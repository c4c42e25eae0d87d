#include "api/server/kv_calls.h"

#include <kj/debug.h>

#include "api/schema/client_codec.h"
#include "api/server/kv_codec.h"

namespace parley::api {
namespace {

// For the bits of `needs` that a later version of the client library may set.
Error unknown_needs() {
  return {ErrorCode::Unsupported,
          "this node's version of Parley does not know all that the call needs, and did nothing: "
          "upgrade the node"};
}

// Whether the replies and values fit a message, and the client reads quickly enough for them.
Status admit_replies(kv::Access& access, kv::Caller& caller, const replication::ApplyReply& reply) {
  constexpr std::size_t kAlwaysAdmitted = 4_KiB, kMaxBytes = 30_MiB;
  const std::size_t bytes = reply_bytes(reply);
  if (bytes <= kAlwaysAdmitted || (reply.replies.empty() && reply.values.empty())) return Done{};
  if (bytes > kMaxBytes) return Error{ErrorCode::TooLarge, "the replies do not fit one message"};
  return access.admit_answer(caller, kv::reply_bytes_least(reply));
}

// What has been written cannot be refused any more.
replication::ApplyReply without_replies(const replication::ApplyReply& reply, const Error& why) {
  auto out = kv::refused_apply(why, reply.level);
  if (reply.has_changed) {
    out.outcome = replication::Outcome::Unknown;
    out.error = Error{ErrorCode::Unknown,
                      "the commands were applied, but their replies are lost: " + why.message};
    out.has_changed = out.is_decided = true;
  }
  return out;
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
  if ((in.getNeeds() & ~client::kNeedsSerial) != 0) out.plan = unknown_needs();
  return out;
}

KvCalls::Planned KvCalls::plan(schema::WriteOptions::Reader options,
                               kv::Operation operation) const {
  const bool in_memory = options.getDurability() == schema::Durability::MEMORY;
  Planned out =
      plan(options, operation,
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

KvCalls::Apply KvCalls::read_apply(schema::KeyValue::ApplyParams::Reader params) const {
  kv::Apply wanted;
  Status valid = api::read_apply(params.getRequest(), wanted);
  const auto operation = valid ? kv::operation_of(wanted.commands) : kv::Operation::Read;
  if (operation == kv::Operation::Write && params.getRequest().getReadOnly()) {
    valid = Error{ErrorCode::InvalidArgument, "the call is read-only, but a command may write"};
  }
  Apply out{plan(params.getOptions(), operation), std::move(wanted)};
  if (out.plan && !valid) out.plan = valid.error();
  return out;
}

void KvCalls::start_apply(Apply&& call, kv::Access::Then<replication::ApplyReply> done) const {
  if (!call.plan) return done(kv::refused_apply(call.plan.error(), call.level));
  std::size_t bytes = call.argument.key.size();
  for (const Command& command : call.argument.commands) {
    for (const Bytes& word : command) bytes += sizeof(Bytes) + word.size();
  }
  auto ticket = access().admit(caller_, 1, bytes);
  if (!ticket) return done(kv::refused_apply(ticket.error(), call.level));
  access().apply(*call.plan, std::move(call.argument),
                 [calls = *this, ticket = std::move(*ticket),
                  done = std::move(done)](replication::ApplyReply reply) {
                   ticket->answered();
                   if (!calls.state_->open) return done(std::move(reply));
                   const Status room = admit_replies(calls.access(), *calls.caller_, reply);
                   done(room ? std::move(reply) : without_replies(reply, room.error()));
                 });
}

}  // namespace parley::api
