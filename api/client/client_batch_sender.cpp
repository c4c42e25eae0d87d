#include "api/client/client_batch_sender.h"

#include <algorithm>
#include <string>
#include <utility>

#include "api/schema/client_codec.h"
#include "ring/ring.h"

namespace parley::client {

namespace {

// Keeps the results of a group; answers with the items that may be sent again.
template <typename T>
Batch::Overloaded keep(std::vector<T>& results, const std::vector<std::size_t>& group,
                       std::vector<T> part) {
  Batch::Overloaded overloaded;
  for (std::size_t i = 0; i < group.size(); ++i) {
    T& result = results[group[i]];
    result = std::move(part[i]);
    const bool again = result.outcome == Outcome::NotWritten && result.connected && result.error &&
                       result.error->code == ErrorCode::Overloaded;
    if (!again) continue;
    overloaded.items.push_back(group[i]);
    overloaded.retry_after_ms = std::max(overloaded.retry_after_ms, result.error->retry_after_ms);
  }
  return overloaded;
}

template <typename T>
void give_up_result(T& result, const Error& error) {
  if (result.error) return;
  result.outcome = Outcome::NotWritten;
  result.error = error;
  result.connected = error.code != ErrorCode::Unreachable;
}

class PutBatch final : public Batch {
 public:
  PutBatch(std::vector<PutItem> items, std::vector<OpId> ops, WriteOptions options,
           Then<std::vector<WriteResult>> done)
      : items_(std::move(items)),
        ops_(std::move(ops)),
        options_(std::move(options)),
        done_(std::move(done)),
        results_(items_.size()) {}

  std::size_t size() const override { return items_.size(); }
  std::string_view keyspace() const override { return options_.keyspace; }
  ByteView key(std::size_t item) const override { return items_[item].key; }
  std::size_t bytes(std::size_t item) const override { return write_bytes(items_[item]); }
  std::unique_ptr<ClientCall> call(std::vector<std::size_t> group, Duration timeout,
                                   GroupEnded ended) override {
    if (group.size() == 1) {
      WriteOptions options = options_;
      options.op = ops_[group.front()];
      return write_call(items_[group.front()], std::move(options), timeout,
                        [this, group, ended = std::move(ended)](WriteResult result) {
                          ended(keep<WriteResult>(results_, group, {std::move(result)}));
                        });
    }
    std::vector<PutItem> items;
    std::vector<OpId> ops;
    for (const std::size_t i : group) {
      items.push_back(items_[i]);
      ops.push_back(ops_[i]);
    }
    return write_many_call(
        std::move(items), std::move(ops), options_, timeout,
        [this, group = std::move(group), ended = std::move(ended)](std::vector<WriteResult> part) {
          ended(keep(results_, group, std::move(part)));
        });
  }
  void give_up(std::size_t item, const Error& error) override {
    give_up_result(results_[item], error);
  }
  void finish() override {
    for (auto& result : results_) name_level(result, options_.level);
    done_(std::move(results_));
  }

 private:
  const std::vector<PutItem> items_;
  const std::vector<OpId> ops_;  // an item keeps its own over every sending
  const WriteOptions options_;
  const Then<std::vector<WriteResult>> done_;
  std::vector<WriteResult> results_;
};

class GetBatch final : public Batch {
 public:
  GetBatch(std::vector<Bytes> keys, ReadOptions options, Then<std::vector<ReadResult>> done)
      : keys_(std::move(keys)),
        options_(std::move(options)),
        tokens_(std::exchange(options_.at_least_by_key, {})),
        done_(std::move(done)),
        results_(keys_.size()) {}

  std::size_t size() const override { return keys_.size(); }
  std::string_view keyspace() const override { return options_.keyspace; }
  ByteView key(std::size_t item) const override { return keys_[item]; }
  std::size_t bytes(std::size_t item) const override {
    std::size_t sum = keys_[item].size();
    if (const auto found = tokens_.find(keys_[item]); found != tokens_.end()) {
      for (const Bytes& token : found->second) sum += token.size();
    }
    return sum;
  }
  std::unique_ptr<ClientCall> call(std::vector<std::size_t> group, Duration timeout,
                                   GroupEnded ended) override {
    ReadOptions options = options_;
    for (const std::size_t i : group) {
      const auto found = tokens_.find(keys_[i]);
      if (found == tokens_.end() || found->second.empty()) continue;
      if (group.size() == 1) options.at_least = found->second;
      if (group.size() > 1) options.at_least_by_key.insert(*found);
    }
    if (group.size() == 1) {
      return read_call(keys_[group.front()], std::move(options), timeout,
                       [this, group, ended = std::move(ended)](ReadResult result) {
                         ended(keep<ReadResult>(results_, group, {std::move(result)}));
                       });
    }
    std::vector<Bytes> keys;
    keys.reserve(group.size());
    for (const std::size_t i : group) keys.push_back(keys_[i]);
    return read_many_call(
        std::move(keys), std::move(options), timeout,
        [this, group = std::move(group), ended = std::move(ended)](std::vector<ReadResult> part) {
          ended(keep(results_, group, std::move(part)));
        });
  }
  void give_up(std::size_t item, const Error& error) override {
    give_up_result(results_[item], error);
  }
  void finish() override {
    for (auto& result : results_) name_level(result, options_.level);
    done_(std::move(results_));
  }

 private:
  const std::vector<Bytes> keys_;
  ReadOptions options_;
  const std::map<Bytes, std::vector<Bytes>> tokens_;  // Each call takes those of its keys.
  const Then<std::vector<ReadResult>> done_;
  std::vector<ReadResult> results_;
};

}  // namespace

std::unique_ptr<Batch> put_batch_of(std::vector<PutItem> items, std::vector<OpId> ops,
                                    WriteOptions options, Then<std::vector<WriteResult>> done) {
  return std::make_unique<PutBatch>(std::move(items), std::move(ops), std::move(options),
                                    std::move(done));
}

std::unique_ptr<Batch> get_batch_of(std::vector<Bytes> keys, ReadOptions options,
                                    Then<std::vector<ReadResult>> done) {
  return std::make_unique<GetBatch>(std::move(keys), std::move(options), std::move(done));
}

void BatchSender::add_until(std::unique_ptr<Batch> batch, Instant deadline, Duration timeout) {
  running_.emplace_back();
  Running& running = running_.back();
  running.timeout = timeout;
  running.deadline = deadline;
  running.left = batch->size();
  for (std::size_t i = 0; i < batch->size(); ++i) running.waiting.push_back(i);
  running.batch = std::move(batch);
  pump();
}

void BatchSender::close() {
  closed_ = true;
  pump();
}

void BatchSender::pump() {
  if (std::exchange(pumping_, true)) return;
  const Instant now = loop_.now();
  for (auto at = running_.begin(); at != running_.end();) {
    end_rests(*at, now);
    if (closed_ || now >= at->deadline) {
      give_up_waiting(*at);
    } else if (now >= at->not_before) {
      send_some(at);
    }
    if (at->left > 0) {
      ++at;
      continue;
    }
    at->batch->finish();  // it may add a batch, which this loop has to reach
    at = running_.erase(at);
  }
  pumping_ = false;
  set_timer(now);
}

void BatchSender::send_some(RunningList::iterator at) {
  Running& running = *at;
  // Where replies overflow, little is asked for at a time.
  const std::size_t most =
      running.group_most == kGroupItemsMost ? BatchPace::kItemsMost : running.group_most * 4;
  std::vector<std::size_t> taken;
  std::vector<BatchItem> shapes;
  const Partitioner partitioner = core_.partitioner(running.batch->keyspace());
  for (std::size_t room = pace_.room(running.waiting.size(), most); room > 0; --room) {
    const std::size_t item = running.waiting.front();
    const std::size_t bytes = running.batch->bytes(item);
    if (!pace_.fits(bytes)) break;
    pace_.begin(bytes);
    running.waiting.pop_front();
    taken.push_back(item);
    shapes.push_back({core_.home(slot_of(partitioner.token_of(running.batch->key(item)))), bytes});
  }
  for (const auto& cut : cut_batch(shapes, running.group_most, kBatchBytesMost)) {
    std::vector<std::size_t> group;
    group.reserve(cut.size());
    for (const std::size_t i : cut) group.push_back(taken[i]);
    send_group(at, std::move(group));
  }
}

void BatchSender::send_group(RunningList::iterator at, std::vector<std::size_t> group) {
  const Duration left = std::max<Duration>(at->deadline - loop_.now(), 1ms);
  auto ended = [this, at, group](const Batch::Overloaded& overloaded) {
    group_ended(at, group, overloaded);
  };
  core_.run(at->batch->call(std::move(group), left, std::move(ended)));
}

void BatchSender::group_ended(RunningList::iterator at, const std::vector<std::size_t>& group,
                              const Batch::Overloaded& overloaded) {
  Running& running = *at;
  const Instant now = loop_.now();
  for (const std::size_t item : group) pace_.end(running.batch->bytes(item));
  running.left -= group.size() - overloaded.items.size();
  if (overloaded.items.empty()) {
    running.back_off = {};
    running.group_most = std::min(kGroupItemsMost, running.group_most + running.group_most / 4 + 1);
  } else if (overloaded.items.size() < group.size()) {
    // Most likely the reply had no room for the rest: ask for what it had room for.
    running.group_most = std::min(running.group_most, group.size() - overloaded.items.size());
  } else {
    running.back_off = std::clamp(running.back_off * 2, kBackOffLeast, kBackOffMost);
    running.not_before = now + running.back_off;
    // The node may never take so many at once.
    running.group_most = std::min(running.group_most, (group.size() + 1) / 2);
  }
  // Half of the time that is left stays for another try.
  const std::chrono::milliseconds told(
      std::min(overloaded.retry_after_ms, to_millis(running.deadline - now) / 2));
  if (!overloaded.items.empty()) running.resting.emplace(now + told, overloaded.items);
  pump();
}

void BatchSender::end_rests(Running& running, Instant up_to) {
  while (!running.resting.empty() && running.resting.begin()->first <= up_to) {
    const auto& items = running.resting.begin()->second;
    running.waiting.insert(running.waiting.begin(), items.begin(), items.end());
    running.resting.erase(running.resting.begin());
  }
}

void BatchSender::give_up_waiting(Running& running) {
  end_rests(running, Instant::max());
  const Error error =
      closed_ ? Error{ErrorCode::Unreachable, "the client was closed before this was sent", 0}
              : Error{ErrorCode::Expired,
                      "not sent within " + std::to_string(to_millis(running.timeout)) + " ms", 0};
  for (const std::size_t item : running.waiting) running.batch->give_up(item, error);
  running.left -= running.waiting.size();
  running.waiting.clear();
}

// `looked`: when it was found who may not send yet. Whoever may by now is sent for at once.
void BatchSender::set_timer(Instant looked) {
  std::optional<Instant> wake;
  const auto wake_at = [&wake](Instant at) { wake = std::min(wake.value_or(at), at); };
  for (const Running& running : running_) {
    if (!running.resting.empty()) wake_at(running.resting.begin()->first);
    if (running.waiting.empty()) continue;
    const bool held = running.not_before > looked;
    wake_at(held ? std::min(running.deadline, running.not_before) : running.deadline);
  }
  if (wake)
    timer_.at(*wake, [this] { pump(); });
  else
    timer_.cancel();
}

}  // namespace parley::client
