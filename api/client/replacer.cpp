#include "api/client/replacer.h"

#include <algorithm>
#include <utility>

#include "api/client/admin_call.h"
#include "api/client/read_before_write.h"

namespace parley::client {
namespace {

Result<Bytes> context_to_replace(const ReadResult& seen, const std::string& level, bool is_put) {
  if (!seen.error) return seen.context;
  if (goes_on_without_read(is_put, level, *seen.error)) return Bytes();
  return *seen.error;
}

}  // namespace

WriteResult unsent_write(const Error& why, const std::string& level) {
  WriteResult out;
  out.error = read_before_write_failed(why);
  out.connected = why.code != ErrorCode::Unreachable;
  out.level = level;
  return out;
}

Duration Replacer::left(Instant deadline) const {
  return std::max<Duration>(deadline - core_.now(), 1ms);
}

void Replacer::after_unsent(const Bytes& key, Duration timeout, Start start) {
  if (!unsent_.contains(key)) return start(timeout);
  after_unsent(std::vector{key}, timeout, std::move(start));
}

void Replacer::after_unsent(std::vector<Bytes> keys, Duration timeout, Start start) {
  if (keys.empty()) return start(timeout);
  wait(std::move(keys), core_.now() + timeout / 2, core_.now() + timeout, std::move(start));
}

void Replacer::wait(std::vector<Bytes> keys, Instant until, Instant deadline, Start start) {
  while (!keys.empty() && !unsent_.contains(keys.back())) keys.pop_back();
  if (keys.empty() || core_.now() >= until) return start(left(deadline));
  Waiting& call = unsent_.at(keys.back()).emplace_back(core_.loop());
  keys.pop_back();
  call.go_on = [this, keys = std::move(keys), until, deadline, start = std::move(start)]() mutable {
    wait(std::move(keys), until, deadline, std::move(start));
  };
  call.timer.at(until, [&call] { std::exchange(call.go_on, nullptr)(); });
}

void Replacer::release(const Bytes& key) {
  auto released = unsent_.extract(key);
  if (released.empty()) return;
  std::list<Waiting>& calls = released.mapped();
  for (; !calls.empty(); calls.pop_front()) {
    if (const auto next = unsent_.find(key); next != unsent_.end())
      return next->second.splice(next->second.end(), calls);
    if (calls.front().go_on) calls.front().go_on();
  }
}

void Replacer::plan_read(const WriteOptions& options, Duration timeout,
                         Then<Result<ReadPlan>> done) {
  auto ask = admin_ask(
      &AdminClient::keyspaceRequest,
      [name = options.keyspace](auto& request) { request.setName(text_for(name)); },
      [](auto in) { return read_struct(in.getKeyspace()); });
  auto decide = [options, done = std::move(done)](const Result<KeyspaceInfo>& keyspace) {
    if (!keyspace) return done(keyspace.error());
    ReadOptions read;
    read.level = options.level.empty() ? keyspace->write_level : options.level;
    read.keyspace = options.keyspace;
    read.is_background = options.is_background;
    done(ReadPlan{std::move(read), keyspace->conflict_rule != "lww"});
  };
  core_.run(admin_call(std::move(ask), timeout, true, std::move(decide), Purpose::Read));
}

void Replacer::read_values(const Bytes& key, const WriteOptions& options, Duration timeout,
                           Then<ReadResult> done) {
  const Instant deadline = core_.now() + timeout;
  plan_read(options, timeout,
            [this, key, deadline, done = std::move(done)](const Result<ReadPlan>& plan) {
              if (plan) return core_.run(read_call(key, plan->options, left(deadline), done));
              ReadResult failed;
              failed.error = plan.error();
              done(std::move(failed));
            });
}

void Replacer::write(PutItem item, const WriteOptions& options, Duration timeout,
                     Then<WriteResult> done) {
  const Instant deadline = core_.now() + timeout;
  const Bytes key = item.key;
  const bool is_put = item.value.has_value();
  unsent_.try_emplace(key);
  const auto send = [this, key, is_put, held = std::make_shared<PutItem>(std::move(item)), options,
                     deadline, done = std::move(done)](const Result<Bytes>& context) {
    const Then<WriteResult> release_and_end = [this, key, done](WriteResult result) {
      release(key);
      done(std::move(result));
    };
    if (!context) return release_and_end(unsent_write(context.error(), options.level));
    held->context = *context;
    // A put keeps later calls waiting until it has ended, or their reads could miss its value.
    core_.run(
        write_call(std::move(*held), options, left(deadline), is_put ? release_and_end : done));
    if (!is_put) release(key);
  };
  plan_read(options, timeout, [this, key, is_put, deadline, send](const Result<ReadPlan>& plan) {
    if (!plan) return send(plan.error());
    if (!plan->keeps_siblings) return send(Bytes());
    auto go_on = [send, is_put, level = plan->options.level](const ReadResult& seen) {
      send(context_to_replace(seen, level, is_put));
    };
    core_.run(read_call(key, plan->options, left(deadline), std::move(go_on)));
  });
}

struct Replacer::Bulk {
  std::vector<PutItem> items;
  WriteOptions options;
  Instant deadline;
  Duration timeout;
  Then<std::vector<WriteResult>> done;
  std::vector<WriteResult> results = {};
  std::size_t ended = 0;  // items
  ReadOptions read = {};
};

void Replacer::put_batch(std::vector<PutItem> items, WriteOptions options, Duration timeout,
                         Then<std::vector<WriteResult>> done) {
  const auto bulk = std::make_shared<Bulk>(
      Bulk{std::move(items), std::move(options), core_.now() + timeout, timeout, std::move(done)});
  bulk->results.resize(bulk->items.size());
  plan_read(bulk->options, timeout, [this, bulk](const Result<ReadPlan>& plan) {
    if (!plan) {
      std::ranges::fill(bulk->results, unsent_write(plan.error(), bulk->options.level));
      return bulk->done(std::move(bulk->results));
    }
    if (!plan->keeps_siblings) return write_part(bulk, 0, bulk->items.size());
    bulk->read = plan->options;
    read_part(bulk, 0);
  });
}

// Reads bring their values along, so only a few keys are read at a time. No item is sent before the
// writes in front of it have read.
void Replacer::read_part(const std::shared_ptr<Bulk>& bulk, std::size_t first) {
  constexpr std::size_t kMaxReads = 128;
  std::vector<Bytes> keys;
  std::size_t end = first;
  for (; end < bulk->items.size() && keys.size() < kMaxReads; ++end) {
    if (replaces_all(bulk->items[end], bulk->options)) keys.push_back(bulk->items[end].key);
  }
  auto go_on = [this, bulk, first, end](const std::vector<ReadResult>& reads) {
    auto seen = reads.begin();
    for (std::size_t i = first; i < end; ++i) {
      if (!replaces_all(bulk->items[i], bulk->options)) continue;
      auto context =
          context_to_replace(*seen++, bulk->read.level, bulk->items[i].value.has_value());
      if (context) {
        bulk->items[i].context = std::move(*context);
      } else {
        bulk->results[i] = unsent_write(context.error(), bulk->read.level);
      }
    }
    write_part(bulk, first, end);
    if (end < bulk->items.size()) read_part(bulk, end);
  };
  batches_.add_until(get_batch_of(std::move(keys), bulk->read, std::move(go_on)), bulk->deadline,
                     bulk->timeout);
}

void Replacer::write_part(const std::shared_ptr<Bulk>& bulk, std::size_t first, std::size_t end) {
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
