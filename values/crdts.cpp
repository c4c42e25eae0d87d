// Commands for counters and sets that merge by themselves. They see the merged value, and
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
  if (sum.kind == Kind::Integer) store(state, ValueType::Counter, std::to_string(sum.integer));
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
  for (const Bytes& member : members)
    edits.push_back({member, adds ? std::optional(ByteView()) : std::nullopt});
  if (adds) state.added.insert(state.added.end(), members.begin(), members.end());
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
  };
}

}  // namespace parley::values
