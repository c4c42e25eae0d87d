// JoinAll: waits for several callbacks, and collects their results in one value. Loop thread only.
//
//   JoinAll<Totals> join({}, done);
//   count_keys(join.add([](Totals& totals, std::size_t keys) { totals.keys = keys; }));
//   count_hints(join.add([](Totals& totals, std::size_t hints) { totals.hints = hints; }));
//   join.close();
//
// The callbacks share the value, so the JoinAll itself may end after close(). It has no timeout: if
// a callback is dropped, `done` is dropped too.
#pragma once

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"

namespace parley {

template <typename Value>
class JoinAll {
 public:
  // `done` is called once, when the join is closed and every callback has been called.
  JoinAll(Value initial, std::function<void(Value)> done)
      : state_(std::make_shared<State>(State{std::move(initial), std::move(done)})) {}

  // Returns one more callback to wait for. `collect(value, result)` adds its result to the value.
  // It may be called before close(), but only once.
  template <typename Collect>
  auto add(Collect collect) {
    PARLEY_CHECK(!state_->has_arrived.front());
    state_->has_arrived.push_back(false);
    return [state = state_, part = state_->has_arrived.size() - 1, collect](auto&&... result) {
      PARLEY_CHECK(!state->has_arrived[part]);
      collect(state->value, std::forward<decltype(result)>(result)...);
      state->arrive(part);
    };
  }
  // The same, for a callback whose result does not matter.
  auto add() {
    return add([](const auto&...) {});
  }

  // No callback can be added after this. `done` comes inside this call if none is outstanding.
  void close() {
    PARLEY_CHECK(!state_->has_arrived.front());
    state_->arrive(0);
  }

 private:
  struct State {
    Value value;
    std::function<void(Value)> done;
    std::vector<bool> has_arrived = {false};  // The first entry stands for close().
    std::size_t arrivals = 0;

    // `done` runs from the stack, since it may destroy the callback that holds this state.
    void arrive(std::size_t part) {
      has_arrived[part] = true;
      if (++arrivals == has_arrived.size()) std::exchange(done, nullptr)(std::move(value));
    }
  };
  const std::shared_ptr<State> state_;
};

}  // namespace parley
