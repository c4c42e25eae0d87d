#include "api/client/client.h"

#include <algorithm>

#include "api/client/client_thread.h"
#include "api/client/read_before_write.h"
#include "api/schema/client_codec.h"
#include "api/schema/commands.h"
#include "base/address.h"
#include "base/batch.h"
#include "base/text.h"

namespace parley::client {

namespace {

template <typename T>
T refused(const Error& error, const std::string& level) {
  T result;
  result.outcome = Outcome::NotWritten;
  result.error = error;
  result.level = level;
  return result;
}

// A version that is empty by mistake must not make a write unconditional.
Status check_condition(const Condition& condition) {
  if (condition.if_absent || !condition.if_version.empty() || condition.fence) return Done{};
  return Error{ErrorCode::InvalidArgument,
               "the condition is empty: set if_absent, if_version or fence"};
}

Status check_retry_age(const RetryAge& age, const OpId& op) {
  if (!age) return Done{};
  if (op.is_nil()) return invalid("retry_age needs the op-id that the first call had");
  if (*age >= Duration{} && *age <= kMaxRetryAge) return Done{};
  return invalid("retry_age is the time that has passed since the first call, up to 14 days");
}

Result<std::vector<Endpoint>> parse_client_endpoints(const std::vector<std::string>& texts) {
  std::vector<Endpoint> endpoints;
  for (const std::string& text : texts) {
    const auto places = parse_places(text, kClientPort);
    if (!places) return invalid("endpoint " + places.error().message);
    for (const Endpoint& place : *places) {
      if (std::ranges::count(endpoints, place) == 0) endpoints.push_back(place);
    }
  }
  return endpoints;
}

Result<KnownCluster> known_cluster_of(const ClientOptions& options) {
  const auto trusted = parse_client_endpoints(options.members.empty() ? options.endpoints
                                                                      : options.trusted_endpoints);
  if (!trusted) return trusted.error();
  std::set<NodeId> members;
  for (const std::string& text : options.members) {
    const auto id = NodeId::from_bytes(parse_uuid(text).value_or(""));
    if (!id) return invalid("the member '" + text + "' is not the id of a node");
    members.insert(*id);
  }
  return KnownCluster(std::set(trusted->begin(), trusted->end()), std::move(members));
}

// Whether it can be sent. The node checks the rest.
Status check_atomic_batch(const std::vector<BatchWrite>& writes) {
  if (message_bytes(writes) > kRequestBytesMost) {
    return Error{ErrorCode::TooLarge, "a batch has at most " + std::to_string(kMaxBatchWrites) +
                                          " writes and " + std::to_string(kMaxBatchBytes) +
                                          " bytes"};
  }
  for (std::size_t i = 0; i < writes.size(); ++i) {
    if (writes[i].is_touch && writes[i].value) {
      return invalid("write " + std::to_string(i + 1) + ": a touch takes no value");
    }
  }
  return Done{};
}

}  // namespace

void Client::Thread::write(PutItem item, WriteOptions options, Then<WriteResult> done,
                           decltype(&write_call) make_call) {
  Status sound = resolve_levels(options);
  if (sound.ok()) sound = check_size(write_bytes(item));
  if (sound.ok()) sound = check_retry_age(options.retry_age, options.op);
  if (!sound) {
    return answer_later(std::move(done), refused<WriteResult>(sound.error(), options.level));
  }
  if (!enter(1)) {
    return answer_later(std::move(done), refused<WriteResult>(too_many(), options.level));
  }
  const Duration most = timeout(options.timeout);
  options.timeout = most;  // by which the call tells how much the retry age has grown
  Bytes key = item.key;
  auto task = [this, make_call, item = std::move(item), options = std::move(options),
               done = leaving(1, std::move(done))](ClientCore& core, Duration left) mutable {
    options.is_op_drawn |= options.op.is_nil();
    if (make_call == write_call || options.op.is_nil())
      options.op = op_to_send(core, item, options, options.op);
    if (make_call == write_call &&
        (replaces_all(item, options) || LargeWrites::is_large(write_bytes(item))))
      return replacer_->write(std::move(item), options, left, std::move(done));
    core.run(make_call(std::move(item), std::move(options), left, std::move(done)));
  };
  in_order(std::move(key), most, std::move(task));
}

void Client::Thread::read(Bytes key, ReadOptions options, Then<ReadResult> done) {
  Status sound = resolve_levels(options);
  if (sound.ok()) sound = check_size(key.size());
  if (!sound) {
    return answer_later(std::move(done), refused<ReadResult>(sound.error(), options.level));
  }
  if (!enter(1)) {
    return answer_later(std::move(done), refused<ReadResult>(too_many(), options.level));
  }
  const Duration most = timeout(options.timeout);
  auto task = [key, options = std::move(options), done = leaving(1, std::move(done))](
                  ClientCore& core, Duration left) mutable {
    core.run(read_call(std::move(key), std::move(options), left, std::move(done)));
  };
  in_order(std::move(key), most, std::move(task));
}

void Client::Thread::read_for_update(Bytes key, WriteOptions options, Then<ReadResult> done) {
  Status valid = resolve_levels(options);
  if (valid.ok()) valid = check_size(key.size());
  if (valid.ok() && !enter(1)) valid = too_many();
  if (!valid) {
    return answer_later(std::move(done), refused<ReadResult>(valid.error(), options.level));
  }
  const Duration limit = timeout(options.timeout);
  auto task = [this, key, options = std::move(options), done = leaving(1, std::move(done))](
                  ClientCore&, Duration left) { replacer_->read_values(key, options, left, done); };
  in_order(std::move(key), limit, std::move(task));
}

template <typename Options, typename Run>
void Client::Thread::apply(Bytes key, std::vector<Command> commands, Options options,
                           Then<ApplyResult> done, Run start) {
  Status valid = resolve_levels(options);
  if (valid.ok()) valid = check_size(key.size() + message_bytes(commands));
  if constexpr (requires { options.first_sent; }) {
    if (valid.ok() && options.first_sent != WallTime{})
      valid = check_first_sent("first_sent", options.first_sent, options.op);
  }
  if (valid.ok() && !enter(1)) valid = too_many();
  if (!valid) {
    return answer_later(std::move(done), refused<ApplyResult>(valid.error(), options.level));
  }
  const Duration limit = timeout(options.timeout);
  auto task = [start, key, commands = std::move(commands), options = std::move(options),
               done = leaving(1, std::move(done))](ClientCore& core, Duration left) mutable {
    start(core, std::move(key), std::move(commands), std::move(options), left, std::move(done));
  };
  in_order(std::move(key), limit, std::move(task));
}

void Client::Thread::batch(std::vector<BatchWrite> writes, WriteOptions options,
                           Then<BatchResult> done) {
  Status valid = resolve_levels(options);
  if (valid.ok()) valid = check_atomic_batch(writes);
  if (valid.ok() && !enter(1)) valid = too_many();
  if (!valid) {
    auto result = refused<BatchResult>(valid.error(), options.level);
    result.op = options.op;
    return answer_later(std::move(done), std::move(result));
  }
  const Duration limit = timeout(options.timeout);
  auto task = [options = std::move(options), done = leaving(1, std::move(done))](
                  ClientCore& core, std::vector<BatchWrite>& all, Duration left) mutable {
    run_batch(core, std::move(all), std::move(options), left, std::move(done));
  };
  in_order(std::move(writes), &BatchWrite::key, limit, std::move(task));
}

void Client::Thread::publish(Bytes channel, Bytes payload, WriteOptions options,
                             Then<NumberResult> done) {
  Status valid = check_size(channel.size() + payload.size());
  if (valid.ok() && !enter(1)) valid = too_many();
  if (!valid) return answer_later(std::move(done), refused<NumberResult>(valid.error(), ""));
  const Duration limit = timeout(options.timeout);
  on_thread([channel = std::move(channel), payload = std::move(payload),
             options = std::move(options), limit,
             done = leaving(1, std::move(done))](ClientCore& core) mutable {
    core.run(publish_call(std::move(channel), std::move(payload), std::move(options), limit,
                          std::move(done)));
  });
}

void Client::Thread::scan(ScanOptions options, Then<ScanPage> done) {
  const auto refuse = [&](const Error& error) {
    ScanPage page;
    page.error = error;
    page.level = options.level;
    answer_later(std::move(done), std::move(page));
  };
  Status sound = resolve_levels(options);
  if (sound.ok()) sound = check_size(message_bytes(options));
  if (!sound) return refuse(sound.error());
  if (!enter(1)) return refuse(too_many());
  const Duration most = timeout(options.timeout);
  on_thread([options = std::move(options), most,
             done = leaving(1, std::move(done))](ClientCore& core) mutable {
    core.run(scan_call(std::move(options), most, std::move(done)));
  });
}

void Client::Thread::write_many(std::vector<PutItem> items, WriteOptions options,
                                Then<std::vector<WriteResult>> done) {
  Status sound = resolve_levels(options);
  if (!options.at_least.empty()) sound = at_least_needs_one_key();
  for (const PutItem& item : items) {
    if (sound.ok()) sound = check_size(write_bytes(item));
    if (sound.ok()) sound = check_retry_age(options.retry_age, item.op);
  }
  const std::size_t count = items.size();
  if (sound.ok() && count > 0 && !enter(1)) {
    sound = too_many();
  }
  if (!sound || count == 0) {
    std::vector<WriteResult> results(count);
    for (auto& one : results) one = refused<WriteResult>(sound.error(), options.level);
    return answer_later(std::move(done), std::move(results));
  }
  const Duration most = timeout(options.timeout);
  options.timeout = most;  // as in write()
  auto task = [this, options = std::move(options), done = leaving(1, std::move(done))](
                  ClientCore& core, std::vector<PutItem>& all, Duration left) mutable {
    std::vector<OpId> ops;
    ops.reserve(all.size());
    options.is_op_drawn |= std::ranges::all_of(all, &OpId::is_nil, &PutItem::op);
    for (PutItem& item : all) {
      item.op = op_to_send(core, item, options, item.op);
      ops.push_back(item.op);
    }
    if (needs_conflict_rule(all, options))
      return replacer_->put_batch(std::move(all), std::move(options), left, std::move(done));
    batches_->add(put_batch_of(std::move(all), std::move(ops), std::move(options), std::move(done)),
                  left);
  };
  in_order(std::move(items), &PutItem::key, most, std::move(task));
}

void Client::Thread::read_many(std::vector<Bytes> keys, ReadOptions options,
                               Then<std::vector<ReadResult>> done) {
  Status sound = resolve_levels(options);
  if (!options.at_least.empty()) sound = at_least_needs_one_key();
  for (const auto& of_key : options.at_least_by_key) {
    if (sound.ok()) sound = check_at_least(of_key.second);
  }
  for (const Bytes& key : keys) {
    if (sound.ok()) sound = check_size(key.size());
  }
  const std::size_t count = keys.size();
  if (sound.ok() && count > 0 && !enter(1)) {
    sound = too_many();
  }
  if (!sound || count == 0) {
    std::vector<ReadResult> results(count);
    for (auto& one : results) one = refused<ReadResult>(sound.error(), options.level);
    return answer_later(std::move(done), std::move(results));
  }
  const Duration most = timeout(options.timeout);
  auto task = [this, options = std::move(options), done = leaving(1, std::move(done))](
                  ClientCore&, std::vector<Bytes>& all, Duration left) mutable {
    batches_->add(get_batch_of(std::move(all), std::move(options), std::move(done)), left);
  };
  in_order(std::move(keys), std::identity(), most, std::move(task));
}

Result<std::unique_ptr<Client>> Client::make(ClientOptions options) {
  auto endpoints = parse_client_endpoints(options.endpoints);
  if (!endpoints) return endpoints.error();
  if (endpoints->empty()) return invalid("no endpoint given");
  auto cluster = known_cluster_of(options);
  if (!cluster) return cluster.error();
  for (std::string* level : {&options.read_level, &options.write_level}) {
    if (const Status valid = normalise_level(*level); !valid) return valid.error();
  }
  if (!options.dc.empty() && !is_name(options.dc))
    return invalid("the name of a data centre has 1 to 64 letters, digits, '-', '_' or '.'");
  auto login = login_source(options.credentials, *endpoints);
  if (!login) return login.error();
  auto thread = std::make_unique<Thread>(std::move(options), std::move(*endpoints),
                                         std::move(*login), std::move(*cluster));
  return std::unique_ptr<Client>(new Client(std::move(thread)));
}

Client::Client(std::unique_ptr<Thread> thread) : thread_(std::move(thread)) {}
Client::~Client() = default;

void Client::put_async(Bytes key, Bytes value, WriteOptions options, Then<WriteResult> done) {
  std::optional<Bytes> context = options.context;
  thread_->write({std::move(key), std::move(value), std::move(context)}, std::move(options),
                 std::move(done));
}

void Client::del_async(Bytes key, WriteOptions options, Then<WriteResult> done) {
  std::optional<Bytes> context = options.context;
  thread_->write({std::move(key), std::nullopt, std::move(context)}, std::move(options),
                 std::move(done));
}

void Client::expire_async(Bytes key, Expiry expiry, WriteOptions options, Then<WriteResult> done) {
  options.expiry = expiry;
  thread_->write({std::move(key), {}, {}}, std::move(options), std::move(done), expire_call);
}

void Client::get_async(Bytes key, ReadOptions options, Then<ReadResult> done) {
  thread_->read(std::move(key), std::move(options), std::move(done));
}

void Client::apply_async(Bytes key, std::vector<Command> commands, WriteOptions options,
                         Then<ApplyResult> done) {
  thread_->apply(std::move(key), std::move(commands), std::move(options), std::move(done),
                 run_apply);
}

void Client::query_async(Bytes key, std::vector<Command> commands, ReadOptions options,
                         Then<ApplyResult> done) {
  thread_->apply(std::move(key), std::move(commands), std::move(options), std::move(done),
                 run_query);
}

void Client::batch_async(std::vector<BatchWrite> writes, WriteOptions options,
                         Then<BatchResult> done) {
  thread_->batch(std::move(writes), std::move(options), std::move(done));
}

WriteResult Client::put(Bytes key, Bytes value, WriteOptions options) {
  Answer<WriteResult> answer;
  put_async(std::move(key), std::move(value), std::move(options), answer.slot());
  return answer.wait();
}

WriteResult Client::del(Bytes key, WriteOptions options) {
  Answer<WriteResult> answer;
  del_async(std::move(key), std::move(options), answer.slot());
  return answer.wait();
}

WriteResult Client::update(Bytes key, const UpdateFunction& function, WriteOptions options) {
  return update(std::move(key), function, std::move(options), [](const ReadResult&) {});
}

WriteResult Client::update(Bytes key, const UpdateFunction& function, WriteOptions options,
                           const std::function<void(const ReadResult&)>& on_read) {
  const auto refuse = [&](const char* why) {
    return refused<WriteResult>(invalid(why), options.level);
  };
  if (options.context || !options.op.is_nil() || options.retry_age)
    return refuse("update() reads anew, so it takes no context or op-id: call get() and put()");
  const UpdateLimiter::Permit permit(thread_->updates(), options.keyspace, key,
                                     thread_->timeout(options.timeout));
  Answer<ReadResult> answer;
  thread_->read_for_update(key, options, answer.slot());
  ReadResult seen = answer.wait();
  if (seen.error) return unsent_write(*seen.error, options.level);
  on_read(seen);
  std::vector<Bytes> values;
  for (Value& one : seen.values) {
    if (one.type != ValueType::String)
      return refuse("update() is for plain values: change a hash, set or CRDT by commands");
    values.push_back(std::move(one.value));
  }
  std::optional<Bytes> value = function(values);
  options.context = std::move(seen.context);
  if (!value) options.expiry = {};
  WriteResult result = value ? put(std::move(key), std::move(*value), std::move(options))
                             : del(std::move(key), std::move(options));
  take_mark(result, seen.is_degraded, seen.is_partial);
  if (!result.error) {
    permit.note_success();
  } else if (result.error->code == ErrorCode::SiblingCap) {
    result.error->message =
        "not written, as too many others wrote the key meanwhile: call update() again, or keep "
        "the data in a set with add_members()";
  }
  return result;
}

WriteResult Client::expire(Bytes key, Expiry expiry, WriteOptions options) {
  Answer<WriteResult> answer;
  expire_async(std::move(key), expiry, std::move(options), answer.slot());
  return answer.wait();
}

ReadResult Client::get(Bytes key, ReadOptions options) {
  Answer<ReadResult> answer;
  get_async(std::move(key), std::move(options), answer.slot());
  return answer.wait();
}

ApplyResult Client::apply(Bytes key, std::vector<Command> commands, WriteOptions options) {
  Answer<ApplyResult> answer;
  apply_async(std::move(key), std::move(commands), std::move(options), answer.slot());
  return answer.wait();
}

ApplyResult Client::query(Bytes key, std::vector<Command> commands, ReadOptions options) {
  Answer<ApplyResult> answer;
  query_async(std::move(key), std::move(commands), std::move(options), answer.slot());
  return answer.wait();
}

ApplyResult Client::put_if(Bytes key, Bytes value, const Condition& condition,
                           WriteOptions options) {
  Status valid = check_condition(condition);
  if (valid.ok()) valid = check_expiry(options.expiry);
  if (!valid) return refused<ApplyResult>(valid.error(), options.level);
  auto commands = put_commands(condition, std::move(value), options.expiry, options.type);
  return with_reply_error(apply(std::move(key), std::move(commands), std::move(options)));
}

ApplyResult Client::del_if(Bytes key, const Condition& condition, WriteOptions options) {
  const Status valid = check_condition(condition);
  if (!valid) return refused<ApplyResult>(valid.error(), options.level);
  return with_reply_error(apply(std::move(key), delete_commands(condition), std::move(options)));
}

NumberResult Client::increment(Bytes key, std::int64_t by, WriteOptions options) {
  const Status valid = check_expiry(options.expiry);
  if (!valid) return refused<NumberResult>(valid.error(), options.level);
  auto commands = increment_commands(by, options.expiry);
  return number_result(apply(std::move(key), std::move(commands), std::move(options)));
}

NumberResult Client::ids(std::uint32_t count, const std::string& sequence, WriteOptions options) {
  return number_result(
      apply(sequence_key(sequence), {Command{"IDS", std::to_string(count)}}, std::move(options)));
}

BatchResult Client::batch(std::vector<BatchWrite> writes, WriteOptions options) {
  Answer<BatchResult> answer;
  batch_async(std::move(writes), std::move(options), answer.slot());
  return answer.wait();
}

NumberResult Client::publish(Bytes channel, Bytes payload, WriteOptions options) {
  Answer<NumberResult> answer;
  thread_->publish(std::move(channel), std::move(payload), std::move(options), answer.slot());
  return answer.wait();
}

ScanPage Client::scan(ScanOptions options) {
  Answer<ScanPage> answer;
  thread_->scan(std::move(options), answer.slot());
  return answer.wait();
}

std::vector<WriteResult> Client::put_batch(std::vector<PutItem> items, WriteOptions options) {
  if (items.empty()) return {};
  Answer<std::vector<WriteResult>> answer;
  thread_->write_many(std::move(items), std::move(options), answer.slot());
  return answer.wait();
}

std::vector<ReadResult> Client::get_batch(std::vector<Bytes> keys, ReadOptions options) {
  if (keys.empty()) return {};
  Answer<std::vector<ReadResult>> answer;
  thread_->read_many(std::move(keys), std::move(options), answer.slot());
  return answer.wait();
}

}  // namespace parley::client
