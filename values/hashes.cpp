// Commands for hashes.
#include <cmath>

#include "values/entries.h"

namespace parley::values {
namespace {

constexpr ValueType kHash = ValueType::Hash;

void set_field(KeyState& state, ByteView field, ByteView value) {
  edit_entries(state, kHash, {EntryEdit{field, value}});
}

CommandReply set_fields(KeyState& state, Arguments pairs, const char* command) {
  if (pairs.size() % 2 != 0) {
    return error_reply(Bytes("ERR wrong number of arguments for '") + command + "' command");
  }
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  std::vector<EntryEdit> edits;
  edits.reserve(pairs.size() / 2);
  for (std::size_t i = 0; i < pairs.size(); i += 2) edits.push_back({pairs[i], pairs[i + 1]});
  return count_reply(edit_entries(state, kHash, std::move(edits)));
}

Reply run_hset(KeyState& state, Arguments arguments) {
  return set_fields(state, arguments, "hset");
}

Reply run_hmset(KeyState& state, Arguments arguments) {
  const CommandReply added = set_fields(state, arguments, "hmset");
  return added.kind == Kind::Error ? added : ok_reply();
}

Reply run_hsetnx(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  if (find_entry(state, arguments[0])) return integer_reply(0);
  set_field(state, arguments[0], arguments[1]);
  return integer_reply(1);
}

Reply run_hget(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  return string_reply(find_entry(state, arguments[0]));
}

Reply run_hmget(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  CommandReply reply{.kind = Kind::Array};
  reply.items.reserve(arguments.size());
  std::size_t bytes = 0;
  for (const auto& value : find_entries(state, arguments)) {
    bytes += reply.items.emplace_back(string_reply(value)).text.size();
    if (bytes > kMaxReplyBytes) return reply_too_large();
  }
  return reply;
}

Reply run_hgetall(KeyState& state, Arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  return strings_reply(Kind::Map, all_strings(state));
}

Reply every_second_string(KeyState& state, std::size_t first) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  std::vector<ByteView> strings = all_strings(state);
  for (std::size_t i = first; i < strings.size(); i += 2) strings[i / 2] = strings[i];
  strings.resize(strings.size() / 2);
  return strings_reply(Kind::Array, strings);
}

Reply run_hkeys(KeyState& state, Arguments) { return every_second_string(state, 0); }
Reply run_hvals(KeyState& state, Arguments) { return every_second_string(state, 1); }

Reply run_hdel(KeyState& state, Arguments arguments) {
  return remove_entries(state, kHash, arguments);
}

Reply run_hexists(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  return integer_reply(find_entry(state, arguments[0]) ? 1 : 0);
}

Reply run_hlen(KeyState& state, Arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  return count_reply(all_strings(state).size() / 2);
}

Reply run_hstrlen(KeyState& state, Arguments arguments) {
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  return count_reply(find_entry(state, arguments[0]).value_or("").size());
}

Reply run_hincrby(KeyState& state, Arguments arguments) {
  const auto by = parse_integer(arguments[1]);
  if (!by) return not_an_integer();
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  const auto old = parse_integer(find_entry(state, arguments[0]).value_or("0"));
  if (!old) return error_reply("ERR hash value is not an integer");
  CommandReply sum = add_integers(*old, *by);
  if (sum.kind != Kind::Error) set_field(state, arguments[0], std::to_string(sum.integer));
  return sum;
}

Reply run_hincrbyfloat(KeyState& state, Arguments arguments) {
  const auto by = parse_float(state, arguments[1]);
  if (!by) return not_a_float();
  if (std::isinf(*by)) return error_reply("ERR value is NaN or Infinity");
  if (auto mismatch = mismatch_of(state, kHash)) return *mismatch;
  const auto old = parse_float(state, find_entry(state, arguments[0]).value_or("0"));
  if (!old) return error_reply("ERR hash value is not a float");
  CommandReply sum = add_floats(state, *old, *by);
  if (sum.kind != Kind::Error) set_field(state, arguments[0], sum.text);
  return sum;
}

Reply run_hscan(KeyState& state, Arguments arguments) {
  return scan_entries(state, kHash, arguments);
}

}  // namespace

std::vector<Row> hash_rows() {
  using enum Effect;
  return {
      {"HSET", 2, kMany, Writes, "hash", "FIELD VALUE [FIELD VALUE ...]",
       "Sets fields, and counts the new ones.", run_hset},
      {"HMSET", 2, kMany, Writes, "hash", "FIELD VALUE [FIELD VALUE ...]", "Sets fields.",
       run_hmset},
      {"HSETNX", 2, 2, Writes, "hash", "FIELD VALUE", "Sets a field if it is absent.", run_hsetnx},
      {"HGET", 1, 1, Reads, "hash", "FIELD", "Reads a field.", run_hget},
      {"HMGET", 1, kMany, Reads, "hash", "FIELD [FIELD ...]", "Reads several fields.", run_hmget},
      {"HGETALL", 0, 0, Reads, "hash", "", "Reads all fields with their values.", run_hgetall},
      {"HKEYS", 0, 0, Reads, "hash", "", "Lists the fields.", run_hkeys},
      {"HVALS", 0, 0, Reads, "hash", "", "Lists the values of the fields.", run_hvals},
      {"HDEL", 1, kMany, Removes, "hash", "FIELD [FIELD ...]", "Removes fields.", run_hdel},
      {"HEXISTS", 1, 1, Reads, "hash", "FIELD", "Tells whether a field is there.", run_hexists},
      {"HLEN", 0, 0, Reads, "hash", "", "Counts the fields.", run_hlen},
      {"HSTRLEN", 1, 1, Reads, "hash", "FIELD", "Tells the length of a field's value.",
       run_hstrlen},
      {"HINCRBY", 2, 2, Writes, "hash", "FIELD N", "Adds an integer to a field.", run_hincrby},
      {"HINCRBYFLOAT", 2, 2, Writes, "hash", "FIELD NUMBER",
       "Adds a floating-point number to a field.", run_hincrbyfloat},
      {"HSCAN", 1, kMany, Reads, "hash", "CURSOR [MATCH PATTERN] [COUNT N]",
       "Reads a page of fields with their values.", run_hscan},
  };
}

}  // namespace parley::values
