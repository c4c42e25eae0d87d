#include "api/http/kv_work.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "api/admin/cluster_admin_rows.h"
#include "api/http/apply_reply.h"
#include "api/http/apply_request.h"
#include "api/http/in_turn.h"
#include "api/http/kv_reply.h"
#include "api/json/cluster_json.h"
#include "api/kv/counted_tokens.h"
#include "base/plain_op.h"
#include "base/send_time.h"
#include "replication/read/read_reply.h"
#include "runtime/kj/later.h"
#include "values/table.h"

namespace parley::api {
namespace {

// Makes the answer to a reply of `bytes` in its turn. Both count from the moment that they exist.
template <typename Encode, typename Refuse>
kj::Promise<HttpReply> encode_counted(kv::Access& access, const kv::CallerPtr& caller,
                                      std::size_t bytes, Encode encode, Refuse refuse) {
  if (bytes <= kMaxUnthrottledBytes) return encode();
  auto held = access.extend(caller, 0, bytes);
  if (!held) return refuse(held.error());
  return in_turn<HttpReply>(
      access, bytes,
      [&access, caller, held = std::move(*held), encode = std::move(encode), refuse]() mutable {
        HttpReply answer = encode();
        held.reset();
        const auto room = access.extend(caller, 0, answer.body.size());
        if (!room) return refuse(room.error());
        answer.held = *room;
        return answer;
      },
      refuse);
}

// A key that drops a result answers `unknown` to all earlier times, so one from the future would
// hurt other callers.
std::optional<HttpReply> refuse_if_ahead(WallTime first_sent, WallTime now) {
  constexpr std::int64_t kMaxAheadMs = 1000;
  const std::int64_t ahead = first_sent.millis - now.millis;
  if (ahead <= kMaxAheadMs) return std::nullopt;
  const Error error{ErrorCode::ClockSkew,
                    "not written: Parley-First-Sent is " + std::to_string(ahead) +
                        " ms ahead of the cluster's time; correct the sender's clock"};
  Json receipt = {{"outcome", "not_written"}};
  RetryAdvice{.first_sent = now}.add_to(receipt, error);
  return error_reply(503, error, std::move(receipt));
}

// The sender of a marked attempt has to judge the age in its reply (base/send_time.h). The node
// does that for its HTTP clients.
void check_retry_date(replication::WriteReply& reply, Duration waited) {
  if (reply.outcome != replication::Outcome::Ok || !is_misdated(reply.age_ms, waited)) return;
  reply.outcome = replication::Outcome::Unknown;
  reply.error = Error{ErrorCode::Unknown,
                      "an earlier attempt is older than the retry age says, or the clocks of two "
                      "replicas differ: repeat it with the whole time since the first attempt, or "
                      "read the key"};
  reply.replicas.clear();
}

// It has as much of the write as decides whether that may follow its read.
kv::Update update_after(BeforeWrite kind) {
  kv::Update update;
  if (kind != BeforeWrite::Delete) update.write.value.emplace();
  update.replaces = kind == BeforeWrite::Put ? kv::Replaces::OneValue : kv::Replaces::AllValues;
  return update;
}

}  // namespace

Result<KvJob> KvWork::plan(kv::CallerPtr caller, KvRequest request) const {
  if (request.verb == KvVerb::Patch && !request.expiry) {
    return invalid("PATCH changes the expiry, and needs ttl=30m, ttl=never or expires_at=TIME");
  }
  // Whether commands write is known only with the body, so apply() plans again.
  const bool writes = request.verb == KvVerb::Post ? request.action != KvAction::Commands
                                                   : request.verb != KvVerb::Get;
  const bool precedes_write = request.before_write != BeforeWrite::No;
  request.options.wants_only_context =
      precedes_write && request.before_write != BeforeWrite::Update;
  const auto operation = writes || precedes_write        ? kv::Operation::Write
                         : request.asks == KvAsks::Value ? kv::Operation::Read
                                                         : kv::Operation::Inspect;
  request.options.ignores_default_ttl = request.expiry.has_value();
  // This time only dates a retry. A plan would take it for proof that the request has not waited.
  std::optional<Instant> sent = std::exchange(request.options.sent, std::nullopt);
  if (request.options.retry_age && !sent) sent = access_.loop().now();
  if (AtLeastPtr& tokens = request.options.at_least) {
    if (const Status room = kv::count_tokens(access_, caller, tokens); !room) return room.error();
  }
  auto plan = access_.plan(*caller, request.keyspace, operation, request.options);
  if (!plan) return plan.error();
  plan->options.sent = sent;
  return KvJob{std::move(caller), std::move(request), *plan};
}

kj::Promise<HttpReply> KvWork::carry_out(KvJob job, Bytes value) {
  if (job.request.runs_commands()) return apply(std::move(job), std::move(value));
  if (job.request.reads_value()) {
    auto seen =
        runtime::later<replication::ReadReply>([&](auto done) { read(job, std::move(done)); });
    return seen.then([this, job = std::move(job)](replication::ReadReply&& reply) mutable {
      return answer_read(job, std::move(reply));
    });
  }
  access_.restart_timeout(job.plan);
  return job.request.verb == KvVerb::Get ? inspect(job) : write(std::move(job), std::move(value));
}

void KvWork::read(KvJob& job, kv::Access::Then<replication::ReadReply> done) {
  access_.restart_timeout(job.plan);
  access_.read(job.plan, std::move(job.request.key), std::move(done));
}

kj::Promise<HttpReply> KvWork::answer_read(const KvJob& job, replication::ReadReply reply) {
  const KvRequest& request = job.request;
  if (job.plan.options.wants_only_context)
    return context_reply(job.plan, update_after(request.before_write), reply);
  const std::size_t bytes = kv::reply_bytes_least(reply);
  return encode_counted(
      access_, job.caller, bytes,
      [seen = std::move(reply), json = request.json, conditions = request.conditions] {
        return read_reply(seen, json, conditions);
      },
      [](const Error& why) { return refusal_reply(why); });
}

kj::Promise<HttpReply> KvWork::write(KvJob job, Bytes value) {
  KvRequest& request = job.request;
  kv::Update update{{std::move(request.key), {}, request.context.value_or(""), request.op}};
  // The client's id is hashed first, since only its last bytes stay, and these need not be random.
  if (request.verb == KvVerb::Put && request.is_plain)
    update.write.op = make_plain_op(value, plain_op_of(request.op));
  if (request.verb == KvVerb::Put) update.write.value = std::move(value);
  if (request.verb == KvVerb::Patch) update.write.touch = replication::Touch::Yes;
  update.write.expiry = request.expiry.value_or(Expiry::never());
  update.write.type = request.type;
  if (request.reads_first()) {
    update.replaces = request.replace ? kv::Replaces::AllValues : kv::Replaces::OneValue;
  }
  update.siblings = std::move(request.siblings);
  return runtime::later<kv::Updated>([&](auto done) {
           access_.update(job.caller, job.plan, std::move(update), std::move(done));
         })
      .then([this, wrote = std::move(job.wrote), verb = request.verb,
             sent = job.plan.options.sent](kv::Updated&& updated) {
        if (sent) check_retry_date(updated.reply, access_.loop().now() - *sent);
        if (wrote && updated.end == kv::Updated::End::Sent) {
          for (const auto& reply : updated.earlier) wrote(reply);
          wrote(updated.reply);
        }
        // Only a PATCH gets 404, although the leader of a serial key also says what a delete found.
        if (verb != KvVerb::Patch) updated.reply.touched.reset();
        return update_reply(std::move(updated), verb == KvVerb::Put);
      });
}

kj::Promise<HttpReply> KvWork::apply(KvJob job, Bytes body) {
  const KvRequest& request = job.request;
  auto own = commands_of(request, std::move(body));
  if (!own) return refusal_reply(own.error(), true);
  kv::Apply wanted{request.key, request.conditions.commands(), request.op};
  std::ranges::move(*own, std::back_inserter(wanted.commands));
  const auto effect = values::check(wanted.commands);
  if (!effect) return refusal_reply(effect.error(), true);
  const bool writes = *effect != values::Effect::Reads;
  if (writes && request.is_read_only)
    return refusal_reply(invalid("the request is read-only, but a command may write"), true);
  const auto plan =
      access_.plan(*job.caller, request.keyspace,
                   writes ? kv::Operation::Write : kv::Operation::Read, request.options);
  if (!plan) return refusal_reply(plan.error(), true);
  // An update of a CRDT goes on without the time, to be refused for its op-id.
  if (request.first_sent != WallTime{} && *effect != values::Effect::Merges) {
    if (auto refusal = refuse_if_ahead(request.first_sent, access_.time().date()))
      return std::move(*refusal);
    wanted.first_sent = request.first_sent;
    wanted.is_retry =
        may_be_retry(request.op, request.options.is_op_drawn, request.options.retry_age);
  }
  // Many short words take far more memory than their JSON did.
  std::size_t words = 0;
  for (const Command& command : wanted.commands) words += command.size();
  auto held = access_.extend(job.caller, 0, words * sizeof(Bytes));
  if (!held) return refusal_reply(held.error(), true);
  auto applied = runtime::later<replication::ApplyReply>(
      [&](auto done) { access_.apply(*plan, std::move(wanted), std::move(done)); });
  return applied.attach(std::move(*held))
      .then([this, writes, job = std::move(job)](replication::ApplyReply&& reply) {
        const std::size_t bytes = kv::memory_of(reply);
        const bool wrote = writes && reply.outcome != replication::Outcome::NotWritten;
        return encode_counted(
            access_, job.caller, bytes,
            [asked = job.request, result = std::move(reply)]() mutable {
              return apply_reply(asked, std::move(result));
            },
            [wrote](const Error& why) { return no_room_reply(why, wrote); });
      });
}

kj::Promise<HttpReply> KvWork::inspect(const KvJob& job) {
  if (job.request.asks == KvAsks::Endpoints) {
    const auto replicas = admin_.endpoints(job.request.keyspace, job.request.key);
    return replicas ? json_reply(endpoints_json(*replicas)) : refusal_reply(replicas.error());
  }
  return runtime::later<replication::InspectReply>(
             [&](auto done) { access_.inspect(job.plan, job.request.key, std::move(done)); })
      .then([this, caller = job.caller](replication::InspectReply&& reply) {
        std::size_t bytes = 0;
        for (const auto& row : reply.replicas)
          bytes += sizeof(row) + row.version.size() + row.context.size();
        return encode_counted(
            access_, caller, bytes,
            [found = std::move(reply)] {
              const auto seen = inspect_result(found);
              return seen ? json_reply(inspect_json(*seen)) : refusal_reply(seen.error());
            },
            [](const Error& why) { return refusal_reply(why); });
      });
}

kj::Promise<HttpReply> KvWork::status(std::optional<Duration> timeout) {
  return runtime::later<Result<client::ClusterStatus>>(
             [&](auto done) { admin_.status(access_.timeout(timeout), std::move(done)); })
      .then([](Result<client::ClusterStatus>&& status) {
        return status ? json_reply(status_json(*status)) : refusal_reply(status.error());
      });
}

Partitioner KvWork::partitioner_of(const kv::Plan& plan) const {
  const auto view = access_.view();
  const auto* keyspace = view ? (*view)->keyspace(plan.keyspace) : nullptr;
  return keyspace != nullptr ? keyspace->partitioner : kWholeKeys;
}

kj::Promise<HttpReply> KvWork::list(const kv::CallerPtr& caller, ListRequest request) {
  const auto plan_for = [&](kv::Operation operation) {
    return access_.plan(*caller, request.keyspace, operation, request.options);
  };
  const bool is_raised =
      request.scan.wants == replication::ScanWants::Values && !request.scan.range;
  auto plan = plan_for(is_raised ? kv::Operation::Export : kv::Operation::Scan);
  if (!plan) return refusal_reply(plan.error());
  // A page in a format of files is an export, which has to find every key.
  if (is_raised && !request.format) {
    const auto usual = plan_for(kv::Operation::Scan);
    if (usual && usual->level != plan->level) request.or_level = usual->level;
  }
  plan->options.or_level = request.or_level;
  if (!request.scan.after && partitioner_of(*plan).separator) {
    return refusal_reply(
        invalid("in a keyspace with a separator, cursors are text and not numbers: pass each on "
                "unchanged"));
  }
  auto listed = runtime::later<replication::ScanReply>(
      [&](auto done) { access_.scan(*plan, request.scan, std::move(done)); });
  return listed.then([this, caller, request = std::move(request)](
                         replication::ScanReply&& page) -> kj::Promise<HttpReply> {
    const std::size_t bytes = kv::memory_of(page);
    // A range was admitted by its limit, before the size of its rows was known.
    auto held = request.scan.range ? access_.extend(caller, 0, bytes)
                                   : Result<kv::TicketPtr>(kv::TicketPtr());
    if (!held) return refusal_reply(held.error());
    return write_out(std::make_shared<ListAnswer>(std::move(page), request), bytes)
        .attach(std::move(*held));
  });
}

kj::Promise<HttpReply> KvWork::delete_range(const kv::CallerPtr& caller,
                                            const ListRequest& request) {
  const auto plan = access_.plan(*caller, request.keyspace, kv::Operation::Write, request.options);
  if (!plan) return refusal_reply(plan.error(), true);
  auto deleted = runtime::later<kv::RangeDeleted>(
      [&](auto done) { access_.delete_range(caller, *plan, request.scan, std::move(done)); });
  return deleted.then([](kv::RangeDeleted&& page) { return range_delete_reply(page); });
}

// Others have their turns between the parts.
kj::Promise<HttpReply> KvWork::write_out(std::shared_ptr<ListAnswer> answer, std::size_t bytes) {
  auto written = in_turn<Result<bool>>(
      access_, bytes, [answer] { return Result<bool>(answer->write_part()); },
      [](const Error& why) { return Result<bool>(why); });
  return written.then(
      [this, answer = std::move(answer), bytes](Result<bool>&& is_whole) -> kj::Promise<HttpReply> {
        if (!is_whole.ok()) return refusal_reply(is_whole.error());
        if (*is_whole) return answer->take();
        return write_out(answer, bytes);
      });
}

}  // namespace parley::api
