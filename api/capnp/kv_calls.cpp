#include "api/capnp/kv_calls.h"

#include <kj/debug.h>

#include <type_traits>

#include "api/capnp/kv_codec.h"
#include "api/kv/counted_tokens.h"
#include "api/schema/client_codec.h"
#include "base/send_time.h"

namespace parley::api {
namespace {

bool knows_needs(std::uint8_t needs) { return (needs & ~client::kKnownNeeds) == 0; }

// For the bits of `needs` that a later version of the client library may set.
Error unknown_needs() {
  return {ErrorCode::Unsupported,
          "this node's version of Parley does not know all that the call needs, and did nothing: "
          "upgrade the node"};
}

// A time that lies ahead is wrong, and tells nothing about the age of its request.
std::optional<Instant> told_send_time(std::uint32_t sent_ms, Instant now) {
  if (sent_ms == 0 || time_between(travelling_ms(now), sent_ms) > kSendTimeTolerance)
    return std::nullopt;
  return past_instant(sent_ms, now);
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

replication::ScanReply refused_range(Error error) {
  replication::ScanReply reply;
  reply.error = std::move(error);
  return reply;
}

}  // namespace

void ServeState::require_open() const {
  if (!open) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "this node has stopped serving"));
  }
}

void ServeState::end_streams() const {
  for (const auto& end : streams) end({ErrorCode::NotReady, "this node is stopping"});
}

template <typename Reader>
KvCalls::Planned KvCalls::plan_any(Reader in, kv::Operation operation, bool has_own_tokens) const {
  kv::Options options;
  const Status valid = read_options(in, options);
  if (has_own_tokens) options.at_least = std::make_shared<AtLeast>();
  if constexpr (std::is_same_v<Reader, schema::WriteOptions::Reader>)
    options.sent = told_send_time(in.getSentAtMs(), access().loop().now());
  const auto keyspace = in.getKeyspace();
  Planned out{access().plan(*caller_, {keyspace.begin(), keyspace.size()}, operation, options),
              options.level};
  if (out.plan && valid) out.level = out.plan->level;
  if (out.plan && !valid) out.plan = valid.error();
  if (!knows_needs(in.getNeeds())) out.plan = unknown_needs();
  if (options.at_least && out.plan) {
    const Status room = kv::count_tokens(access(), caller_, out.plan->options.at_least);
    if (!room) out.plan = room.error();
  }
  return out;
}

KvCalls::Planned KvCalls::plan(schema::WriteOptions::Reader options,
                               kv::Operation operation) const {
  Planned out = plan_any(options, operation);
  if (out.plan && !out.plan->options.sent) out.plan->options.sent = out.plan->begun;
  return out;
}

KvCalls::Planned KvCalls::plan(schema::ReadOptions::Reader options, kv::Operation operation,
                               bool has_own_tokens) const {
  return plan_any(options, operation, has_own_tokens);
}

KvCalls::Write KvCalls::read_write(schema::Write::Reader write, bool is_delete,
                                   schema::WriteOptions::Reader options) const {
  Write out{{plan(options), {}}};
  if (!out.plan) return out;
  const Status read = api::read_write(write, is_delete, out.argument);
  if (!read) out.plan = read.error();
  out.deletes_all = is_delete && !write.hasContext();
  return out;
}

void KvCalls::delete_all(const kv::Plan& plan, kv::Write&& write,
                         kv::Access::Then<replication::WriteReply> done) const {
  access().update(
      caller_, plan, {std::move(write), kv::Replaces::AllValues},
      [done = std::move(done)](kv::Updated updated) { done(std::move(updated.reply)); });
}

void KvCalls::start_delete(Write&& call, kv::Access::Then<replication::WriteReply> done) const {
  if (!call.plan) return done(kv::refused_write(call.plan.error(), call.level));
  auto ticket = access().admit(caller_, 1, call.argument.key.size());
  if (!ticket) return done(kv::refused_write(ticket.error(), call.level));
  delete_all(*call.plan, std::move(call.argument),
             [ticket = std::move(*ticket), done = std::move(done)](replication::WriteReply reply) {
               ticket->answered();
               done(std::move(reply));
             });
}

KvCalls::Read KvCalls::read_get(capnp::Data::Reader key,
                                schema::ReadOptions::Reader options) const {
  return {plan_get(options), client::bytes_of(key)};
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

KvCalls::Batch KvCalls::read_batch(schema::KeyValue::BatchParams::Reader params) const {
  const auto options = params.getOptions();
  Batch out;
  if (access().needs_login(*caller_)) out.valid = access().authorize(*caller_, Right::Login);
  if (out.valid) out.valid = read_options(options, out.options);
  if (out.valid && out.options.at_least) out.valid = at_least_needs_one_key();
  if (out.valid)
    out.valid = api::read_batch(params.getRequest(), options.getKeyspace(), out.wanted);
  if (!knows_needs(options.getNeeds())) out.valid = unknown_needs();
  return out;
}

void KvCalls::start_batch(Batch&& call, kv::Access::Then<replication::BatchReply> done) const {
  if (!call.valid) return done(kv::refused_batch(call.valid.error()));
  access().batch(caller_, call.options, std::move(call.wanted), std::move(done), call.waited);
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

KvCalls::Range KvCalls::read_range(schema::KeyValue::RangeParams::Reader params) const {
  Planned planned = plan(params.getOptions(), kv::Operation::Scan);
  auto page = planned.plan ? api::read_range(params.getRange()) : planned.plan.error();
  if (!page) return {{page.error(), planned.level}, {}};
  return {std::move(planned), std::move(*page)};
}

void KvCalls::start_range(Range&& call, kv::Access::Then<replication::ScanReply> done) const {
  if (!call.plan) return done(refused_range(call.plan.error()));
  auto ticket = access().admit(caller_, 1, kv::scan_bytes_of(call.argument));
  if (!ticket) return done(refused_range(ticket.error()));
  access().scan(*call.plan, std::move(call.argument),
                [calls = *this, ticket = std::move(*ticket),
                 done = std::move(done)](replication::ScanReply reply) {
                  ticket->answered();
                  if (!calls.state_->open || reply.error) return done(std::move(reply));
                  const Status room =
                      calls.access().admit_answer(*calls.caller_, payload_bytes(reply));
                  done(room ? std::move(reply) : refused_range(room.error()));
                });
}

}  // namespace parley::api
