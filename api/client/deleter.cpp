#include "api/client/deleter.h"

#include <algorithm>
#include <utility>

#include "api/client/admin_call.h"
#include "api/client/read_before_write.h"

namespace parley::client {
namespace {

WriteResult unsent_delete(const Error& why, const std::string& level) {
  WriteResult out;
  out.error = read_before_write_failed(why);
  out.connected = why.code != ErrorCode::Unreachable;
  out.level = level;
  return out;
}

Result<Bytes> context_to_delete(const ReadResult& seen, const std::string& level) {
  if (!seen.error) return seen.context;
  // A write at `any` is for the case that no replica can be asked.
  if (level == "any" && seen.error->code == ErrorCode::Unavailable) return Bytes();
  return *seen.error;
}

}  // namespace

Duration Deleter::left(Instant deadline) const {
  return std::max<Duration>(deadline - core_.now(), 1ms);
}

void Deleter::after_deletes(const Bytes& key, Duration timeout, Start start) {
  if (!unsent_.contains(key)) return start(timeout);
  after_deletes(std::vector{key}, timeout, std::move(start));
}

void Deleter::after_deletes(std::vector<Bytes> keys, Duration timeout, Start start) {
  if (keys.empty()) return start(timeout);
  wait(std::move(keys), core_.now() + timeout / 2, core_.now() + timeout, std::move(start));
}

void Deleter::wait(std::vector<Bytes> keys, Instant until, Instant deadline, Start start) {
  while (!keys.empty() && !unsent_.contains(keys.back())) keys.pop_back();
  if (keys.empty() || core_.now() >= until) return start(left(deadline));
  Waiting& call = unsent_.at(keys.back()).emplace_back(core_.loop());
  keys.pop_back();
  call.go_on = [this, keys = std::move(keys), until, deadline, start = std::move(start)]() mutable {
    wait(std::move(keys), until, deadline, std::move(start));
  };
  call.timer.at(until, [&call] { std::exchange(call.go_on, nullptr)(); });
}

void Deleter::release(const Bytes& key) {
  auto released = unsent_.extract(key);
  if (released.empty()) return;
  std::list<Waiting>& calls = released.mapped();
  for (; !calls.empty(); calls.pop_front()) {
    if (const auto next = unsent_.find(key); next != unsent_.end())
      return next->second.splice(next->second.end(), calls);
    if (calls.front().go_on) calls.front().go_on();
  }
}

void Deleter::plan_read(const WriteOptions& options, Duration timeout, Then<ReadPlan> done) {
  auto ask = admin_ask(
      &AdminClient::keyspaceRequest,
      [name = options.keyspace](auto& request) { request.setName(text_for(name)); },
      [](auto in) { return read_struct(in.getKeyspace()); });
  auto decide = [options, done = std::move(done)](const Result<KeyspaceInfo>& keyspace) {
    if (!keyspace) return done(keyspace.error());
    if (keyspace->conflict_rule == "lww") return done(std::optional<ReadOptions>());
    ReadOptions read;
    read.level = options.level.empty() ? keyspace->write_level : options.level;
    read.keyspace = options.keyspace;
    read.is_background = options.is_background;
    done(std::optional(std::move(read)));
  };
  core_.run(admin_call(std::move(ask), timeout, true, std::move(decide), Purpose::Read));
}

void Deleter::del(const Bytes& key, const WriteOptions& options, Duration timeout,
                  Then<WriteResult> done) {
  const Instant deadline = core_.now() + timeout;
  unsent_.try_emplace(key);
  const auto send = [this, key, options, deadline,
                     done = std::move(done)](const Result<Bytes>& context) {
    if (context)
      core_.run(write_call({key, std::nullopt, *context}, options, left(deadline), done));
    release(key);
    if (!context) done(unsent_delete(context.error(), options.level));
  };
  plan_read(options, timeout, [this, key, deadline, send](const ReadPlan& plan) {
    if (!plan) return send(plan.error());
    const std::optional<ReadOptions>& read = *plan;
    if (!read) return send(Bytes());
    core_.run(
        read_call(key, *read, left(deadline), [send, level = read->level](const ReadResult& seen) {
          send(context_to_delete(seen, level));
        }));
  });
}

struct Deleter::Bulk {
  std::vector<PutItem> items;
  WriteOptions options;
  Instant deadline;
  Duration timeout;
  Then<std::vector<WriteResult>> done;
  std::vector<WriteResult> results = {};
  std::size_t ended = 0;  // items
  ReadOptions read = {};
};

void Deleter::put_batch(std::vector<PutItem> items, WriteOptions options, Duration timeout,
                        Then<std::vector<WriteResult>> done) {
  const auto bulk = std::make_shared<Bulk>(
      Bulk{std::move(items), std::move(options), core_.now() + timeout, timeout, std::move(done)});
  bulk->results.resize(bulk->items.size());
  plan_read(bulk->options, timeout, [this, bulk](const ReadPlan& plan) {
    if (!plan) {
      std::ranges::fill(bulk->results, unsent_delete(plan.error(), bulk->options.level));
      return bulk->done(std::move(bulk->results));
    }
    const std::optional<ReadOptions>& read = *plan;
    if (!read) return write_part(bulk, 0, bulk->items.size());
    bulk->read = *read;
    read_part(bulk, 0);
  });
}

// Reads bring their values along, so only a few keys are read at a time. No item is sent before the
// deletes in front of it have read.
void Deleter::read_part(const std::shared_ptr<Bulk>& bulk, std::size_t first) {
  constexpr std::size_t kMaxReads = 128;
  std::vector<Bytes> keys;
  std::size_t end = first;
  for (; end < bulk->items.size() && keys.size() < kMaxReads; ++end) {
    if (deletes_all(bulk->items[end])) keys.push_back(bulk->items[end].key);
  }
  auto go_on = [this, bulk, first, end](const std::vector<ReadResult>& reads) {
    auto seen = reads.begin();
    for (std::size_t i = first; i < end; ++i) {
      if (!deletes_all(bulk->items[i])) continue;
      auto context = context_to_delete(*seen++, bulk->read.level);
      if (context) {
        bulk->items[i].context = std::move(*context);
      } else {
        bulk->results[i] = unsent_delete(context.error(), bulk->read.level);
      }
    }
    write_part(bulk, first, end);
    if (end < bulk->items.size()) read_part(bulk, end);
  };
  batches_.add_until(get_batch_of(std::move(keys), bulk->read, std::move(go_on)), bulk->deadline,
                     bulk->timeout);
}

void Deleter::write_part(const std::shared_ptr<Bulk>& bulk, std::size_t first, std::size_t end) {
  std::vector<PutItem> items;
  std::vector<OpId> ops;
  for (std::size_t i = first; i < end; ++i) {
    if (bulk->results[i].error) continue;
    ops.push_back(bulk->items[i].op);
    items.push_back(std::move(bulk->items[i]));
  }
  auto note = [bulk, first, end](std::vector<WriteResult> part) {
    auto result = part.begin();
    for (std::size_t i = first; i < end; ++i) {
      if (!bulk->results[i].error) bulk->results[i] = std::move(*result++);
    }
    bulk->ended += end - first;
    if (bulk->ended == bulk->items.size()) bulk->done(std::move(bulk->results));
  };
  batches_.add_until(put_batch_of(std::move(items), std::move(ops), bulk->options, std::move(note)),
                     bulk->deadline, bulk->timeout);
}

}  // namespace parley::client
