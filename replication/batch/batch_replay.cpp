#include "replication/batch/batch_replay.h"

#include <deque>
#include <memory>

#include "membership/layout/erased.h"

namespace parley::replication {
namespace {

// A batch may have more writes than a node admits at once, and would then fail in every replay.
// So a finisher sends the failed writes once more, one at a time, until one fails again.
class ReplayRetries : public std::enable_shared_from_this<ReplayRetries> {
 public:
  using Written = std::function<void(WriteReply&&)>;
  using Send = std::function<void(Written)>;

  // Returns the callback for the first attempt of a write.
  Written add(Send send, Written written) {
    ++unanswered_;
    return [self = shared_from_this(), send = std::move(send),
            written = std::move(written)](WriteReply&& reply) mutable {
      if (reply.error) {
        self->failed_.emplace_back(std::move(send), written);
      } else {
        written(std::move(reply));
      }
      self->count_down();
    };
  }

  // It is also called once after the last add().
  void count_down() {
    if (--unanswered_ == 0) send_next();
  }

 private:
  void send_next() {
    if (failed_.empty()) return;
    const Send send = std::move(failed_.front().first);
    send([self = shared_from_this()](WriteReply&& reply) {
      do {
        self->failed_.front().second(WriteReply(reply));
        self->failed_.pop_front();
      } while (reply.error && !self->failed_.empty());
      self->send_next();
    });
  }

  std::size_t unanswered_ = 1;
  std::deque<std::pair<Send, Written>> failed_;
};

}  // namespace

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
  const auto retries = wanted.empty() ? std::make_shared<ReplayRetries>() : nullptr;
  const Duration timeout = deadline - parts_.world.loop.now();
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
    ReplayRetries::Written written = [this, i](WriteReply&& reply) { on_written(i, reply.error); };
    if (retries) {
      auto again = [this, request, set = write.set, timeout](ReplayRetries::Written then) mutable {
        request.deadline = parts_.world.loop.now() + timeout;
        ++running_;
        writes_.emplace_back(parts_, std::move(request), std::move(then), [this] { on_ended(); })
            .store(set);
      };
      written = retries->add(std::move(again), std::move(written));
    }
    writes_.emplace_back(parts_, std::move(request), std::move(written), [this] { on_ended(); })
        .store(write.set);
  }
  if (retries) retries->count_down();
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
