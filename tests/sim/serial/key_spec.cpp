#include "tests/sim/serial/key_spec.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace parley::sim {
namespace {

// One operation on one state, once it is settled which values and leases have expired.
class SpecStep {
 public:
  SpecStep(SpecState before, const KeyOp& op, const std::vector<std::size_t>& live)
      : state(std::move(before)), op_(op) {
    live_.reserve(live.size());
    for (const std::size_t index : live) live_.push_back(&state.values[index]);
  }

  // Only an operation that succeeds moves the fence.
  bool fits(bool last_writer_wins, bool is_locked) {
    if (op_.fence != 0 && op_.fence < state.fence) return answers(Answer::ConditionFailed);
    const bool has_fitted = fits_unfenced(last_writer_wins, is_locked);
    if (op_.fence != 0 && outcome_ == Answer::Ok)
      state.fence = op_.kind == Kind::Unfence ? 0 : op_.fence;
    return has_fitted;
  }

  SpecState state;

 private:
  using Kind = KeyOp::Kind;
  using Answer = KeyOp::Answer;

  bool fits_unfenced(bool last_writer_wins, bool is_locked) {
    switch (op_.kind) {
      case Kind::Read: return !op_.shown || shows(*op_.shown);
      case Kind::Put:
      case Kind::Delete: return write_plainly(last_writer_wins);
      case Kind::Replace: return replace_if(true, {written()});
      case Kind::Touch:
        for (SpecValue* value : live_) value->expires = op_.expires;
        return !op_.result || gives(live_.empty() ? 0 : 1);
      case Kind::TouchVersion:
        for (SpecValue& value : state.values) {
          if (op_.versions.contains(value.version)) value.expires = op_.expires;
        }
        return true;
      case Kind::PutIfAbsent: return replace_if(live_.empty(), {written()});
      case Kind::PutIfVersion: return replace_if(has_versions(), {written()});
      case Kind::DeleteIfVersion: return replace_if(has_versions(), {});
      case Kind::Increment:
      case Kind::GetDelete: return modify();
      case Kind::Clear: state.lease = {}; return replace_if(true, {});
      case Kind::Fence:
      case Kind::Unfence: return answers(Answer::Ok);
      case Kind::Lock: return lock(is_locked);
      case Kind::Renew:
      case Kind::Unlock: return use_token(is_locked);
      case Kind::Ids: return answers(Answer::Ok) && take_tokens(op_.argument);
    }
    PARLEY_UNREACHABLE();
  }

  bool answers(Answer answer) {
    outcome_ = answer;
    return op_.answer == Answer::None || op_.answer == answer;
  }
  bool gives(std::optional<std::int64_t> result) const {
    return op_.answer == Answer::None || (op_.answer == Answer::Ok && op_.result == result);
  }
  SpecValue written() const { return {op_.argument, op_.version, op_.expires}; }

  // Of a put that was stored under several versions, readers see one.
  template <typename Test>
  bool each_write_has(const Test& test) const {
    return std::ranges::all_of(live_, [&](const SpecValue* one) {
      return std::ranges::any_of(
          live_, [&](const SpecValue* twin) { return twin->number == one->number && test(*twin); });
    });
  }

  // The version that readers see may have the latest expiry of all versions of its put.
  bool may_show_as(SpecValue value, const SpecValue& shown) const {
    if (value == shown) return true;
    for (const SpecValue* twin : live_) {
      if (twin->number == value.number) value.expires = std::max(value.expires, twin->expires);
    }
    return value == shown;
  }

  // A value learns its version when it is first shown.
  bool shows(const std::vector<SpecValue>& shown) {
    for (const SpecValue& one : shown) {
      const auto find = [&](VersionNumber version) {
        return std::ranges::find_if(live_, [&](const SpecValue* value) {
          return may_show_as(*value, {one.number, version, one.expires});
        });
      };
      if (find(one.version) != live_.end()) continue;
      const auto unnamed = find(0);
      if (unnamed != live_.end()) (*unnamed)->version = one.version;
      if (unnamed == live_.end() && !op_.unsettled.contains(one.number)) return false;
    }
    return each_write_has([&](const SpecValue& value) {
      const auto is_it = [&](const SpecValue& one) { return may_show_as(value, one); };
      return op_.unsettled.contains(value.number) || std::ranges::any_of(shown, is_it);
    });
  }

  bool has_versions() const {
    std::set<VersionNumber> versions;
    for (const SpecValue* value : live_) versions.insert(value->version);
    // It may name another version of a put than the one that readers see.
    if (op_.answer == Answer::ConditionFailed) return versions == op_.versions;
    return std::ranges::includes(versions, op_.versions) &&
           each_write_has([&](const auto& value) { return op_.versions.contains(value.version); });
  }

  bool write_plainly(bool last_writer_wins) {
    std::erase_if(state.values, [&](const SpecValue& value) {
      return last_writer_wins || op_.versions.contains(value.version);
    });
    if (op_.kind == Kind::Put) state.values.push_back(written());
    return true;
  }

  bool replace_if(bool holds, std::vector<SpecValue> values) {
    if (holds) state.values = std::move(values);
    return answers(holds ? Answer::Ok : Answer::ConditionFailed);
  }

  bool modify() {
    if (!each_write_has([&](const SpecValue& value) { return &value == live_.front(); }))
      return answers(Answer::Conflict);
    const bool is_absent = live_.empty();
    const SpecValue old = is_absent ? SpecValue{} : *live_.front();
    if (op_.kind == Kind::GetDelete) {
      if (!is_absent) state.values.clear();
      return gives(is_absent ? std::nullopt : std::optional(old.number));
    }
    state.values = {{old.number + op_.argument, op_.version, old.expires}};
    return gives(old.number + op_.argument);
  }

  bool take_tokens(std::int64_t count) {
    return !op_.result || *op_.result > std::exchange(state.last_token, *op_.result + count - 1);
  }
  void extend_lease() {
    state.lease.min_end = std::max(state.lease.min_end, op_.min_clock + op_.expires);
    state.lease.max_end = std::max(state.lease.max_end, op_.max_clock + op_.expires);
  }

  bool lock(bool is_locked) {
    if (is_locked && state.lease.holder != op_.argument) return answers(Answer::ConditionFailed);
    if (!is_locked) state.lease = {op_.argument};
    extend_lease();
    if (state.lease.token != 0) return gives(state.lease.token);
    state.lease.token = op_.result.value_or(0);
    return answers(Answer::Ok) && take_tokens(1);
  }

  bool use_token(bool is_locked) {
    if (!is_locked || state.lease.token != op_.argument) return answers(Answer::ConditionFailed);
    extend_lease();
    if (op_.kind == Kind::Unlock) state.lease = {};
    return answers(Answer::Ok);
  }

  const KeyOp& op_;
  std::vector<SpecValue*> live_;
  Answer outcome_ = Answer::Ok;
};

// Each set of values that the operation may find alive.
std::vector<std::vector<std::size_t>> live_choices(const SpecState& state, const KeyOp& op) {
  std::vector<std::vector<std::size_t>> choices(1);
  for (std::size_t index = 0; index < state.values.size(); ++index) {
    const std::int64_t expires = state.values[index].expires;
    if (expires < op.min_clock) continue;
    const bool may_have_expired = expires != kNeverExpires && expires <= op.max_clock;
    for (std::size_t i = choices.size(); i-- > 0;) {
      if (may_have_expired) choices.push_back(choices[i]);
      choices[i].push_back(index);
    }
  }
  return choices;
}

// Adds the states in which a Replace has left some of the values that it may spare.
void add_spared(const SpecState& before, const KeyOp& op, std::vector<SpecState>& next) {
  for (const SpecValue& value : before.values) {
    if (!op.may_spare_all && !op.versions.contains(value.version)) continue;
    for (std::size_t i = next.size(); i-- > 0;) {
      SpecState more = next[i];
      more.values.insert(std::ranges::lower_bound(more.values, value), value);
      next.push_back(std::move(more));
    }
  }
}

}  // namespace

std::vector<SpecState> next_states(const SpecState& state, const KeyOp& op, bool last_writer_wins) {
  const bool may_be_locked = state.lease.holder != 0 && op.min_clock <= state.lease.max_end;
  const bool may_be_free = state.lease.holder == 0 || op.max_clock >= state.lease.min_end;
  std::vector<SpecState> next;
  for (const auto& live : live_choices(state, op)) {
    for (const bool is_locked : {false, true}) {
      if (!(is_locked ? may_be_locked : may_be_free)) continue;
      SpecStep step(state, op, live);
      if (!step.fits(last_writer_wins, is_locked)) continue;
      std::ranges::sort(step.state.values);
      if (std::ranges::count(next, step.state) == 0) next.push_back(std::move(step.state));
    }
  }
  if (op.kind == KeyOp::Kind::Replace && !last_writer_wins) add_spared(state, op, next);
  if (op.may_lose) next.push_back(state);
  return next;
}

}  // namespace parley::sim
