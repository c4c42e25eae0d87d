// KeyValue.apply as calls of the ClientCore, one for each round of ApplyRetries.
#include "api/client/apply_retries.h"
#include "api/client/client_requests.h"
#include "api/schema/client_codec.h"
#include "api/schema/commands.h"

namespace parley::client {
namespace {

struct ApplyJob {
  Bytes key;
  std::vector<Command> commands;
  WriteOptions options;
  ApplyRetries retries;
  Then<ApplyResult> done;
  bool read_only = false;
  bool mints_op = false;
  bool updates_crdt = false;  // no op-id makes it harmless to repeat
};

class ApplyCall final : public ClientCall {
 public:
  ApplyCall(ClientCore& core, ApplyJob job, Duration timeout, Duration delay = {})
      : ClientCall(
            {.purpose = job.read_only ? Purpose::Read : Purpose::Write,
             .timeout = timeout,
             .hedging = !job.updates_crdt,
             .to_leader = (!job.read_only && !job.updates_crdt) || job.options.level == "serial",
             .delay = delay,
             .skips_slow_dial = job.updates_crdt,
             .has_dc_level = is_dc_level(job.options.level)}),
        core_(core),
        job_(std::move(job)) {}

  std::string_view keyspace() const override { return job_.options.keyspace; }
  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(job_.key));
  }
  void reorder(std::vector<Endpoint>& order) const override { job_.retries.reorder(order); }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    const std::size_t bytes = 256 + job_.key.size() + message_bytes(job_.commands);
    auto request = to.key_value().applyRequest(capnp::MessageSize{bytes / sizeof(capnp::word), 0});
    write_attempt(request.initRequest());
    auto options = request.initOptions();
    write_options(job_.options, timeout_ms, options);
    name_dc(options);
    options.setOthersLeft(others_left());
    return request.send().then([this, attempt, node = to.endpoint()](auto&& response) {
      ApplyResult result = read_result(response.getResult());
      note_time(result);
      if (result.outcome == Outcome::NotWritten) job_.retries.refused();
      if (result.outcome == Outcome::Unknown) job_.retries.note_unknown(node);
      Verdict verdict{result.outcome, result.error, result.is_decided};
      results_.insert_or_assign(attempt, std::move(result));
      return verdict;
    });
  }
  void finish(const CallPlan::Ending& ending) override {
    ApplyResult result = settled(results_, ending, job_.options.level);
    if (job_.read_only || job_.updates_crdt) return job_.done(std::move(result));
    const auto pause = job_.retries.end_round(std::move(result), core_.now());
    if (!pause || core_.is_closing()) return job_.done(job_.retries.take_result());
    const Duration left = job_.retries.deadline() - core_.now();
    core_.run(std::make_unique<ApplyCall>(core_, std::move(job_), left, *pause));
  }

 private:
  void note_time(const ApplyResult& result) {
    if (result.now.millis <= 0) return;
    if (result.error && result.error->code == ErrorCode::ClockSkew)
      return job_.retries.correct_time(result.now);
    core_.note_cluster_time(result.now);
  }
  void write_attempt(schema::Apply::Builder out) {
    out.setKey(data_of(job_.key));
    write_commands(job_.commands, out);
    const auto marks = job_.retries.send(core_.cluster_time());
    if (job_.read_only) return out.setReadOnly(true);
    if (job_.updates_crdt && job_.mints_op) return;
    if (job_.mints_op) {
      // An op-id never goes with two times.
      if (!marks.is_retry) job_.options.op = core_.mint_op();
      out.setFirstSentMs(marks.first_sent.millis);
    }
    // An earlier call may have sent the caller's time, so each attempt with it is a retry.
    const bool has_callers_time = job_.options.first_sent != WallTime{} && !job_.updates_crdt;
    if (has_callers_time) out.setFirstSentMs(job_.options.first_sent.millis);
    out.setOpId(data_of(job_.options.op.view()));
    out.setIsRetry(marks.is_retry || has_callers_time);
  }

  ClientCore& core_;
  ApplyJob job_;
  std::map<std::size_t, ApplyResult> results_;
};

}  // namespace

void run_apply(ClientCore& core, Bytes key, std::vector<Command> commands, WriteOptions options,
               Duration timeout, Then<ApplyResult> done) {
  if (!options.op.is_nil()) timeout = std::min(timeout, kMaxTimeoutWithCallersId);
  ApplyJob job{std::move(key), std::move(commands), std::move(options),
               ApplyRetries(core.now(), timeout), std::move(done)};
  job.mints_op = job.options.op.is_nil();
  job.updates_crdt = updates_crdt(job.commands);
  core.run(std::make_unique<ApplyCall>(core, std::move(job), timeout));
}

void run_query(ClientCore& core, Bytes key, std::vector<Command> commands, ReadOptions options,
               Duration timeout, Then<ApplyResult> done) {
  ApplyJob job{std::move(key), std::move(commands), WriteOptions{},
               ApplyRetries(core.now(), timeout), std::move(done)};
  job.options.level = std::move(options.level);
  job.options.keyspace = std::move(options.keyspace);
  job.options.trace = options.trace;
  job.options.is_background = options.is_background;
  job.options.at_least = std::move(options.at_least);
  job.options.or_level = std::move(options.or_level);
  job.read_only = true;
  core.run(std::make_unique<ApplyCall>(core, std::move(job), timeout));
}

}  // namespace parley::client
