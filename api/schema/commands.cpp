#include "api/schema/commands.h"

#include <algorithm>
#include <utility>

#include "base/collection.h"

namespace parley::client {
namespace {

std::vector<Command> condition_commands(const Condition& condition) {
  std::vector<Command> out;
  if (condition.fence) out.push_back({"FENCE", std::to_string(*condition.fence)});
  if (condition.if_absent) out.push_back({"IFABSENT"});
  if (!condition.if_version.empty()) out.push_back({"IFVERSION", condition.if_version});
  return out;
}

void append_expiry(const Expiry& expiry, Command& command) {
  if (expiry.is_never()) return;
  command.emplace_back(expiry.kind == Expiry::Kind::After ? "PX" : "PXAT");
  command.push_back(std::to_string(expiry.millis));
}

}  // namespace

std::vector<Command> put_commands(const Condition& condition, Bytes value, const Expiry& expiry,
                                  ValueType type) {
  std::vector<Command> out = condition_commands(condition);
  Command& put = out.emplace_back(Command{"PUT"});
  put.push_back(std::move(value));
  append_expiry(expiry, put);
  if (type != ValueType::String) {
    put.emplace_back("TYPE");
    put.emplace_back(to_text(type));
  }
  return out;
}

std::vector<Command> delete_commands(const Condition& condition) {
  std::vector<Command> out = condition_commands(condition);
  out.push_back({"DELETE"});
  return out;
}

std::vector<Command> increment_commands(std::int64_t by, const Expiry& expiry) {
  std::vector<Command> out;
  if (!expiry.is_never()) append_expiry(expiry, out.emplace_back(Command{"SET", "0", "NX"}));
  // After a time in the past the key is still absent, and INCRBY would create it for ever.
  if (expiry.kind == Expiry::Kind::At) out.push_back({"SET", "0", "NX", "PX", "1"});
  out.push_back({"INCRBY", std::to_string(by)});
  return out;
}

bool updates_crdt(const std::vector<Command>& commands) {
  return std::ranges::any_of(commands, [](const Command& command) {
    const auto is = [&command](std::string_view name) {
      return std::ranges::equal(command.front(), name,
                                [](char any, char lower) { return (any | 0x20) == lower; });
    };
    return !command.empty() && (is("add") || is("addmember") || is("removemember") ||
                                is("setfield") || is("addtofield") || is("removefield"));
  });
}

ApplyResult with_reply_error(ApplyResult result) {
  const auto failed =
      std::ranges::find(result.replies, CommandReply::Kind::Error, &CommandReply::kind);
  if (failed == result.replies.end() || result.has_changed) return result;
  result.outcome = Outcome::NotWritten;
  result.error = Error{ErrorCode::InvalidArgument,
                       failed->text.substr(failed->text.starts_with("ERR ") ? 4 : 0)};
  return result;
}

Status check_first_sent(const std::string& name, WallTime time, const OpId& op) {
  constexpr WallTime kYear2001{1'000'000'000'000};
  if (op.is_nil()) return invalid(name + " needs an op-id");
  if (time < kYear2001 || time > kMaxExpiryTime)
    return invalid(name + " must be the time of the first attempt, in milliseconds since 1970");
  return Done{};
}

NumberResult number_result(ApplyResult result) {
  NumberResult out{with_reply_error(std::move(result))};
  if (out.outcome != Outcome::Ok) return out;
  if (out.replies.empty() || out.replies.back().kind != CommandReply::Kind::Integer) {
    out.outcome = Outcome::Unknown;
    out.error = Error{ErrorCode::Internal, "the node did not reply with a number"};
  } else {
    out.number = out.replies.back().integer;
  }
  return out;
}

}  // namespace parley::client
