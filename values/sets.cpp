// Commands for sets.
#include <algorithm>

#include "values/entries.h"

namespace parley::values {
namespace {

constexpr ValueType kSet = ValueType::Set;

Reply run_sadd(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  std::vector<EntryEdit> edits;
  edits.reserve(arguments.size());
  for (const Bytes& member : arguments) edits.push_back({member, ByteView()});
  return count_reply(edit_entries(state, kSet, std::move(edits)));
}

Reply run_srem(KeyState& state, Arguments arguments) {
  return remove_entries(state, kSet, arguments);
}

Reply run_smembers(KeyState& state, Arguments) {
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  return strings_reply(Kind::Set, all_strings(state));
}

Reply run_sismember(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  return integer_reply(find_entry(state, arguments[0]) ? 1 : 0);
}

Reply run_smismember(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  CommandReply reply{.kind = Kind::Array};
  reply.items.reserve(arguments.size());
  for (const auto& found : find_entries(state, arguments)) {
    reply.items.push_back(integer_reply(found ? 1 : 0));
  }
  return reply;
}

Reply run_scard(KeyState& state, Arguments) {
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  return count_reply(all_strings(state).size());
}

std::vector<ByteView> draw_distinct(KeyState& state, std::size_t count) {
  std::vector<ByteView> members = all_strings(state);
  if (count >= members.size()) return members;
  for (std::size_t i = 0; i < count; ++i) {
    std::swap(members[i], members[i + random_below(state, members.size() - i)]);
  }
  members.resize(count);
  return members;
}

Reply draw_with_repeats(KeyState& state, std::size_t count) {
  const std::vector<ByteView> members = all_strings(state);
  if (members.empty()) count = 0;
  if (count > kMaxReplyBytes / kItemBytes) return reply_too_large();
  std::vector<ByteView> drawn(count);
  for (ByteView& member : drawn) member = members[random_below(state, members.size())];
  return strings_reply(Kind::Array, drawn);
}

// Without a count, the reply is the member itself.
Reply drawn_reply(Arguments arguments, Kind kind, const std::vector<ByteView>& drawn) {
  if (!arguments.empty()) return strings_reply(kind, drawn);
  return drawn.empty() ? nil_reply() : string_reply(drawn[0]);
}

Reply run_spop(KeyState& state, Arguments arguments) {
  if (arguments.size() > 1) return syntax_error();
  const std::int64_t count = arguments.empty() ? 1 : parse_integer(arguments[0]).value_or(-1);
  if (count < 0) return error_reply("ERR value is out of range, must be positive");
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  const auto drawn = draw_distinct(state, static_cast<std::size_t>(count));
  Reply reply = drawn_reply(arguments, Kind::Set, drawn);
  if (!reply) return reply;
  std::vector<EntryEdit> edits;
  edits.reserve(drawn.size());
  for (const ByteView member : drawn) edits.push_back({member, std::nullopt});
  edit_entries(state, kSet, std::move(edits));
  return reply;
}

Reply run_srandmember(KeyState& state, Arguments arguments) {
  if (arguments.size() > 1) return syntax_error();
  const auto count = parse_integer(arguments.empty() ? ByteView("1") : arguments[0]);
  if (!count) return not_an_integer();
  if (*count == std::numeric_limits<std::int64_t>::min()) {
    return error_reply(
        "ERR value is out of range, value must between -9223372036854775807 and "
        "9223372036854775807");
  }
  if (auto mismatch = mismatch_of(state, kSet)) return *mismatch;
  if (*count < 0) return draw_with_repeats(state, static_cast<std::size_t>(-*count));
  return drawn_reply(arguments, Kind::Array,
                     draw_distinct(state, static_cast<std::size_t>(*count)));
}

Reply run_sscan(KeyState& state, Arguments arguments) {
  return scan_entries(state, kSet, arguments);
}

}  // namespace

std::vector<Row> set_rows() {
  using enum Effect;
  return {
      {"SADD", 1, kMany, Writes, "set", "MEMBER [MEMBER ...]",
       "Adds members, and counts the new ones.", run_sadd},
      {"SREM", 1, kMany, Removes, "set", "MEMBER [MEMBER ...]", "Removes members.", run_srem},
      {"SMEMBERS", 0, 0, Reads, "set", "", "Lists the members.", run_smembers},
      {"SISMEMBER", 1, 1, Reads, "set", "MEMBER", "Tells whether a member is there.",
       run_sismember},
      {"SMISMEMBER", 1, kMany, Reads, "set", "MEMBER [MEMBER ...]",
       "Tells of each member whether it is there.", run_smismember},
      {"SCARD", 0, 0, Reads, "set", "", "Counts the members.", run_scard},
      {"SPOP", 0, kMany, Removes, "set", "[COUNT]", "Removes random members, and returns them.",
       run_spop},
      {"SRANDMEMBER", 0, kMany, Reads, "set", "[COUNT]",
       "Returns random members; a negative count allows repeats.", run_srandmember},
      {"SSCAN", 1, kMany, Reads, "set", "CURSOR [MATCH PATTERN] [COUNT N]",
       "Reads a page of members.", run_sscan},
  };
}

}  // namespace parley::values
