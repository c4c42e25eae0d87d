#include "api/client/held_finishes.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>

#include <utility>

#include "runtime/kj/segment_guard.h"

namespace parley::client {
namespace {

bool only_finishes_answers(ByteView messages) {
  while (const std::size_t size = runtime::whole_message(messages)) {
    capnp::FlatArrayMessageReader reader(
        {reinterpret_cast<const capnp::word*>(messages.data()), size / sizeof(capnp::word)});
    const auto message = reader.getRoot<capnp::rpc::Message>();
    // The library sets that flag if the answer has not come.
    if (!message.isFinish() || message.getFinish().getReleaseResultCaps()) return false;
    messages.remove_prefix(size);
  }
  return messages.empty();
}

// It holds at most one Finish for each call that was under way. What it holds when it is destroyed
// is not needed: the end of the connection finishes all questions.
class HeldFinishes final : public runtime::Connection {
 public:
  HeldFinishes(std::unique_ptr<Connection> connection, runtime::Loop& loop)
      : connection_(std::move(connection)), timer_(loop) {}

  void send(Bytes bytes) override {
    if (!only_finishes_answers(bytes)) {
      send_held();
      return connection_->send(std::move(bytes));
    }
    if (held_.empty()) timer_.after(kFinishHeldMost, [this] { send_held(); });
    held_ += bytes;
  }
  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    connection_->listen_to(std::move(on_bytes), std::move(on_closed));
  }
  std::size_t unsent_bytes() const override { return connection_->unsent_bytes(); }
  void set_reading(bool on) override { connection_->set_reading(on); }
  Endpoint remote() const override { return connection_->remote(); }

 private:
  void send_held() {
    timer_.cancel();
    if (!held_.empty()) connection_->send(std::exchange(held_, {}));
  }

  const std::unique_ptr<Connection> connection_;
  Bytes held_;
  runtime::Timer timer_;
};

}  // namespace

std::unique_ptr<runtime::Connection> with_held_finishes(
    std::unique_ptr<runtime::Connection> connection, runtime::Loop& loop) {
  return std::make_unique<HeldFinishes>(std::move(connection), loop);
}

}  // namespace parley::client
