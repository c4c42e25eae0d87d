#include "api/redis/redis_session.h"

#include <algorithm>
#include <array>
#include <bit>
#include <utility>

#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/redis/redis_words.h"
#include "base/alternative.h"
#include "membership/placement.h"

namespace parley::api {
namespace {

using replication::Level;
using replication::Outcome;
using replication::WriteReply;

constexpr Level kOne{Level::Kind::One, 0}, kQuorum{Level::Kind::Quorum, 0},
    kAll{Level::Kind::All, 0};

struct Profile {
  std::optional<Level> read, write;
};
// By the number of a database, which every client lets its user choose.
constexpr std::array<Profile, kLevelDatabases> kProfiles = {
    {{}, {kOne, kOne}, {kQuorum, kQuorum}, {kOne, kQuorum}, {kOne, kAll}}};

bool may_be_met_elsewhere(const membership::View& view, const membership::KeyspaceRecord& keyspace,
                          Level::Kind kind) {
  if (kind == Level::Kind::One || kind == Level::Kind::Any) return view.has_dcs();
  const bool counts_homes = kind == Level::Kind::Quorum || kind == Level::Kind::Serial;
  return counts_homes && !membership::is_sole_home(view, keyspace, view.self_dc);
}

class Ignored final : public kj::TaskSet::ErrorHandler {
  void taskFailed(kj::Exception&&) override {}  // whoever asked is gone
};

}  // namespace

std::string error_line(const Error& error, std::string_view written) {
  // Clients know these two by their first word, up to the blank.
  if (error.code == ErrorCode::Unauthenticated || error.code == ErrorCode::PermissionDenied) {
    return (error.code == ErrorCode::Unauthenticated ? "NOAUTH " : "NOPERM ") +
           (written.empty() ? "" : "written=" + std::string(written) + ": ") + error.message;
  }
  // A leader refuses a CRDT before it runs any command.
  if (error.code == ErrorCode::InvalidArgument && error.message.starts_with("WRONGTYPE ")) {
    return error.message;
  }
  std::string line = capitals(to_text(error.code));
  std::erase(line, '_');
  if (!written.empty()) line += " written=" + std::string(written);
  if (error.retry_after_ms > 0) line += " retry_after_ms=" + std::to_string(error.retry_after_ms);
  return line + ": " + in_redis_words(error.message);
}

std::string error_line(const replication::WriteReply& reply) {
  if (reply.outcome == replication::Outcome::Ok) return "";
  const bool unknown = reply.outcome == replication::Outcome::Unknown;
  return error_line(reply.error.value_or(Error{ErrorCode::Internal, "failed"}),
                    unknown ? "maybe" : "no");
}

std::string error_line(const HttpReply& reply, bool writes) {
  // An error comes first. Other answers may hold large hashes, which are slow to parse.
  if (reply.status == 200 || !reply.body.starts_with("{\"error\"")) return "";
  const Json json = Json::parse(reply.body, nullptr, false);
  if (!json.contains("error")) return "";
  const Json& error = json["error"];
  std::string line = capitals(error.value("code", "error"));
  std::erase(line, '_');
  if (writes) line += may_be_written(reply) ? " written=maybe" : " written=no";
  return line + ": " + in_redis_words(error.value("message", "failed"));
}

std::string conflict_line(std::size_t values, std::string_view written) {
  return "CONFLICT siblings=" + std::to_string(values) +
         (written.empty() ? "" : " written=" + std::string(written)) +
         ": read them with PARLEY.GET, and write with their context by PARLEY.SET";
}

std::string partial_line(std::size_t ok, std::size_t not_written, std::size_t unknown,
                         const std::string& first) {
  return "PARTIAL ok=" + std::to_string(ok) + " not_written=" + std::to_string(not_written) +
         " unknown=" + std::to_string(unknown) + "; the first: " + first;
}

std::string http_target(const std::string& path, const Parameters& parameters) {
  std::string target = std::string(kKeysPath) + path + "?";
  for (const auto& [name, value] : parameters) target += name + "=" + uri_encoded(value) + "&";
  return target;
}

std::optional<Level> RedisTerms::level(bool writes) const {
  const auto& chosen = writes ? write : read;
  if (chosen || has_own_keyspace || database >= kLevelDatabases) return chosen;
  return writes ? kProfiles[database].write : kProfiles[database].read;
}

Parameters RedisTerms::parameters(bool writes) const {
  Parameters out;
  if (const auto chosen = level(writes)) out["level"] = to_text(*chosen);
  if (writes && durability == storage::Durability::Memory) out["durability"] = "memory";
  if (!dc.empty()) out["dc"] = dc;
  return out;
}

std::optional<bool> RedisSession::redis_compat() const {
  const auto view = access.view();
  return view ? std::optional((*view)->redis_compat) : std::nullopt;
}

void RedisSession::note_unsent(const RedisCall& call, std::string_view trouble) {
  if (call.number == 0) return;
  const Bytes key = call.key_word > 0 ? call.words[call.key_word].substr(0, kKeyKeptMost) : Bytes();
  keep_receipt(call.number, key, kv::refused_write({}, std::nullopt), trouble);
}

void RedisSession::refuse(const RedisCall& call, std::string_view line) {
  note_unsent(call, line);
  if (call.part == RedisCall::Part::Watch) fail_watch(line);
  if (call.part == RedisCall::Part::Queued && transaction) transaction->abort(line);
  if (call.part == RedisCall::Part::Exec) end_transaction();
  call.done(answer().error(line).take());
}

std::optional<kv::Plan> RedisSession::plan_in(std::string_view keyspace, const RedisCall& call,
                                              kv::Operation operation, kv::Options options) {
  if (!options.level) options.level = terms.level(operation == kv::Operation::Write);
  options.durability = terms.durability;
  options.takes_hints = false;
  if (!terms.dc.empty()) options.dc = terms.dc;
  auto planned = access.plan(*caller, keyspace, operation, options);
  // A value older than what WATCH has seen would make EXEC overwrite a change.
  if (planned && watch && operation == kv::Operation::Read) raise_to_quorum(*planned);
  if (planned) return *planned;
  refuse(call, error_line(planned.error(), "no"));
  return std::nullopt;
}

void RedisSession::raise_to_quorum(kv::Plan& planned) const {
  const auto view = access.view();
  const auto* keyspace = view ? (*view)->keyspace(planned.keyspace) : nullptr;
  if (keyspace == nullptr) return;
  const Level::Kind kind = planned.level.kind;
  if (kind == Level::Kind::Serial || kind == Level::Kind::All || kind == Level::Kind::EachQuorum)
    return;
  const ring::DcId dc = (*view)->self_dc;
  const std::size_t owners = keyspace->factors().of(dc);
  if (!membership::is_sole_home(**view, *keyspace, dc) ||
      may_be_met_elsewhere(**view, *keyspace, kind) ||
      required_replicas(planned.level, owners) < replication::majority_of(owners)) {
    planned.level = kQuorum;
  }
}

std::vector<ByteView> RedisSession::transaction_keys() const {
  std::vector<ByteView> keys;
  if (!transaction) return keys;
  if (watch) keys.emplace_back(watch->key);
  for (const RedisStep& step : transaction->steps) {
    keys.insert(keys.end(), step.keys.begin(), step.keys.end());
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

void RedisSession::fail_watch(std::string_view line) {
  if (watch_failure.empty()) watch_failure = "WATCH: " + std::string(line);
}

void RedisSession::end_transaction() {
  transaction.reset();
  watch.reset();
  watch_failure.clear();
}

bool RedisSession::was_flushed(const kv::Plan& planned) const {
  const auto view = access.view();
  return view && (*view)->keyspace(planned.keyspace) == nullptr;
}

void RedisSession::keep_receipt(std::uint64_t write, const Bytes& key, const WriteReply& reply,
                                std::string_view trouble) {
  const bool is_next = !last_write || last_write->number < write;
  const bool is_worse = !is_next && last_write->number == write &&
                        last_write->reply.outcome == Outcome::Ok && reply.outcome != Outcome::Ok;
  if (is_next || is_worse) last_write = Receipt{write, key, reply, std::string(trouble)};
}

void RedisSession::note(std::uint64_t write, unsigned database, const Bytes& key,
                        const WriteReply& reply) {
  keep_receipt(write, key, reply, error_line(reply));
  if (reply.outcome == Outcome::NotWritten) return;  // its client was told
  if (std::exchange(was_waited, false)) copies = {};
  copies.add({database, key}, reply);
}

std::size_t RedisSession::min_copies(const KeyspaceId& id, const Level& level) const {
  const auto view = access.view();
  const auto* keyspace = view ? (*view)->keyspace(id) : nullptr;
  if (keyspace == nullptr || level.kind == Level::Kind::Any) return 0;
  if (may_be_met_elsewhere(**view, *keyspace, level.kind)) return 0;
  const auto owners = membership::owners_of(**view, *keyspace, Slot{});  // all slots have as many
  const membership::OwnerMask local = owners.in((*view)->self_dc);
  const int fewest =
      std::min(std::popcount(owners.earlier & local), std::popcount(owners.later & local));
  if (fewest == 0) return 0;
  return required_replicas(level, static_cast<std::size_t>(fewest));
}

void RedisSession::note_unnamed(std::size_t disks) {
  if (std::exchange(was_waited, false)) copies = {};
  copies.add_unnamed(disks);
}

void RedisSession::keep(kj::Promise<void> task) {
  static Ignored errors;
  if (!tasks) tasks = std::make_unique<kj::TaskSet>(errors);
  tasks->add(std::move(task));
}

}  // namespace parley::api
