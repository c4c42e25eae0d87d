#include "api/client/client_requests.h"

#include <kj/debug.h>

#include <algorithm>

#include "api/schema/client_codec.h"
#include "base/check.h"
#include "base/text.h"

namespace parley::client {

namespace {

template <typename T>
Verdict verdict_of(const T& result) {
  return {result.outcome, result.error};
}

// Room for a request in one piece: its items, of so many bytes, and the options. For a message of a
// size that it is not told, Cap'n Proto clears 8 KiB.
capnp::MessageSize room_for(std::size_t items, std::size_t bytes) {
  constexpr std::size_t kItemWords = 16, kOptionsWords = 24;
  return {kOptionsWords + items * kItemWords + bytes / sizeof(capnp::word), 0};
}

// The time of a request at these levels says little about the node that was asked.
bool waits_for_others(std::string_view level) {
  return level == "all" || level == "serial" || level == "each_quorum";
}

bool has_dc_level(const ReadOptions& options) {
  return is_dc_level(options.level) || is_dc_level(options.or_level);
}

Expiry expiry_of(const PutItem& item, const WriteOptions& options) {
  return item.value ? item.expiry.value_or(options.expiry) : Expiry::never();
}

ValueType type_of(const PutItem& item, const WriteOptions& options) {
  return item.value ? item.type.value_or(options.type) : ValueType::String;
}

void write_item(const PutItem& item, const WriteOptions& options, const OpId& op,
                api::schema::Write::Builder out) {
  write_write(item.key, item.value, item.context, op, out);
  const Expiry expiry = expiry_of(item, options);
  if (!expiry.is_never()) write_expiry(expiry, out.initExpiry());
  out.setType(static_cast<api::schema::ValueType>(type_of(item, options)));
}

// `left` is what remains of the timeout in the options, so the rest has passed since the call
// began.
RetryAge retry_age_at(const WriteOptions& options, Duration left) {
  if (!options.retry_age) return std::nullopt;
  return *options.retry_age + std::max(options.timeout.value_or(left) - left, Duration{});
}

class WriteCall final : public ClientCall {
 public:
  WriteCall(PutItem item, WriteOptions options, Duration timeout, Then<WriteResult> done,
            bool only_expiry = false)
      : ClientCall({.purpose = Purpose::Write,
                    .timeout = timeout,
                    .hedging = !only_expiry,
                    .is_timed = !waits_for_others(options.level) && !options.memory_durability,
                    .to_leader = options.level == "serial",
                    .marks_retries = !only_expiry && !options.retry_age,
                    .has_dc_level = is_dc_level(options.level),
                    .retry_age = only_expiry ? std::nullopt : retry_age_at(options, timeout)}),
        only_expiry_(only_expiry),
        item_(std::move(item)),
        options_(std::move(options)),
        done_(std::move(done)) {}

  std::string_view keyspace() const override { return options_.keyspace; }
  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(item_.key));
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    const auto room = room_for(1, write_bytes(item_));
    if (only_expiry_) {
      auto request = to.key_value().expireRequest(room);
      request.setKey(data_of(item_.key));
      write_expiry(options_.expiry, request.initExpiry());
      return send_as(to, std::move(request), attempt, timeout_ms);
    }
    const auto send_write = [&](auto request) {
      write_item(item_, options_, options_.op, request.initWrite());
      return send_as(to, std::move(request), attempt, timeout_ms);
    };
    if (!item_.value) return send_write(to.key_value().deleteRequest(room));
    if (expiry_of(item_, options_).is_never() && !is_typed()) {
      return send_write(to.key_value().putRequest(room));
    }
    return send_write(to.key_value().putExpiringRequest(room));
  }
  void finish(const CallPlan::Ending& ending) override {
    // The receipt of an `ok` that does not count would say that the level was reached.
    for (auto& [attempt, result] : results_) {
      if (result.outcome == Outcome::Ok && ending.outcome != Outcome::Ok) result.replicas.clear();
    }
    done_(settled(results_, ending, options_.level));
  }

 private:
  bool is_typed() const { return type_of(item_, options_) != ValueType::String; }
  template <typename Request>
  kj::Promise<Verdict> send_as(ClientConnection& to, Request request, std::size_t attempt,
                               std::uint32_t timeout_ms) {
    auto options = request.initOptions();
    write_options(options_, timeout_ms, options);
    name_dc(options);
    options.setOthersLeft(others_left());
    options.setRetryAgeMs(retry_age_code(retry_age()));
    options.setSentAtMs(to.date_write());
    if (is_typed()) options.setNeeds(options.getNeeds() | kNeedsSerial);
    return request.send().then([this, attempt](auto&& response) {
      WriteResult result = read_result(response.getResult());
      Verdict verdict = verdict_of(result);
      verdict.age_ms = response.getResult().getAgeMs();
      results_.insert_or_assign(attempt, std::move(result));
      return verdict;
    });
  }

  const bool only_expiry_;
  const PutItem item_;
  const WriteOptions options_;
  const Then<WriteResult> done_;
  std::map<std::size_t, WriteResult> results_;
};

class ReadCall final : public ClientCall {
 public:
  ReadCall(Bytes key, ReadOptions options, Duration timeout, Then<ReadResult> done,
           BeforeWrite before_write = BeforeWrite::NO)
      : ClientCall({.purpose = Purpose::Read,
                    .timeout = timeout,
                    .is_timed = !waits_for_others(options.level) && !options.is_before_write,
                    .to_leader = options.level == "serial",
                    .has_dc_level = has_dc_level(options)}),
        before_write_(before_write),
        key_(std::move(key)),
        options_(std::move(options)),
        done_(std::move(done)) {}

  std::string_view keyspace() const override { return options_.keyspace; }
  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(key_));
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    auto request = to.key_value().getRequest(room_for(1, key_.size()));
    request.setKey(data_of(key_));
    auto options = request.initOptions();
    write_options(options_, timeout_ms, options);
    name_dc(options);
    options.setOthersLeft(others_left());
    if (before_write_ != BeforeWrite::NO) {
      options.setBeforeWrite(before_write_);
      options.setNeeds(options.getNeeds() | kNeedsBeforeWrite);
    }
    return request.send().then([this, attempt](auto&& response) {
      ReadResult result = read_result(response.getResult());
      Verdict verdict = verdict_of(result);
      results_.insert_or_assign(attempt, std::move(result));
      return verdict;
    });
  }
  void finish(const CallPlan::Ending& ending) override {
    done_(settled(results_, ending, options_.level));
  }

 private:
  const BeforeWrite before_write_;
  const Bytes key_;
  const ReadOptions options_;
  const Then<ReadResult> done_;
  std::map<std::size_t, ReadResult> results_;
};

// One channel goes through one node, which keeps its messages in order.
class PublishCall final : public ClientCall {
 public:
  PublishCall(Bytes channel, Bytes payload, std::string keyspace, Duration timeout,
              Then<NumberResult> done)
      : ClientCall({.purpose = Purpose::Write,
                    .slot = slot_of(hash64(channel)),
                    .timeout = timeout,
                    .hedging = false,
                    .to_leader = true,
                    .skips_slow_dial = true,
                    .keeps_order = true}),
        channel_(std::move(channel)),
        payload_(std::move(payload)),
        keyspace_(std::move(keyspace)),
        done_(std::move(done)) {}

  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    auto request = to.key_value().publishRequest(room_for(1, channel_.size() + payload_.size()));
    request.setChannel(data_of(channel_));
    request.setPayload(data_of(payload_));
    auto options = request.initOptions();
    options.setKeyspace(text_for(keyspace_));
    options.setTimeoutMs(timeout_ms);
    options.initLevel().setQuorum();  // unused, but other centres would refuse a local default
    name_dc(options);
    return request.send().then([this, attempt](auto&& response) -> Verdict {
      if (auto failure = read_failure(response.getFailure())) {
        return {Outcome::NotWritten, std::move(failure)};
      }
      results_[attempt].number = response.getReceivers();
      return {Outcome::Ok, std::nullopt};
    });
  }
  void finish(const CallPlan::Ending& ending) override { done_(settled(results_, ending, "")); }

 private:
  const Bytes channel_, payload_;
  const std::string keyspace_;
  const Then<NumberResult> done_;
  std::map<std::size_t, NumberResult> results_;
};

// What both kinds of batch share: a list of results, or one failure for all of them.
template <typename T>
class ManyCall : public ClientCall {
 public:
  ManyCall(const Terms& terms, std::size_t items, Then<std::vector<T>> done)
      : ClientCall(terms), items_(items), done_(std::move(done)) {}

  void finish(const CallPlan::Ending& ending) override {
    const bool answered = ending.attempt && ending.outcome == Outcome::Ok;
    std::vector<T> out;
    for (std::size_t i = 0; i < items_; ++i) {
      T result;
      if (answered) {
        result = std::move(results_.at(*ending.attempt)[i]);
        // Another attempt may have been executed: a refusal by this one proves nothing.
        if (ending.maybe_elsewhere && result.outcome == Outcome::NotWritten &&
            terms().purpose == Purpose::Write) {
          result.outcome = Outcome::Unknown;
          result.error->code = ErrorCode::Unknown;
        }
      } else {
        result.outcome = ending.outcome;
        result.error = ending.error;
        result.connected = ending.connected;
      }
      out.push_back(std::move(result));
    }
    done_(std::move(out));
  }

 protected:
  template <typename Response>
  Verdict keep(std::size_t attempt, Response& response) {
    if (auto failure = read_failure(response.getFailure())) {
      return {Outcome::NotWritten, std::move(failure)};
    }
    std::vector<T> results;
    for (const auto one : response.getResults()) results.push_back(read_result(one));
    if (results.size() != items_) {
      return {Outcome::Unknown, Error{ErrorCode::Internal, "the node left out results", 0}};
    }
    results_.insert_or_assign(attempt, std::move(results));
    return {Outcome::Ok, std::nullopt};
  }

 private:
  const std::size_t items_;
  const Then<std::vector<T>> done_;
  std::map<std::size_t, std::vector<T>> results_;
};

class WriteManyCall final : public ManyCall<WriteResult> {
 public:
  WriteManyCall(std::vector<PutItem> items, std::vector<OpId> ops, WriteOptions options,
                Duration timeout, Then<std::vector<WriteResult>> done)
      : ManyCall({.purpose = Purpose::Write,
                  .timeout = timeout,
                  .marks_retries = !options.retry_age,
                  .has_dc_level = is_dc_level(options.level),
                  .retry_age = retry_age_at(options, timeout)},
                 items.size(), std::move(done)),
        items_(std::move(items)),
        ops_(std::move(ops)),
        options_(std::move(options)) {
    PARLEY_CHECK(ops_.size() == items_.size());
  }

  std::string_view keyspace() const override { return options_.keyspace; }
  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(items_.front().key));
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    std::size_t bytes = 0;
    bool expires = false;
    for (const PutItem& item : items_) {
      bytes += write_bytes(item);
      expires = expires || !expiry_of(item, options_).is_never();
    }
    const auto room = room_for(items_.size(), bytes);
    if (expires || is_typed()) {
      return send_as(to, to.key_value().putManyExpiringRequest(room), attempt, timeout_ms);
    }
    return send_as(to, to.key_value().putManyRequest(room), attempt, timeout_ms);
  }

 private:
  bool is_typed() const {
    return std::ranges::any_of(items_, [this](const PutItem& item) {
      return type_of(item, options_) != ValueType::String;
    });
  }
  template <typename Request>
  kj::Promise<Verdict> send_as(ClientConnection& to, Request request, std::size_t attempt,
                               std::uint32_t timeout_ms) {
    auto writes = request.initWrites(static_cast<unsigned>(items_.size()));
    for (unsigned i = 0; i < items_.size(); ++i) {
      write_item(items_[i], options_, ops_[i], writes[i]);
    }
    write_options(options_, timeout_ms, request.initOptions());
    name_dc(request.getOptions());
    request.getOptions().setRetryAgeMs(retry_age_code(retry_age()));
    request.getOptions().setSentAtMs(to.date_write());
    if (is_typed()) request.getOptions().setNeeds(kNeedsSerial);
    return request.send().then([this, attempt](auto&& response) {
      Verdict verdict = this->keep(attempt, response);
      for (const auto one : response.getResults())
        verdict.age_ms = std::max(verdict.age_ms, one.getAgeMs());
      return verdict;
    });
  }

  const std::vector<PutItem> items_;
  const std::vector<OpId> ops_;
  const WriteOptions options_;
};

class ReadManyCall final : public ManyCall<ReadResult> {
 public:
  ReadManyCall(std::vector<Bytes> keys, ReadOptions options, Duration timeout,
               Then<std::vector<ReadResult>> done)
      : ManyCall(
            {.purpose = Purpose::Read, .timeout = timeout, .has_dc_level = has_dc_level(options)},
            keys.size(), std::move(done)),
        keys_(std::move(keys)),
        options_(std::move(options)) {}

  std::string_view keyspace() const override { return options_.keyspace; }
  std::optional<Slot> slot(const Partitioner& partitioner) const override {
    return slot_of(partitioner.token_of(keys_.front()));
  }
  kj::Promise<Verdict> send(ClientConnection& to, std::size_t attempt,
                            std::uint32_t timeout_ms) override {
    std::size_t bytes = 0;
    for (const Bytes& key : keys_) bytes += key.size();
    auto request = to.key_value().getManyRequest(room_for(keys_.size(), bytes));
    auto keys = request.initKeys(static_cast<unsigned>(keys_.size()));
    for (unsigned i = 0; i < keys_.size(); ++i) keys.set(i, data_of(keys_[i]));
    write_options(options_, timeout_ms, request.initOptions());
    if (!options_.at_least_by_key.empty()) write_at_least(request);
    name_dc(request.getOptions());
    return request.send().then(
        [this, attempt](auto&& response) { return keep(attempt, response); });
  }

 private:
  void write_at_least(schema::KeyValue::GetManyParams::Builder& out) const {
    out.getOptions().setNeeds(out.getOptions().getNeeds() | kNeedsAtLeast);
    auto lists = out.initAtLeast(count(keys_.size()));
    for (unsigned i = 0; i < keys_.size(); ++i) {
      const auto found = options_.at_least_by_key.find(keys_[i]);
      if (found != options_.at_least_by_key.end())
        write_tokens(found->second, lists.init(i, count(found->second.size())));
    }
  }

  const std::vector<Bytes> keys_;
  const ReadOptions options_;
};

}  // namespace

Status normalise_level(std::string& level) {
  if (check_level_text(level)) return Done{};
  level = lower_case(level);
  return check_level_text(level);
}

Status check_size(std::size_t bytes) {
  if (bytes <= kRequestBytesMost) return Done{};
  return Error{ErrorCode::TooLarge,
               "key, value and context of " + std::to_string(bytes) + " bytes fit no message (" +
                   std::to_string(kRequestBytesMost) + ")",
               0};
}

std::unique_ptr<ClientCall> write_call(PutItem item, WriteOptions options, Duration timeout,
                                       Then<WriteResult> done) {
  return std::make_unique<WriteCall>(std::move(item), std::move(options), timeout, std::move(done));
}

std::unique_ptr<ClientCall> expire_call(PutItem item, WriteOptions options, Duration timeout,
                                        Then<WriteResult> done) {
  return std::make_unique<WriteCall>(std::move(item), std::move(options), timeout, std::move(done),
                                     true);
}

std::unique_ptr<ClientCall> read_call(Bytes key, ReadOptions options, Duration timeout,
                                      Then<ReadResult> done) {
  return std::make_unique<ReadCall>(std::move(key), std::move(options), timeout, std::move(done));
}

std::unique_ptr<ClientCall> read_before_write_call(Bytes key, BeforeWrite wants,
                                                   ReadOptions options, Duration timeout,
                                                   Then<ReadResult> done) {
  return std::make_unique<ReadCall>(std::move(key), std::move(options), timeout, std::move(done),
                                    wants);
}

std::unique_ptr<ClientCall> publish_call(Bytes channel, Bytes payload, WriteOptions options,
                                         Duration timeout, Then<NumberResult> done) {
  return std::make_unique<PublishCall>(std::move(channel), std::move(payload),
                                       std::move(options.keyspace), timeout, std::move(done));
}

std::unique_ptr<ClientCall> write_many_call(std::vector<PutItem> items, std::vector<OpId> ops,
                                            WriteOptions options, Duration timeout,
                                            Then<std::vector<WriteResult>> done) {
  return std::make_unique<WriteManyCall>(std::move(items), std::move(ops), std::move(options),
                                         timeout, std::move(done));
}

std::unique_ptr<ClientCall> read_many_call(std::vector<Bytes> keys, ReadOptions options,
                                           Duration timeout, Then<std::vector<ReadResult>> done) {
  return std::make_unique<ReadManyCall>(std::move(keys), std::move(options), timeout,
                                        std::move(done));
}

}  // namespace parley::client
