#include "runtime/first_bytes.h"

#include <utility>

namespace parley::runtime {
namespace {

class FirstBytes final : public Connection {
 public:
  FirstBytes(std::unique_ptr<Connection> connection, std::function<void(Bytes&)> look)
      : connection_(std::move(connection)), look_(std::move(look)) {}

  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    connection_->listen_to(
        [this, on_bytes = std::move(on_bytes)](ByteView bytes) {
          if (look_ == nullptr) return on_bytes(bytes);
          Bytes first(bytes);
          std::exchange(look_, nullptr)(first);
          on_bytes(first);  // which may destroy this
        },
        std::move(on_closed));
  }
  void send(Bytes bytes) override { connection_->send(std::move(bytes)); }
  std::size_t unsent_bytes() const override { return connection_->unsent_bytes(); }
  void set_reading(bool on) override { connection_->set_reading(on); }
  void prefer() override { connection_->prefer(); }
  Endpoint remote() const override { return connection_->remote(); }

 private:
  const std::unique_ptr<Connection> connection_;
  std::function<void(Bytes&)> look_;
};

}  // namespace

std::unique_ptr<Connection> with_first_bytes(std::unique_ptr<Connection> connection,
                                             std::function<void(Bytes&)> look) {
  return std::make_unique<FirstBytes>(std::move(connection), std::move(look));
}

}  // namespace parley::runtime
