#include "api/client/session.h"

#include <atomic>
#include <mutex>

#include "api/client/client_thread.h"
#include "api/client/session_tokens.h"

namespace parley::client {
namespace {

constexpr std::size_t kMaxSent = SessionTokens::kMaxSent;

bool has_code(const std::optional<Error>& error, ErrorCode code) {
  return error && error->code == code;
}

template <typename Reply>
Reply failed(const Error& error, const std::string& level) {
  Reply result{};
  result.outcome = Outcome::NotWritten;
  result.connected = error.code != ErrorCode::Unreachable;
  result.error = error;
  result.level = level;
  return result;
}

// The answer to a repeated write may name that write alone, so it replaces no context.
bool may_be_repeat(const WriteOptions& options) { return !options.op.is_nil(); }
bool may_be_repeat(const ReadOptions&) { return false; }

// With an empty context, a node takes `or_level` as it will once the key has a context.
std::vector<Bytes> sendable(std::vector<Bytes> contexts, const ReadOptions& options) {
  if (contexts.empty() && !options.or_level.empty()) contexts.emplace_back();
  return contexts;
}
// It also makes a write that changes nothing return the context of what it has found.
std::vector<Bytes> sendable(std::vector<Bytes> contexts, const WriteOptions&) {
  if (contexts.empty()) contexts.emplace_back();
  return contexts;
}

Error own_at_least() {
  return invalid("a session sets at_least itself: leave it out, or call the client");
}

}  // namespace

struct Session::State {
  std::mutex mutex;  // guards `tokens`
  SessionTokens tokens;
  std::atomic<bool> has_bad_token = false;
};

// The requests of one call of a session, which share its timeout.
template <typename Options>
class Session::Steps {
  using Clock = std::chrono::steady_clock;

 public:
  Steps(Session& session, Bytes key, Options options)
      : client_(session.client_),
        state_(*session.state_),
        key_(std::move(key)),
        id_(SessionTokens::id_of(options.keyspace, key_)),
        options_(std::move(options)),
        timeout_(client_.thread_->timeout(options_.timeout)) {}

  std::vector<Bytes> held() const {
    const std::lock_guard guard(state_.mutex);
    return state_.tokens.of(id_);
  }

  template <typename Reply>
  void note_read(std::span<const Bytes> sent, const Reply& result) {
    constexpr bool kIsWrite = !std::is_same_v<Reply, ReadResult>;
    if (result.error || (kIsWrite && may_be_repeat(options_))) return note_write({}, result);
    const std::lock_guard guard(state_.mutex);
    state_.tokens.note_read(id_, sent, result.context,
                            SessionTokens::mark_of(result.is_degraded, result.is_partial));
  }

  // Calls a method of the client that reads the key, and may write it.
  template <typename Method, typename... Arguments>
  auto read(Method method, const Arguments&... arguments) {
    return read_with([&](const Options& options) {
      auto result = (client_.*method)(key_, arguments..., options);
      note_read(options.at_least, result);
      return result;
    });
  }

  // Calls a method of the client that writes without a read.
  template <typename Method, typename... Arguments>
  WriteResult write(Method method, const Arguments&... arguments) {
    return run([&](Options options) {
      if (Bytes latest = latest_stamped(held()); !latest.empty())
        options.at_least.push_back(std::move(latest));
      WriteResult result = (client_.*method)(key_, arguments..., options);
      note_write(options.context.value_or(""), result);
      return result;
    });
  }

  WriteResult update(const UpdateFunction& function) {
    return read_with([&](Options options) {
      Bytes used;
      options.timeout = timeout_;  // The read and the write each have all of it.
      WriteResult result = client_.update(key_, function, options, [&](const ReadResult& seen) {
        note_read(options.at_least, seen);
        used = seen.context;
        may_repeat_ = false;  // The function is called only once.
      });
      note_write(used, result);
      return result;
    });
  }

 private:
  // The contexts that a request takes, or why a key's contexts could not be combined into these.
  struct Combined {
    std::vector<Bytes> contexts;
    bool is_degraded = false, is_partial = false;
    std::optional<Error> error = {};
  };

  template <typename Attempt>
  auto read_with(Attempt attempt) {
    using Reply = std::invoke_result_t<Attempt, Options>;
    return run([&](Options options) {
      Combined sent = combine(options.or_level, false);
      if (sent.error) return failed<Reply>(*sent.error, options.level);
      options.at_least = sendable(std::move(sent.contexts), options);
      options.timeout = time_left();
      Reply result = attempt(options);
      result.is_degraded |= sent.is_degraded && !result.error;
      result.is_partial |= sent.is_partial && !result.error;
      return result;
    });
  }

  template <typename Attempt>
  std::invoke_result_t<Attempt, Options> run(Attempt attempt) {
    using Reply = std::invoke_result_t<Attempt, Options>;
    if (!options_.at_least.empty()) return failed<Reply>(own_at_least(), options_.level);
    for (bool has_dropped = false;; has_dropped = true) {
      const std::vector<Bytes> contexts = held();
      options_.timeout = time_left();
      Reply result = attempt(options_);
      // A node that has missed a truncation refuses the newer context.
      result.is_degraded |= has_dropped && !result.error;
      // This only keeps the token small. If it fails, the next call does it.
      if (!result.error && !result.is_degraded) combine({}, true);
      const bool is_refused =
          result.outcome == Outcome::NotWritten && has_code(result.error, ErrorCode::BadContext);
      if (!is_refused || !may_repeat_ || !drop_refused(contexts)) return result;
    }
  }

  Combined combine(const std::string& or_level, bool is_tidying) {
    Combined out{held()};
    while (out.contexts.size() > kMaxSent) {
      const auto newest = out.contexts.end() - kMaxSent;
      const std::vector<Bytes> sent(newest, out.contexts.end());
      const ReadResult seen = get(sent, or_level);
      out.error = seen.error;
      // A mark that is found while tidying is for the next call to report.
      if (seen.error || (seen.is_degraded && is_tidying)) break;
      if (!seen.is_partial) note_read(sent, seen);
      out.is_degraded |= seen.is_degraded;
      out.is_partial |= seen.is_partial;
      out.contexts.erase(newest, out.contexts.end());
      if (!seen.context.empty()) out.contexts.push_back(seen.context);
    }
    return out;
  }

  // Returns whether any was refused. The others may be newer than a truncation, and stay.
  bool drop_refused(std::vector<Bytes> contexts) {
    std::erase_if(contexts, [this](const Bytes& context) {
      return Clock::now() - start_ >= timeout_ ||
             !has_code(get({context}, "one").error, ErrorCode::BadContext);
    });
    if (contexts.empty()) return false;
    state_.has_bad_token = true;
    const std::lock_guard guard(state_.mutex);
    state_.tokens.replace(id_, contexts, {});
    return true;
  }

  // If a write of unknown outcome has a context, later calls see it wherever it has arrived.
  template <typename Reply>
  void note_write(const Bytes& used, const Reply& result) {
    if (result.outcome == Outcome::NotWritten) return;
    const bool keeps_held = result.error || may_be_repeat(options_);
    const std::lock_guard guard(state_.mutex);
    state_.tokens.replace(id_, std::span(&used, keeps_held ? 0 : 1), result.context);
  }

  ReadResult get(const std::vector<Bytes>& at_least, const std::string& or_level) {
    return client_.get(key_, {.level = "one",
                              .keyspace = options_.keyspace,
                              .timeout = time_left(),
                              .or_level = or_level,
                              .at_least = at_least});
  }

  Duration time_left() const {
    return std::max<Duration>(timeout_ - std::chrono::floor<Duration>(Clock::now() - start_), 1ms);
  }

  Client& client_;
  State& state_;
  const Bytes key_, id_;
  Options options_;
  const Duration timeout_;
  const Clock::time_point start_ = Clock::now();
  bool may_repeat_ = true;
};

Session::Session(Client& client, std::string_view token)
    : client_(client), state_(std::make_unique<State>()) {
  std::optional<SessionTokens> parsed = SessionTokens::parse(token);
  state_->has_bad_token = !parsed;
  if (parsed) state_->tokens = std::move(*parsed);
}

Session::~Session() = default;

std::string Session::token(std::size_t max_size) const {
  const std::lock_guard guard(state_->mutex);
  return state_->tokens.token(max_size);
}

bool Session::token_holds(ByteView key, std::string_view keyspace, std::size_t max_size) const {
  const Bytes id = SessionTokens::id_of(keyspace, key);
  const std::lock_guard guard(state_->mutex);
  const auto exported = SessionTokens::parse(state_->tokens.token(max_size));
  return state_->tokens.of(id).empty() || (exported && !exported->of(id).empty());
}

bool Session::has_bad_token() const { return state_->has_bad_token; }

ReadResult Session::get(Bytes key, ReadOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::get);
}

std::vector<ReadResult> Session::get_batch(const std::vector<Bytes>& keys,
                                           const ReadOptions& options) {
  if (!options.at_least.empty() || !options.at_least_by_key.empty())
    return {keys.size(), failed<ReadResult>(own_at_least(), options.level)};
  ReadOptions all = options;
  std::vector<Steps<ReadOptions>> steps;
  std::vector<bool> is_crowded;
  steps.reserve(keys.size());
  for (const Bytes& key : keys) {
    std::vector<Bytes> contexts = steps.emplace_back(*this, key, options).held();
    is_crowded.push_back(contexts.size() > kMaxSent);
    contexts.resize(std::min(contexts.size(), kMaxSent));
    contexts = sendable(std::move(contexts), options);
    if (!contexts.empty()) all.at_least_by_key[key] = std::move(contexts);
  }
  std::vector<ReadResult> results = client_.get_batch(keys, all);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (is_crowded[i] || has_code(results[i].error, ErrorCode::BadContext)) {
      results[i] = steps[i].read(&Client::get);
    } else {
      steps[i].note_read(all.at_least_by_key[keys[i]], results[i]);
    }
  }
  return results;
}

WriteResult Session::put(Bytes key, const Bytes& value, WriteOptions options) {
  const bool reads_first = options.replace && !options.context;
  Steps steps(*this, std::move(key), std::move(options));
  return reads_first ? steps.read(&Client::put, value) : steps.write(&Client::put, value);
}

WriteResult Session::del(Bytes key, WriteOptions options) {
  const bool reads_first = !options.context;
  Steps steps(*this, std::move(key), std::move(options));
  return reads_first ? steps.read(&Client::del) : steps.write(&Client::del);
}

WriteResult Session::update(Bytes key, const UpdateFunction& function, WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).update(function);
}

NumberResult Session::add(Bytes key, std::int64_t by, WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::add, by);
}

NumberResult Session::total(Bytes key, ReadOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::total);
}

NumberResult Session::add_members(Bytes key, const std::vector<Bytes>& members,
                                  WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::add_members, members);
}

NumberResult Session::remove_members(Bytes key, const std::vector<Bytes>& members,
                                     WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::remove_members, members);
}

MembersResult Session::members(Bytes key, ReadOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::members);
}

NumberResult Session::set_fields(Bytes key, const Fields& fields, WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::set_fields, fields);
}

NumberResult Session::add_to_field(Bytes key, const Bytes& field, std::int64_t by,
                                   WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::add_to_field, field, by);
}

NumberResult Session::remove_fields(Bytes key, const std::vector<Bytes>& fields,
                                    WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::remove_fields, fields);
}

TotalsResult Session::change_fields(Bytes key, const FieldChanges& changes, WriteOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::change_fields, changes);
}

FieldsResult Session::fields(Bytes key, ReadOptions options) {
  return Steps(*this, std::move(key), std::move(options)).read(&Client::fields);
}

}  // namespace parley::client
