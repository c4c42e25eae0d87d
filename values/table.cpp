#include "values/table.h"

#include <algorithm>

#include "values/expire_advice.h"
#include "values/rows.h"

namespace parley::values {
namespace {

constexpr std::size_t kCommandWork = 1024;
// Scripts that took this long count as a whole budget, however few their instructions were.
constexpr Duration kSlowScriptTime = 20ms;

std::size_t weight_of(const CommandReply& reply, std::size_t per_item) {
  std::size_t weight = per_item + reply.text.size();
  for (const CommandReply& item : reply.items) weight += weight_of(item, per_item);
  return weight;
}

Result<const Row*> row_for(const Command& command) {
  if (command.empty()) return invalid("a command needs a name");
  const Row* row = find_row(command[0]);
  if (row == nullptr)
    return invalid("unknown command '" + one_line(command[0].substr(0, 64)) + "'");
  const std::size_t count = command.size() - 1;
  if (count >= row->min_arguments && count <= row->max_arguments) return row;
  return invalid("wrong number of arguments: " + std::string(row->name) + " takes " +
                 std::string(row->usage.empty() ? "none" : row->usage));
}

Result<std::vector<CommandReply>> run_list(std::span<const Command> commands, KeyState& state) {
  std::vector<CommandReply> replies;
  replies.reserve(commands.size());
  std::size_t bytes = 0;
  for (const Command& command : commands) {
    const auto row = row_for(command);
    if (!row) return row.error();
    Reply reply = run_row(**row, state, Arguments(command).subspan(1));
    if (!reply) return reply.error();
    bytes += weight_of(*reply, kItemBytes);
    if (bytes > kMaxReplyBytes) return reply_too_large();
    replies.push_back(std::move(*reply));
  }
  // The changes of a map are applied as a whole.
  const auto failed = std::ranges::find(replies, Kind::Error, &CommandReply::kind);
  if (failed != replies.end() && state.type == ValueType::CrdtMap && !state.edits.empty()) {
    return invalid("no field was changed, since command " +
                   std::to_string(failed - replies.begin() + 1) + " failed: " + failed->text);
  }
  return replies;
}

}  // namespace

std::span<const Row> rows() {
  static const std::vector<Row> all = [] {
    std::vector<Row> joined;
    for (const auto& part : {string_rows(), condition_rows(), key_rows(), hash_rows(), set_rows(),
                             crdt_rows(), lock_rows(), script_rows()}) {
      joined.insert(joined.end(), part.begin(), part.end());
    }
    return joined;
  }();
  return all;
}

const Row* find_row(std::string_view name) {
  for (const Row& row : rows()) {
    if (is_word(name, row.name)) return &row;
  }
  return nullptr;
}

Result<Effect> check(std::span<const Command> commands) {
  if (commands.empty()) return invalid("there must be at least one command");
  if (commands.size() > kMaxCommands || size_of(commands) > kMaxCommandBytes) {
    return Error{ErrorCode::TooLarge,
                 "one step takes at most " + std::to_string(kMaxCommands) + " commands and " +
                     std::to_string(kMaxCommandBytes / 1_MiB) + " MiB; send less at once"};
  }
  Effect effect = Effect::Reads;
  const Row* other = nullptr;
  for (const Command& command : commands) {
    const auto row = row_for(command);
    if (!row) return row.error();
    effect = std::max(effect, (*row)->effect);
    if ((*row)->group != "crdt") other = *row;
  }
  if (effect == Effect::Merges && other != nullptr) {
    const bool sets_expiry = std::ranges::any_of(commands, [](const Command& one) {
      const std::string_view name = find_row(one[0])->name;
      return name == "PERSIST" || name.find("EXPIRE") != std::string_view::npos;
    });
    return invalid("an update of a counter, CRDT set or map cannot share a step with " +
                   std::string(other->name) +
                   (sets_expiry ? std::string(". ") + kExpireAdvice : ": send them apart"));
  }
  return effect;
}

bool has_script(std::span<const Command> commands) {
  return std::ranges::any_of(commands, [](const Command& one) {
    return !one.empty() && (is_word(one[0], "EVAL") || is_word(one[0], "EVAL_RO"));
  });
}

std::size_t memory_of(const std::vector<CommandReply>& replies) {
  std::size_t bytes = replies.capacity() * sizeof(CommandReply);
  for (const CommandReply& reply : replies) bytes += reply.text.size() + memory_of(reply.items);
  return bytes;
}

std::size_t size_of(std::span<const Command> commands) {
  std::size_t bytes = 0;
  for (const Command& command : commands) {
    for (const Bytes& word : command) bytes += kItemBytes + word.size();
  }
  return bytes;
}

Reply run_row(const Row& row, KeyState& state, Arguments arguments) {
  // Checked beforehand, so that a single command works on a value of any allowed size.
  if (state.work > kMaxWork) return too_much_work();
  const auto value_bytes = [&state] { return state.value ? state.value->size() : 0; };
  const std::size_t max_bytes = std::max(state.max_value_bytes, value_bytes());
  Reply reply = row.run(state, arguments);
  if (!reply) return reply;
  if (value_bytes() > max_bytes) return value_too_large(state);
  state.work += kCommandWork + weight_of(*reply, kItemWork);
  for (const Bytes& argument : arguments) state.work += kItemWork + argument.size();
  return reply;
}

Result<std::vector<CommandReply>> run(std::span<const Command> commands, KeyState& state) {
  const std::size_t earlier_work = std::exchange(state.work, 0);
  state.script_time = {};
  auto replies = run_list(commands, state);
  if (state.script_time > kSlowScriptTime) state.work = std::max(state.work, kMaxWork);
  state.work += earlier_work;
  return replies;
}

}  // namespace parley::values
