#include "api/redis/plain_commands.h"

#include <algorithm>

#include "api/redis/redis_session.h"
#include "api/redis/redis_words.h"
#include "base/last_to_expire.h"
#include "replication/time/timekeeper.h"
#include "values/table.h"

namespace parley::api {
namespace {

bool is_among(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::count(words, word) > 0;
}

// Of SET and GETEX.
bool has_any_option(const Command& command, std::initializer_list<std::string_view> options) {
  if (!is_among(command[0], {"SET", "GETEX"})) return false;
  return std::any_of(
      command.begin() + (command[0] == "SET" ? 2 : 1), command.end(),
      [options](const Bytes& word) { return is_among(capitals(word.substr(0, 16)), options); });
}

bool only_reads(const Command& command) {
  return values::find_row(command[0])->effect == values::Effect::Reads;
}

std::size_t bytes_in_reply(const CommandReply& reply) {
  std::size_t bytes = sizeof(reply) + reply.text.size();
  for (const CommandReply& item : reply.items) bytes += bytes_in_reply(item);
  return bytes;
}

values::KeyState state_as_read(const std::vector<replication::ReadValue>& found, WallTime now) {
  // The batch checks the sizes of the values that it gets.
  values::KeyState state{.key = {}, .now = now, .max_value_bytes = values::kMaxCommandBytes};
  state.seed = static_cast<std::uint64_t>(now.millis);
  if (found.empty()) return state;
  state.versions.resize(found.size());
  const replication::ReadValue& last = last_to_expire(found);
  state.value = last.value;
  state.type = last.type;
  state.expires = last.expires;
  if (last.expires.millis != 0) state.now.millis = last.expires.millis - last.ttl_ms;
  return state;
}

// A TTL stays one, so that it counts by the cluster's clock instead of this node's.
Expiry expiry_to_write(const values::KeyState& state, bool is_absolute) {
  const std::chrono::milliseconds ttl(state.expires.millis - state.now.millis);
  if (state.expires.millis == 0 || is_absolute || ttl > kMaxTtl)
    return Expiry::as_read(state.expires);
  return Expiry::after(ttl);
}

}  // namespace

bool is_plain_command(const Command& command) {
  const Bytes& name = command[0];
  if (only_reads(command))
    return !is_among(values::find_row(name)->group, {"condition", "scripting"});
  if (name == "SET") return !has_any_option(command, {"NX", "XX", "GET", "KEEPTTL"});
  if (is_among(name, {"EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"})) return command.size() == 2;
  return is_among(name, {"SETEX", "PSETEX", "DEL", "PERSIST", "GETEX"});
}

bool needs_read(std::span<const Command> commands, const kv::Plan& plan) {
  return plan.keeps_siblings || !std::ranges::all_of(commands, [](const Command& command) {
           return is_among(command[0], {"SET", "SETEX", "PSETEX"});
         });
}

PlainResult run_plain_commands(std::span<const Command> commands,
                               const std::vector<replication::ReadValue>& found,
                               Expiry default_expiry, const replication::Time& time) {
  using Change = values::KeyState::Change;
  values::KeyState state = state_as_read(found, time.now());
  state.default_expiry = default_expiry;
  PlainResult out;
  out.replies.reserve(commands.size());
  bool is_absolute = true;
  for (const Command& command : commands) {
    const WallTime before = state.expires;
    auto replies = values::run({&command, 1}, state);
    out.work = state.work;
    if (replies) out.reply_bytes += bytes_in_reply(replies->front());
    if (!replies || out.work > values::kMaxWork || out.reply_bytes > 4 * values::kMaxReplyBytes) {
      const bool is_large = replies || replies.error().code == ErrorCode::TooLarge;
      out.refusal = is_large ? "TOOLARGE written=no: the transaction reads too much of one key"
                             : "ERR written=no: " + replies.error().message;
      return out;
    }
    const CommandReply& reply = out.replies.emplace_back(std::move(replies->front()));
    if (only_reads(command)) continue;
    // In Redis this write could not fail, so no program expects the others without it.
    if (reply.kind == CommandReply::Kind::Error && reply.text.starts_with("CONFLICT")) {
      out.refusal = reply.text;
      return out;
    }
    const bool has_date = command[0].ends_with("AT") || has_any_option(command, {"EXAT", "PXAT"});
    // A date that has passed becomes a delete, which no correction of the clock would undo.
    if (has_date && !state.value && state.change != Change::None && !time.is_confirmed()) {
      out.refusal = error_line(replication::unconfirmed_clock(), "no");
      return out;
    }
    if (state.expires != before) is_absolute = has_date;
  }
  if (state.change == Change::None) return out;
  kv::BatchWrite& write = out.write.emplace();
  if (!state.value) return out;
  write.expiry = expiry_to_write(state, is_absolute);
  write.is_touch = state.change == Change::Expiry;
  if (!write.is_touch) write.value = std::move(state.value);
  return out;
}

}  // namespace parley::api
