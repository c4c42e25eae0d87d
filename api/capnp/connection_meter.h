// ConnectionMeter: counts the buffers of one Cap'n Proto connection. While memory is short, only a
// few connections at a time receive the rest of a large message, and the others wait in the kernel.
// Otherwise all would hold a part, and none could finish. One that sends nothing for a second of
// its turn is given up, if others wait. A driver.
#pragma once

#include <utility>

#include "api/capnp/kv_calls.h"
#include "runtime/kj/buffer_meter.h"

namespace parley::api {

class ConnectionMeter final : public runtime::BufferMeter {
 public:
  // `give_up` must not destroy this inside the call.
  explicit ConnectionMeter(
      ServeStatePtr state, runtime::Task give_up = [] {})
      : state_(std::move(state)), give_up_(std::move(give_up)) {}

  bool hold_input(const Input& input, runtime::Task resume) override {
    input_.resize(input.bytes);
    if (std::exchange(missing_, input.missing) != input.missing) silent_looks_ = 0;
    if (input.bytes == 0 || (input.missing > 0 && input.message != message_)) rest_.reset();
    if (input.bytes == 0 || !access_.gate().is_memory_short()) return true;
    if (input.missing == 0) return false;
    if (!rest_) {
      message_ = input.message;
      resume_ = std::move(resume);
      access_.budget().receiving.run(rest_, input.bytes + input.missing,
                                     [this] { access_.loop().post(resume_); });
      timer_.after(kLook, [this] { look(); });
    }
    return !rest_->is_waiting();
  }

  bool hold_output(std::size_t bytes) override {
    output_.resize(bytes);
    return bytes == 0 || !access_.gate().is_memory_short();
  }

 private:
  // Looks are counted, and not time, since the loop may have been busy.
  static constexpr Duration kLook = 100ms;
  static constexpr int kMaxSilentLooks = 10;

  void look() {
    if (!rest_) return;
    const bool is_short = access_.gate().is_memory_short();
    if (rest_->is_waiting()) {
      if (!is_short) access_.loop().post(resume_);
    } else if (missing_ > 0 && ++silent_looks_ > kMaxSilentLooks && is_short &&
               access_.budget().receiving.waiting() > 0) {
      return give_up_();
    }
    timer_.after(kLook, [this] { look(); });
  }

  const ServeStatePtr state_;
  const runtime::Task give_up_;
  kv::Access& access_ = state_->access;
  kv::CountedBuffer input_{access_.gate()}, output_{access_.gate()};
  runtime::Throttle::TicketPtr rest_;
  std::uint64_t message_ = 0;  // which that is for
  std::size_t missing_ = 0;
  int silent_looks_ = 0;
  runtime::Task resume_;
  runtime::Timer timer_{access_.loop()};
};

}  // namespace parley::api
