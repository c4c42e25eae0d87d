#include "replication/batch/batch_replay.h"

#include "membership/layout/erased.h"

namespace parley::replication {

SerialRequest batch_log_request(SerialRequest::Kind kind, const KeyspaceId& log, const OpId& batch,
                                Instant deadline) {
  return {kind, {log, Bytes(batch.view()), {}, {}, {}, {}, {}, deadline}};
}

BatchReplay::BatchReplay(Coordination& parts, const KeyspaceId& log, const OpId& batch,
                         std::function<void(Status)> written, std::function<void()> ended)
    : parts_(parts),
      delete_(batch_log_request(SerialRequest::Kind::Write, log, batch, {})),
      written_(std::move(written)),
      ended_(std::move(ended)) {}

void BatchReplay::start(const BatchRecord& record, std::vector<WriteRequest> wanted,
                        Instant deadline) {
  delete_.write.op = record.digest;
  delete_.write.replaces_all = true;
  // That purge has waited for the batch, so only an old disk can have brought it back.
  const bool is_purged = record.begun <= parts_.world.rpc.fence().numbers().horizon;
  const auto view = parts_.world.view();
  wanted.resize(record.writes.size());
  for (std::size_t i = 0; i < wanted.size() && !is_purged; ++i) {
    const BatchRecord::Write& write = record.writes[i];
    if (write.set.empty() || (view != nullptr && is_erased(*view, write.number))) continue;
    WriteRequest& request = wanted[i];
    request.keyspace = write.keyspace;
    request.key = write.key;
    request.deadline = deadline;
    if (!write.is_delete && request.touch == Touch::No) request.value.emplace();
    ++unanswered_;
    ++running_;
    const auto written = [this, i](WriteReply&& reply) { on_written(i, reply.error); };
    writes_.emplace_back(parts_, std::move(request), written, [this] { on_ended(); })
        .store(write.set);
  }
  on_written(0, std::nullopt);
}

void BatchReplay::on_written(std::size_t index, const std::optional<Error>& error) {
  if (error && status_) status_ = of_write(index, *error);
  if (--unanswered_ > 0) return;
  reply_and_end(written_, Status(status_), alive_, [this] {
    if (!status_) return on_ended();
    constexpr Duration kDeleteTimeout = 2s;
    delete_.write.deadline = parts_.world.loop.now() + kDeleteTimeout;
    // If that fails, the record's owners replay the batch and try again.
    delete_call_
        .emplace(parts_, std::move(delete_), PassOn::Yes, [this](SerialReply&&) { on_ended(); })
        .start();
  });
}

void BatchReplay::on_ended() {
  if (--running_ == 0) ended_();
}

}  // namespace parley::replication
