// Access::batch: each write is planned like a single one, and all are admitted together.

#include "api/kv/access.h"
#include "api/kv/background_queue.h"
#include "api/kv/keyspace_editor.h"
#include "base/alternative.h"
#include "base/batch.h"
#include "base/final_error.h"
#include "replication/batch/batch_record.h"

namespace parley::api::kv {
namespace {

// Each write beyond the first window adds this to the default timeout, and to the bytes admitted.
constexpr Duration kTimePerBatchWrite = 2ms;
constexpr std::size_t kBytesPerBatchWrite = 1_KiB;

Result<std::size_t> batch_bytes(const Batch& batch) {
  if (batch.writes.empty()) return invalid("a batch needs at least one write");
  std::size_t bytes = 0;
  for (const BatchWrite& write : batch.writes)
    bytes += write.key.size() + (write.value ? write.value->size() : 0);
  if (batch.writes.size() <= kMaxBatchWrites && bytes <= kMaxBatchBytes) return bytes;
  return Error{ErrorCode::TooLarge, "a batch has at most " + std::to_string(kMaxBatchWrites) +
                                        " writes and " + std::to_string(kMaxBatchBytes / 1_MiB) +
                                        " MiB of keys and values: send less at once"};
}

replication::WriteRequest batch_write_request(const Plan& plan, BatchWrite&& write) {
  const bool takes_default = write.value && !plan.options.ignores_default_ttl;
  replication::WriteRequest request{
      plan.keyspace, std::move(write.key), std::move(write.value), plan.level, {}, {}, {},
      plan.deadline};
  request.expiry = write.expiry.value_or(takes_default ? plan.default_expiry : Expiry::never());
  request.touch = write.is_touch ? replication::Touch::Yes : replication::Touch::No;
  request.type = write.type;
  return request;
}

}  // namespace

void Access::batch(const CallerPtr& caller, const Options& options, Batch&& wanted,
                   Then<replication::BatchReply> done, Duration waited) {
  const auto answer = [done = std::move(done), op = wanted.op,
                       is_retry = wanted.is_retry](replication::BatchReply reply) {
    if (reply.op.is_nil()) reply.op = op;
    if (is_retry && reply.outcome == replication::Outcome::NotWritten && reply.error &&
        !is_final(reply.error->code))
      reply.error->message += "; that holds for this attempt only, so keep the op-id for the next";
    done(std::move(reply));
  };
  if (const Status known = authorize(*caller, Right::Login); !known)
    return answer(refused_batch(known.error()));
  const auto bytes = batch_bytes(wanted);
  if (!bytes) return answer(refused_batch(bytes.error()));
  const auto serving = view();
  if (!serving) return answer(refused_batch(serving.error()));

  const std::size_t calls = std::min(wanted.writes.size(), kBatchWindow);
  const std::size_t further = wanted.writes.size() - calls;
  Options timed = options;
  if (!timed.timeout) timed.timeout = timeout({}) + static_cast<int>(further) * kTimePerBatchWrite;

  replication::BatchRequest request{{}, {}, wanted.op, wanted.is_retry, options.others_left};
  request.writes.reserve(wanted.writes.size());
  std::string keyspace = wanted.writes.front().keyspace;
  auto planned = plan(*caller, keyspace, Operation::Write, timed);
  for (BatchWrite& write : wanted.writes) {
    if (write.keyspace != keyspace) {
      keyspace = write.keyspace;
      planned = plan(*caller, keyspace, Operation::Write, timed);
    }
    if (!planned)
      return answer(refused_batch(replication::of_write(request.writes.size(), planned.error())));
    if (request.writes.empty()) {
      if (auto refusal = may_shed(waited) ? shed(*caller, *planned, waited) : std::nullopt)
        return answer(refused_batch(*refusal));
      request.deadline = planned->deadline;
    }
    request.writes.push_back(batch_write_request(*planned, std::move(write)));
  }
  request.writes.front().origin = caller;
  auto ticket = admit(caller, calls, *bytes + further * kBytesPerBatchWrite);
  if (!ticket) return answer(refused_batch(ticket.error()));

  const std::size_t cost = calls + BackgroundQueue::cost_of(*bytes);
  auto run = [this, cost, queued = options.is_background, request = std::move(request),
              ticket = std::move(*ticket), answer](const Status& has_log) mutable {
    if (!has_log)
      return answer(
          refused_batch(with_alternative(refuse(has_log.error()), Alternative::SingleWrites)));
    Then<replication::BatchReply> then = [held = std::move(ticket),
                                          answer](replication::BatchReply&& reply) {
      held->answered();
      answer(std::move(reply));
    };
    if (!queued) return world_.coordinator.batch(std::move(request), std::move(then));
    world_.background.submit(&replication::Coordinator::batch, std::move(request), cost,
                             std::move(then));
  };
  if ((*serving)->keyspace(membership::kSystemKeyspace) != nullptr) return run(Done{});
  world_.editor.create_system(alive_.guard(std::move(run)));
}

}  // namespace parley::api::kv
