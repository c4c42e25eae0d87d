#include "api/client/replacer.h"

#include <algorithm>
#include <utility>

#include "api/client/admin_call.h"
#include "api/client/read_before_write.h"
#include "base/at_least_rules.h"
#include "base/plain_op.h"
#include "base/superseded.h"

namespace parley::client {
namespace {

Result<Bytes> context_to_replace(const ReadResult& seen, const std::string& level, bool is_put) {
  if (!seen.error) return seen.context;
  if (goes_on_without_read(is_put, level, *seen.error)) return Bytes();
  return *seen.error;
}

ReadOptions read_options_of(const WriteOptions& write) {
  return {.level = write.level,
          .keyspace = write.keyspace,
          .or_level = write.at_least.empty() ? "" : write.or_level,
          .is_background = write.is_background,
          .is_before_write = true,
          .at_least = write.at_least};
}

Superseded superseded_among(const std::vector<PutItem>& items, const WriteOptions& options,
                            bool last_writer_wins) {
  return find_superseded(
      items.size(), [&](std::size_t i) { return ByteView(items[i].key); },
      [&](std::size_t i) { return last_writer_wins || replaces_all(items[i], options); });
}

}  // namespace

OpId op_to_send(ClientCore& core, const PutItem& item, const WriteOptions& options,
                const OpId& own) {
  const bool is_plain = replaces_all(item, options);
  if (!own.is_nil()) return is_plain ? plain_op_of(own) : own;
  return is_plain && item.value ? make_plain_op(*item.value, core.mint_op()) : core.mint_op();
}

bool needs_conflict_rule(const std::vector<PutItem>& items, const WriteOptions& options) {
  const auto reads_first = [&](const PutItem& item) { return replaces_all(item, options); };
  return std::ranges::any_of(items, reads_first) || !superseded_among(items, options, true).empty();
}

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

void Replacer::read_values(const Bytes& key, const WriteOptions& options, Duration timeout,
                           Then<ReadResult> done) {
  core_.run(read_before_write_call(key, BeforeWrite::VALUES, read_options_of(options), timeout,
                                   std::move(done)));
}

void Replacer::write(PutItem item, const WriteOptions& options, Duration timeout,
                     Then<WriteResult> done) {
  const Instant deadline = core_.now() + timeout;
  unsent_.try_emplace(item.key);
  if (!replaces_all(item, options))
    return send(std::move(item), options, deadline, false, std::move(done));
  Bytes key = item.key;
  auto go_on = [this, item = std::move(item), options, deadline,
                done = std::move(done)](const ReadResult& seen) mutable {
    const bool is_put = item.value.has_value();
    const bool is_session = demands_state(options.at_least);
    const bool may_be_blind = is_put && may_put_blind(options.at_least, !options.or_level.empty());
    const Result<Bytes> context = context_to_replace(seen, seen.level, may_be_blind);
    if (!context) {
      release(item.key);
      return done(unsent_write(context.error(), options.level));
    }
    item.context = *context;
    if (seen.is_degraded || (is_session && seen.error)) {
      done = [then = std::move(done),
              is_partial = seen.is_partial || seen.error](WriteResult result) {
        take_mark(result, true, is_partial);
        then(std::move(result));
      };
    }
    // A put keeps later calls waiting until it has ended, or their reads could miss its value.
    send(std::move(item), options, deadline, is_put, std::move(done));
  };
  core_.run(read_before_write_call(std::move(key), BeforeWrite::CONTEXT, read_options_of(options),
                                   timeout, std::move(go_on)));
}

void Replacer::send(PutItem item, const WriteOptions& options, Instant deadline, bool holds_key,
                    Then<WriteResult> done) {
  const std::size_t bytes = write_bytes(item);
  auto go_on = [this, item = std::move(item), options, deadline, holds_key, bytes,
                done = std::move(done)](bool has_room) mutable {
    const Bytes key = item.key;
    if (!has_room) {
      release(key);
      WriteResult refused;
      refused.level = options.level;
      refused.error =
          Error{ErrorCode::Overloaded,
                "not written, as it waited too long behind this client's other large writes", 10};
      return done(std::move(refused));
    }
    auto ended = [this, key, holds_key, bytes, done = std::move(done)](WriteResult result) {
      large_.leave(bytes);
      if (holds_key) release(key);
      done(std::move(result));
    };
    core_.run(write_call(std::move(item), options, left(deadline), std::move(ended)));
    if (!holds_key) release(key);
  };
  // With less than a tenth of its time, it would most likely end as unknown.
  large_.enter(bytes, deadline - left(deadline) / 10, std::move(go_on));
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
  Superseded superseded = {};

  bool is_sent(std::size_t i) const { return !results[i].error && !superseded.contains(i); }
  bool reads_first(std::size_t i) const { return is_sent(i) && replaces_all(items[i], options); }
};

void Replacer::put_batch(std::vector<PutItem> items, WriteOptions options, Duration timeout,
                         Then<std::vector<WriteResult>> done) {
  const auto bulk = std::make_shared<Bulk>(
      Bulk{std::move(items), std::move(options), core_.now() + timeout, timeout, std::move(done)});
  bulk->results.resize(bulk->items.size());
  auto ask = admin_ask(
      &AdminClient::keyspaceRequest,
      [name = bulk->options.keyspace](auto& request) { request.setName(text_for(name)); },
      [](auto in) { return read_struct(in.getKeyspace()); });
  auto go_on = [this, bulk](const Result<KeyspaceInfo>& keyspace) {
    if (keyspace) return start_bulk(bulk, *keyspace);
    std::ranges::fill(bulk->results, unsent_write(keyspace.error(), bulk->options.level));
    bulk->done(std::move(bulk->results));
  };
  core_.run(admin_call(std::move(ask), timeout, true, std::move(go_on), Purpose::Read));
}

void Replacer::start_bulk(const std::shared_ptr<Bulk>& bulk, const KeyspaceInfo& keyspace) {
  const bool last_writer_wins = keyspace.conflict_rule == "lww";
  bulk->superseded = superseded_among(bulk->items, bulk->options, last_writer_wins);
  if (last_writer_wins) return write_part(bulk, 0, bulk->items.size());
  bulk->read = read_options_of(bulk->options);
  if (bulk->read.level.empty()) bulk->read.level = keyspace.write_level;
  read_part(bulk, 0);
}

// Reads bring their values along, so only a few keys are read at a time. No item is sent before the
// writes in front of it have read.
void Replacer::read_part(const std::shared_ptr<Bulk>& bulk, std::size_t first) {
  constexpr std::size_t kMaxReads = 128;
  std::vector<Bytes> keys;
  std::size_t end = first;
  for (; end < bulk->items.size() && keys.size() < kMaxReads; ++end) {
    if (bulk->reads_first(end)) keys.push_back(bulk->items[end].key);
  }
  auto go_on = [this, bulk, first, end](const std::vector<ReadResult>& reads) {
    auto seen = reads.begin();
    for (std::size_t i = first; i < end; ++i) {
      if (!bulk->reads_first(i)) continue;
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
    if (!bulk->is_sent(i)) continue;
    ops.push_back(bulk->items[i].op);
    items.push_back(std::move(bulk->items[i]));
  }
  auto note = [bulk, first, end](std::vector<WriteResult> part) {
    auto result = part.begin();
    for (std::size_t i = first; i < end; ++i) {
      if (bulk->is_sent(i)) bulk->results[i] = std::move(*result++);
    }
    bulk->ended += end - first;
    if (bulk->ended < bulk->items.size()) return;
    for (const auto& [earlier, later] : bulk->superseded)
      bulk->results[earlier] = bulk->results[later];
    bulk->done(std::move(bulk->results));
  };
  batches_.add_until(put_batch_of(std::move(items), std::move(ops), bulk->options, std::move(note)),
                     bulk->deadline, bulk->timeout);
}

}  // namespace parley::client
