// Commands for counters, sets and maps that merge by themselves. They see the merged value, and
// replication/version/crdt.h turns what they change into something that merges.

#include "values/entries.h"
#include "values/rows.h"

namespace parley::values {
namespace {

std::int64_t counter_total(const KeyState& state) {
  return state.value ? parse_integer(*state.value).value_or(0) : 0;
}

Reply run_add(KeyState& state, Arguments arguments) {
  const auto amount = parse_integer(arguments[0]);
  if (!amount) return not_an_integer();
  if (auto mismatch = mismatch_of(state, ValueType::Counter)) return *mismatch;
  CommandReply sum = add_integers(counter_total(state), *amount);
  if (sum.kind != Kind::Integer) return sum;
  store(state, ValueType::Counter, std::to_string(sum.integer));
  state.edits.push_back({.kind = CrdtEdit::Kind::Add, .amount = *amount});
  return sum;
}

Reply run_total(KeyState& state, Arguments) {
  if (auto mismatch = mismatch_of(state, ValueType::Counter)) return *mismatch;
  return integer_reply(counter_total(state));
}

// It writes even if the members stay the same, as other replicas may see that differently.
Reply edit_members(KeyState& state, Arguments members, bool adds) {
  if (auto mismatch = mismatch_of(state, ValueType::CrdtSet)) return *mismatch;
  std::vector<EntryEdit> edits;
  edits.reserve(members.size());
  for (const Bytes& member : members) {
    edits.push_back({member, adds ? std::optional(ByteView()) : std::nullopt});
    state.edits.push_back({adds ? CrdtEdit::Kind::Set : CrdtEdit::Kind::Remove, member});
  }
  if (state.value) state.change = KeyState::Change::Value;
  return count_reply(edit_entries(state, ValueType::CrdtSet, std::move(edits)));
}

Reply run_addmember(KeyState& state, Arguments members) {
  return edit_members(state, members, true);
}
Reply run_removemember(KeyState& state, Arguments members) {
  return edit_members(state, members, false);
}

Reply run_members(KeyState& state, Arguments) {
  if (auto mismatch = mismatch_of(state, ValueType::CrdtSet)) return *mismatch;
  return strings_reply(Kind::Set, all_strings(state));
}

Reply run_setfield(KeyState& state, Arguments pairs) {
  if (pairs.size() % 2 != 0)
    return error_reply("ERR wrong number of arguments for 'setfield' command");
  if (auto mismatch = mismatch_of(state, ValueType::CrdtMap)) return *mismatch;
  std::vector<EntryEdit> edits;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    edits.push_back({pairs[i], pairs[i + 1]});
    state.edits.push_back({CrdtEdit::Kind::Set, pairs[i], pairs[i + 1]});
  }
  return count_reply(edit_entries(state, ValueType::CrdtMap, std::move(edits)));
}

// An addition replaces nothing, so the concurrent values of the field stay.
Reply run_addtofield(KeyState& state, Arguments arguments) {
  const Bytes& field = arguments[0];
  const auto amount = parse_integer(arguments[1]);
  if (!amount) return not_an_integer();
  if (auto mismatch = mismatch_of(state, ValueType::CrdtMap)) return *mismatch;
  const auto shown = parse_integer(find_entry(state, field).value_or("0"));
  if (!shown)
    return error_reply("ERR the field '" + one_line(ByteView(field).substr(0, 64)) +
                       "' holds no integer: set or remove it first");
  CommandReply sum = add_integers(*shown, *amount);
  if (sum.kind != Kind::Integer) return sum;
  const std::string text = std::to_string(sum.integer);
  edit_entries(state, ValueType::CrdtMap, {{field, text, true}});
  state.edits.push_back({.kind = CrdtEdit::Kind::Add, .field = field, .amount = *amount});
  return sum;
}

Reply run_removefield(KeyState& state, Arguments fields) {
  Reply removed = remove_entries(state, ValueType::CrdtMap, fields);
  if (removed && removed->kind == Kind::Integer) {
    for (const Bytes& field : fields) state.edits.push_back({CrdtEdit::Kind::Remove, field});
    if (state.value) state.change = KeyState::Change::Value;  // as for a set
  }
  return removed;
}

Reply run_fields(KeyState& state, Arguments arguments) {
  const bool wants_siblings = !arguments.empty();
  if (wants_siblings && !is_word(arguments[0], "SIBLINGS")) return syntax_error();
  if (auto mismatch = mismatch_of(state, ValueType::CrdtMap)) return *mismatch;
  const std::vector<ByteView> strings = all_strings(state);
  Reply listed = strings_reply(Kind::Map, strings);
  if (!listed) return listed;
  std::vector<CommandReply> pairs = std::exchange(listed->items, {});
  std::vector<CommandReply>& out = listed->items;
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    if (i == 0 || strings[i] != strings[i - 2]) {
      out.push_back(std::move(pairs[i]));
      out.push_back(wants_siblings ? CommandReply{.kind = Kind::Array} : std::move(pairs[i + 1]));
    }
    if (wants_siblings) out.back().items.push_back(std::move(pairs[i + 1]));
  }
  return listed;
}

}  // namespace

std::vector<Row> crdt_rows() {
  using enum Effect;
  return {
      {"ADD", 1, 1, Merges, "crdt", "N",
       "Adds to a counter that merges, and returns the total that this replica knows.", run_add},
      {"TOTAL", 0, 0, Reads, "crdt", "", "Reads a counter that merges.", run_total},
      {"ADDMEMBER", 1, kMany, Merges, "crdt", "MEMBER [MEMBER ...]",
       "Adds members to a set that merges, and counts the new ones.", run_addmember},
      {"REMOVEMEMBER", 1, kMany, Merges, "crdt", "MEMBER [MEMBER ...]",
       "Removes members from a set that merges. A concurrent addition wins.", run_removemember},
      {"MEMBERS", 0, 0, Reads, "crdt", "", "Lists the members of a set that merges.", run_members},
      {"SETFIELD", 2, kMany, Merges, "crdt", "FIELD VALUE [FIELD VALUE ...]",
       "Sets fields of a map that merges, and counts the new ones.", run_setfield},
      {"ADDTOFIELD", 2, 2, Merges, "crdt", "FIELD N",
       "Adds to a field of a map that merges, and returns the total that this replica knows.",
       run_addtofield},
      {"REMOVEFIELD", 1, kMany, Merges, "crdt", "FIELD [FIELD ...]",
       "Removes fields from a map that merges. A concurrent change of the field stays.",
       run_removefield},
      {"FIELDS", 0, 1, Reads, "crdt", "[SIBLINGS]",
       "Reads a map that merges. With SIBLINGS, each field has a list of its concurrent values.",
       run_fields},
  };
}

}  // namespace parley::values
