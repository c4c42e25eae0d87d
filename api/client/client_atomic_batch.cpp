// KeyValue.batch as calls of the ClientCore, one for each round of ApplyRetries.
#include "api/client/apply_retries.h"
#include "api/client/client_requests.h"
#include "api/schema/client_codec.h"
#include "base/batch.h"

namespace parley::client {
namespace {

struct BatchJob {
  std::vector<BatchWrite> writes;
  WriteOptions options;
  ApplyRetries retries;
  Then<BatchResult> done;
  bool mints_op = false;
  bool was_refused = false;
  std::optional<Error> will_finish = {};  // what a node said that knew the batch to be logged
};

// It goes to the leader of the batch's log record, whose key is the op-id.
class BatchCall final : public ClientCall {
 public:
  BatchCall(ClientCore& core, BatchJob job, Duration timeout, Duration delay = {})
      : ClientCall({.purpose = Purpose::Write,
                    .slot = slot_of(hash64(job.options.op.view())),
                    .timeout = timeout,
                    .to_leader = true,
                    .delay = delay,
                    .has_dc_level = is_dc_level(job.options.level)}),
        core_(core),
        job_(std::move(job)) {}

  void reorder(std::vector<Endpoint>& order) const override { job_.retries.reorder(order); }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    const std::size_t bytes = 256 + message_bytes(job_.writes);
    auto request = to.key_value().batchRequest(capnp::MessageSize{bytes / sizeof(capnp::word), 0});
    write_attempt(request.initRequest());
    auto options = request.initOptions();
    write_options(job_.options, timeout_ms, options);
    name_dc(options);
    options.setOthersLeft(others_left());
    return request.send().then([this, attempt, node = to.endpoint()](auto&& response) {
      const BatchResult result = read_result(response.getResult());
      if (result.now.millis > 0) core_.note_cluster_time(result.now);
      if (result.outcome == Outcome::NotWritten) {
        job_.retries.refused();
        job_.was_refused = true;
      }
      if (result.outcome == Outcome::Unknown) job_.retries.note_unknown(node);
      if (result.will_finish) job_.will_finish = result.error;
      results_[attempt].level = result.level;
      results_[attempt].dc = result.dc;
      results_[attempt].now = result.now;
      return Verdict{result.outcome, result.error};
    });
  }
  void finish(const CallPlan::Ending& ending) override {
    const auto pause =
        job_.retries.end_round(settled(results_, ending, job_.options.level), core_.now());
    if (!pause || core_.is_closing()) return job_.done(take_result());
    const Duration left = job_.retries.deadline() - core_.now();
    core_.run(std::make_unique<BatchCall>(core_, std::move(job_), left, *pause));
  }

 private:
  void write_attempt(schema::Batch::Builder out) {
    write_batch(job_.writes, job_.options.expiry, out);
    const auto marks = job_.retries.send(core_.cluster_time());
    // The caller's own id may have been sent by an earlier call.
    const bool is_retry = marks.is_retry || !job_.mints_op;
    if (!is_retry && job_.was_refused) {  // perhaps for its time
      job_.options.op = make_batch_id(marks.first_sent, core_.mint_op());
    }
    out.setOpId(data_of(job_.options.op.view()));
    out.setIsRetry(is_retry);
  }

  BatchResult take_result() {
    const ApplyResult last = job_.retries.take_result();
    BatchResult out{static_cast<const WriteResult&>(last), job_.options.op, false, last.now};
    if (out.outcome == Outcome::Unknown && job_.will_finish) {
      out.will_finish = true;
      out.error = job_.will_finish;
    }
    return out;
  }

  ClientCore& core_;
  BatchJob job_;
  std::map<std::size_t, ApplyResult> results_;  // in the form that ApplyRetries judges
};

}  // namespace

void run_batch(ClientCore& core, std::vector<BatchWrite> writes, WriteOptions options,
               Duration timeout, Then<BatchResult> done) {
  if (!options.op.is_nil()) timeout = std::min(timeout, kMaxTimeoutWithCallersId);
  BatchJob job{std::move(writes), std::move(options), ApplyRetries(core.now(), timeout),
               std::move(done)};
  job.mints_op = job.options.op.is_nil();
  if (job.mints_op) job.options.op = make_batch_id(core.cluster_time(), core.mint_op());
  core.run(std::make_unique<BatchCall>(core, std::move(job), timeout));
}

}  // namespace parley::client
