#include "tests/sim/serial/call_draw.h"

#include <algorithm>
#include <iterator>

#include "tests/fake/fake_world.h"

namespace parley::sim {
namespace {

// Increments never get from one written value to the next.
constexpr std::int64_t kValueSpacing = 1'000'000;
constexpr std::uint64_t kMaxDrawnTtlMs = 4000;

template <typename T>
T draw_among(Random& random, std::initializer_list<T> choices) {
  return choices.begin()[random.below(choices.size())];
}

// Mostly the latest; null: there is none. What was told before the end of a loss is void.
const KeyCall* draw_earlier(KeyOp::Kind kind, const KeyHistory& history, Random& random) {
  for (auto at = history.calls().rbegin(); at != history.calls().rend(); ++at) {
    if (at->op.call < history.first_after_loss().value_or(0)) break;
    if (at->op.kind == kind && at->op.answer == KeyOp::Answer::Ok && random.below(6) != 0)
      return &*at;
  }
  return nullptr;
}

// No other call on the key has it.
std::int64_t draw_expiry(const KeyHistory& history, Instant now, Random& random) {
  auto time = fake::wall_at(now).millis + static_cast<std::int64_t>(random.below(kMaxDrawnTtlMs));
  while (std::ranges::any_of(history.calls(), [&](auto& call) { return call.op.expires == time; }))
    ++time;
  return time;
}

std::vector<Command> string_commands(const KeyCall& call) {
  using enum KeyOp::Kind;
  const Bytes argument = std::to_string(call.op.argument), time = std::to_string(call.op.expires);
  Command put{call.op.kind == Put ? "put" : "PUT", argument}, if_version{"IFVERSION"};
  if (call.op.expires != kNeverExpires) put.insert(put.end(), {"PXAT", time});
  if (call.read != nullptr) {
    for (const auto& value : call.read->result.values) if_version.push_back(value.version);
  }
  switch (call.op.kind) {
    case Read: return {{"get"}};
    case Put: return {put};
    case Replace: return {{"replace", argument}};
    case Delete: return {{"del"}};
    case Touch:
    case TouchVersion: return {{"expire", time}};
    case PutIfAbsent: return {{"IFABSENT"}, put};
    case PutIfVersion: return {if_version, put};
    case DeleteIfVersion: return {if_version, {"DELETE"}};
    case Increment: return {{"INCRBY", argument}};
    case GetDelete: return {{"GETDEL"}};
    case Clear: return {{"DELETE"}};
    case Fence:
    case Unfence: return {};
    case Lock: return {{"LOCK", argument, time}};
    case Renew: return {{"RENEW", argument, time}};
    case Unlock: return {{"UNLOCK", argument}};
    case Ids: return {{"IDS", argument}};
  }
  PARLEY_UNREACHABLE();
}

// The same as a command on a string does, on a hash.
std::vector<Command> on_hash(const Command& command, Random& random) {
  const Bytes field = draw_among(random, {"a", "b", "c"});
  if (command[0] == "INCRBY") return {{"HINCRBY", field, command[1]}, {"HVALS"}};
  if (command[0] == "GETDEL") {
    return {{"EVAL",
             "local all = redis.call('HVALS', KEYS[1]) "
             "redis.call('HDEL', KEYS[1], 'a', 'b', 'c') return all"}};
  }
  if (command[0] != "PUT") return {command};
  std::vector<Command> put = {{"DELETE"}, {"HSET", field, command[1]}};
  if (command.size() > 2) put.push_back({"PEXPIREAT", command.back()});
  return put;
}

Command as_script(const Command& command) {
  if (command[0] == "GETDEL") return {"EVAL", "return redis.call('GETDEL', KEYS[1])"};
  if (command[0] != "INCRBY") return command;
  return {"EVAL",
          "local sum = (redis.call('GET', KEYS[1]) or 0) + ARGV[1] "
          "redis.call('SET', KEYS[1], sum, 'KEEPTTL') return sum",
          command[1]};
}

std::vector<Command> draw_commands(const KeyCall& call, const KeyUse& use, Random& random) {
  std::vector<Command> all;
  if (call.op.fence != 0) {
    all.push_back({call.op.kind == KeyOp::Kind::Unfence ? "UNFENCE" : "FENCE",
                   std::to_string(call.op.fence)});
  }
  for (const Command& command : string_commands(call)) {
    if (use.is_hash) {
      std::ranges::move(on_hash(command, random), std::back_inserter(all));
    } else {
      all.push_back(random.below(4) == 0 ? as_script(command) : command);
    }
  }
  return all;
}

// Tokens rise with the calls, and one in three is drawn among all earlier ones.
std::int64_t draw_fence(KeyOp::Kind kind, const KeyUse& use, std::uint64_t calls, Random& random) {
  using enum KeyOp::Kind;
  const bool is_fenced = kind == Fence || kind == Unfence ||
                         (use.is_fenced && kind >= PutIfAbsent && random.below(4) != 0);
  if (!is_fenced) return 0;
  return 1 + static_cast<std::int64_t>(
                 kind != Unfence && random.below(3) == 0 ? random.below(calls + 1) : calls);
}

}  // namespace

KeyUse KeyUse::draw(Random& random) {
  const auto luck = random.below(12);
  const Kind kind = luck == 0   ? Kind::Lock
                    : luck == 1 ? Kind::Sequence
                    : luck == 2 ? Kind::Fence
                                : Kind::Value;
  KeyUse use{kind, random.below(3) == 0, random.below(10) == 0, random.below(5) == 0};
  use.is_hash = kind == Kind::Value && random.below(6) == 0;
  use.is_fenced = kind == Kind::Fence || (kind == Kind::Value && random.below(5) == 0);
  return use;
}

KeyOp::Kind draw_kind(const KeyUse& use, bool is_plain, Random& random) {
  using enum KeyOp::Kind;
  if (use.kind == KeyUse::Kind::Sequence) return Ids;
  if (use.kind == KeyUse::Kind::Lock) return draw_among(random, {Lock, Lock, Renew, Unlock});
  if (use.kind == KeyUse::Kind::Fence) return random.below(12) == 0 ? Unfence : Fence;
  if (is_plain && use.is_hash)
    return draw_among(random, {Read, Delete, use.expires ? Touch : Read});
  if (is_plain)
    return draw_among(random, {Read, Read, Put, Put, Replace, Delete, use.expires ? Touch : Put});
  return draw_among(random, {Read, PutIfAbsent, PutIfVersion, PutIfVersion, DeleteIfVersion,
                             Increment, Increment, Increment, GetDelete});
}

KeyCall draw_call(KeyOp::Kind kind, const KeyUse& use, const KeyHistory& history, Instant now,
                  Random& random) {
  using enum KeyOp::Kind;
  KeyCall call{{kind}, "quorum"};
  KeyOp& op = call.op;
  op.begun = now;
  op.argument = std::ssize(history.calls()) + 1;
  if (random.below(kind == Read ? 2 : 8) == 0)
    call.level = draw_among(random, {"serial", "serial", "serial", "all"});
  if (use.has_weak_writes && kind != Read && kind != Touch && random.below(2) == 0)
    call.level = draw_among(random, {"one", "any"});
  if (kind == Replace) call.level = "quorum";
  if (kind != Read && (kind <= Touch || use.has_callers_ids)) call.id = random.id<OpId>();

  const bool needs_versions = kind == PutIfVersion || kind == DeleteIfVersion;
  if (needs_versions || kind == Put || kind == Delete)
    call.read = draw_earlier(Read, history, random);
  if (needs_versions && (call.read == nullptr || call.read->result.values.empty()))
    op.kind = PutIfAbsent;
  const bool puts = op.kind == Put || op.kind == PutIfAbsent || op.kind == PutIfVersion;
  if (puts || kind == Replace) op.argument *= kValueSpacing;
  if (kind == Touch || (puts && use.expires && random.below(2) == 0))
    op.expires = draw_expiry(history, now, random);
  if (kind == Lock || kind == Renew || kind == Unlock) {
    const KeyCall* taken = kind == Lock ? nullptr : draw_earlier(Lock, history, random);
    op.argument = taken != nullptr ? taken->op.result.value_or(1) : draw_among(random, {1, 2, 3});
    op.expires = 100 + static_cast<std::int64_t>(random.below(kMaxDrawnTtlMs));
  }
  // Enough to run ahead of the clock.
  if (kind == Ids) op.argument = draw_among(random, {1, 10, 65536});
  op.fence = draw_fence(kind, use, history.calls().size(), random);
  call.commands = draw_commands(call, use, random);
  for (const Command& command : call.commands) {
    for (const Bytes& word : command) call.text += (call.text.empty() ? "" : " ") + word;
  }
  return call;
}

}  // namespace parley::sim
