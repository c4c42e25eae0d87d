#include "runtime/asio/asio_inbox.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <asio/posix/stream_descriptor.hpp>

#include "base/lifetime.h"
#include "runtime/asio/asio_stream.h"
#include "runtime/descriptor.h"

namespace parley::runtime {
namespace {

class ConnectionInbox final : public Listener {
 public:
  ConnectionInbox(AsioCore& core, std::function<void(std::unique_ptr<Connection>)> on_accept)
      : core_(core), socket_(core.io()), on_accept_(std::move(on_accept)), retry_(core) {}
  ~ConnectionInbox() override { socket_.release(); }

  std::error_code open(int socket) {
    std::error_code error;
    socket_.assign(socket, error);
    if (!error) wait();
    return error;
  }

 private:
  static constexpr int kMaxPerTurn = 64;

  void wait() {
    auto go_on = lifetime_.guard([this] { core_.turn([this] { receive(); }); });
    socket_.async_wait(asio::posix::stream_descriptor::wait_read,
                       [go_on](const std::error_code& error) mutable {
                         if (!error) go_on();
                       });
  }

  void receive() {
    for (int i = 0; i < kMaxPerTurn; ++i) {
      // The kernel would drop a connection for which this process has no descriptor left.
      if (!Descriptor(::fcntl(socket_.native_handle(), F_DUPFD_CLOEXEC, 0)))
        return retry_.after(100ms, [this] { wait(); });
      auto message = receive_local(socket_.native_handle(), MSG_DONTWAIT);
      if (!message) break;
      if (message->bytes.empty()) return;
      for (Descriptor& connection : message->descriptors) adopt(std::move(connection));
    }
    wait();
  }

  void adopt(Descriptor connection) {
    asio::ip::tcp::endpoint from;
    auto size = static_cast<socklen_t>(from.capacity());
    if (::getpeername(connection.get(), from.data(), &size) != 0) return;  // its client has gone
    asio::ip::tcp::socket stream(core_.io());
    std::error_code error;
    stream.assign(from.protocol(), connection.get(), error);
    if (error) return;
    connection.release();
    on_accept_(make_stream(core_, std::move(stream), endpoint_of(from), StreamOrigin::HandedOver));
  }

  AsioCore& core_;
  asio::posix::stream_descriptor socket_;
  const std::function<void(std::unique_ptr<Connection>)> on_accept_;
  Timer retry_;
  Lifetime lifetime_;
};

}  // namespace

Result<std::unique_ptr<Listener>> open_inbox(
    AsioCore& core, int socket, std::function<void(std::unique_ptr<Connection>)> on_accept) {
  auto inbox = std::make_unique<ConnectionInbox>(core, std::move(on_accept));
  if (const std::error_code error = inbox->open(socket))
    return invalid("cannot wait for connections: " + plain_text(error));
  return std::unique_ptr<Listener>(std::move(inbox));
}

}  // namespace parley::runtime
