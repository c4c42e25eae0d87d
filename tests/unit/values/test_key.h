// A key that runs lists of commands as a leader would, and shows their replies as text.
#pragma once

#include <string>

#include "values/table.h"

namespace parley::values {

inline std::string shown(const std::vector<CommandReply>& replies) {
  using Kind = CommandReply::Kind;
  std::string text;
  for (const CommandReply& reply : replies) {
    if (&reply != replies.data()) text += " ";
    if (reply.kind == Kind::Nil) text += "nil";
    if (reply.kind == Kind::Integer) text += ":" + std::to_string(reply.integer);
    text += reply.kind >= Kind::Array ? "[" + shown(reply.items) + "]" : reply.text;
  }
  return text;
}

struct TestKey {
  // The replies, or the code of the error that ended the list.
  std::string list(const std::vector<Command>& commands) {
    KeyState next = state;
    next.change = KeyState::Change::None;
    next.used_clock = false;
    next.work = 0;
    const auto effect = check(commands);
    auto result = effect ? run(commands, next) : effect.error();
    state.work = next.work;
    message = result ? "" : result.error().message;
    if (!result) return to_text(result.error().code);
    if (next.change == KeyState::Change::Value) {
      next.versions.assign(next.value ? 1 : 0, "v" + std::to_string(++next.change_tag));
      ++next.token;
    }
    state = std::move(next);
    replies = std::move(*result);
    return shown(replies);
  }

  template <typename... Words>
  std::string operator()(const Words&... words) {
    return list({Command{Bytes(words)...}});
  }

  // Processor time stands still, so only the counted budgets can stop a script.
  KeyState state{.key = "k", .now = {1'000'000}, .cpu_time = [] { return Duration(); }};
  std::vector<CommandReply> replies;
  std::string message;  // of the error
};

}  // namespace parley::values
