// Conditions. One that fails or is malformed ends its list, so that nothing is written.
#include <algorithm>

#include "values/listed_versions.h"
#include "values/rows.h"

namespace parley::values {
namespace {

Reply demand(bool holds, const char* otherwise) {
  if (holds) return ok_reply();
  return Error{ErrorCode::ConditionFailed, otherwise};
}

Reply demand_version(const KeyState& state, bool holds) {
  if (state.versions.empty()) return demand(holds, "the key does not exist");
  return demand(holds, state.versions.size() == 1
                           ? "the key has another version"
                           : "the key has siblings, and the versions must name exactly these");
}

ByteView take_version(ByteView& list) {
  const ByteView version = list.substr(0, list.find(','));
  list.remove_prefix(std::min(list.size(), version.size() + 1));
  return version;
}

// The versions that a key has. A condition may name them in any order.
class HeldVersions {
 public:
  explicit HeldVersions(KeyState& state) : state_(state) {
    for (ByteView list : state.versions) {
      for (std::size_t i = 0; i == 0 || !list.empty(); ++i) {
        versions_.push_back(take_version(list));
        is_needed_.push_back(i < kMaxListedVersions);
      }
    }
  }

  bool are_named_by(Arguments lists) const {
    std::vector<bool> is_missing = is_needed_;
    for (ByteView list : lists) {
      while (!list.empty()) {
        const ByteView version = take_version(list);
        const auto found = std::ranges::find(versions_, version);
        state_.work += versions_.size() * version.size();
        if (found == versions_.end()) return false;
        is_missing[static_cast<std::size_t>(found - versions_.begin())] = false;
      }
    }
    return std::find(is_missing.begin(), is_missing.end(), true) == is_missing.end();
  }

 private:
  KeyState& state_;
  std::vector<ByteView> versions_;
  std::vector<bool> is_needed_;
};

bool has_exactly(KeyState& state, Arguments lists) {
  return HeldVersions(state).are_named_by(lists);
}

bool has_one_of(KeyState& state, Arguments tags) {
  const HeldVersions held(state);
  for (std::size_t i = 0; i < tags.size() && !state.versions.empty(); ++i) {
    if (held.are_named_by(tags.subspan(i, 1))) return true;
  }
  return false;
}

Reply run_ifabsent(KeyState& state, Arguments) { return demand(!state.value, "the key exists"); }

Reply run_ifpresent(KeyState& state, Arguments) {
  return demand(state.value.has_value(), "the key does not exist");
}

Reply run_ifversion(KeyState& state, Arguments arguments) {
  return demand_version(state, has_exactly(state, arguments));
}

Reply run_ifmatch(KeyState& state, Arguments arguments) {
  return demand_version(state, has_one_of(state, arguments));
}

Reply run_ifnonematch(KeyState& state, Arguments arguments) {
  return demand(!has_one_of(state, arguments), "the key has that version");
}

Reply run_changetag(KeyState& state, Arguments) {
  return string_reply(std::to_string(state.change_tag));
}

Reply run_ifunchanged(KeyState& state, Arguments arguments) {
  const auto tag = parse_unsigned(arguments[0]);
  if (!tag) return invalid("IFUNCHANGED takes the number that CHANGETAG returned");
  // The Redis port knows a failed WATCH by these words.
  return demand(*tag == state.change_tag, "the key has changed");
}

Reply run_fence(KeyState& state, Arguments arguments) {
  const auto token = parse_unsigned(arguments[0]);
  if (!token || *token >= kMaxToken) return invalid("a fencing token is a whole number below 2^62");
  if (*token < state.fence) {
    return Error{ErrorCode::ConditionFailed, "the fencing token " + arguments[0] +
                                                 " is stale: the key was written with " +
                                                 std::to_string(state.fence)};
  }
  state.fence = *token;
  return ok_reply();
}

Reply run_unfence(KeyState& state, Arguments arguments) {
  Reply reply = run_fence(state, arguments);
  if (reply) state.fence = 0;
  return reply;
}

}  // namespace

std::vector<Row> condition_rows() {
  using enum Effect;
  return {
      {"IFABSENT", 0, 0, Reads, "condition", "", "Fails if the key is there.", run_ifabsent},
      {"IFPRESENT", 0, 0, Reads, "condition", "", "Fails if the key is absent.", run_ifpresent},
      {"IFVERSION", 1, kMany, Reads, "condition", "VERSION [VERSION ...]",
       "Fails unless the key has exactly these versions.", run_ifversion},
      {"IFMATCH", 1, kMany, Reads, "condition", "TAG [TAG ...]",
       "Fails unless a tag lists exactly the key's versions, with commas and in any order.",
       run_ifmatch},
      {"IFNONEMATCH", 1, kMany, Reads, "condition", "TAG [TAG ...]",
       "Fails if a tag lists exactly the key's versions, with commas and in any order.",
       run_ifnonematch},
      {"CHANGETAG", 0, 0, Reads, "condition", "",
       "Returns a number that differs after every change of the key or its expiry.", run_changetag},
      {"IFUNCHANGED", 1, 1, Reads, "condition", "N",
       "Fails if the key has changed since CHANGETAG returned this number.", run_ifunchanged},
      // Not Writes, so that a fenced delete works on a full disk.
      {"FENCE", 1, 1, Removes, "condition", "TOKEN",
       "Fails if the key has seen a higher fencing token, and otherwise records this one.",
       run_fence},
      {"UNFENCE", 1, 1, Removes, "condition", "TOKEN",
       "Fails if the key has seen a higher fencing token, and otherwise removes its fence.",
       run_unfence},
  };
}

}  // namespace parley::values
