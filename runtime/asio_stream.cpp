#include "runtime/asio_stream.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <asio/error.hpp>
#include <cerrno>
#include <optional>
#include <utility>

#include "base/prefetch.h"

namespace parley::runtime {
namespace {

using asio::ip::tcp;

// Reads of one readiness, so that one fast peer cannot hold the loop.
constexpr int kReadsPerTurn = 4;
// An output buffer that grew past this is given back once it is empty.
constexpr std::size_t kWriteBufferKept = 1_MiB;
// How long a destroyed stream may go on sending what it was given.
constexpr Duration kLinger = 2s;

std::error_code system_error(int number) { return {number, asio::error::get_system_category()}; }

// One system call's answer: nullopt where it would block.
std::optional<std::error_code> failure_of(ssize_t done) {
  if (done >= 0) return std::error_code();
  if (errno == EAGAIN || errno == EWOULDBLOCK) return std::nullopt;
  return system_error(errno);
}

// What the socket's events share with the Connection; it outlives the Connection until the socket
// is closed.
class Stream final : public Flushable,
                     public SocketSet::Watched,
                     public std::enable_shared_from_this<Stream> {
 public:
  // Owns the socket, which does not block.
  Stream(AsioCore& core, int socket, Endpoint remote)
      : core_(core), socket_(socket), remote_(std::move(remote)) {}
  ~Stream() override { end(); }

  void begin() {
    const std::error_code error = core_.sockets().add(socket_, shared_from_this());
    if (error) core_.post([self = shared_from_this(), error] { self->broken(error); });
  }

  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) {
    on_bytes_ = std::move(on_bytes);
    on_closed_ = std::move(on_closed);
  }

  void on_ready(std::uint32_t events) override {
    core_.turn([&] {
      if ((events & EPOLLOUT) != 0 && std::exchange(write_waiting_, false)) write();
      constexpr std::uint32_t kEnd = EPOLLRDHUP | EPOLLHUP | EPOLLERR;
      ends_ = ends_ || (events & kEnd) != 0;
      if ((events & (EPOLLIN | kEnd)) == 0) return;
      prefetch_parts(*this);  // overlaps with the system call
      readable_ = true;
      read();
    });
  }

  void send(Bytes bytes) {
    if (!usable_ || bytes.empty()) return;
    if (filling_.empty() && filling_.capacity() < bytes.size()) {
      filling_ = std::move(bytes);
    } else {
      filling_ += bytes;
    }
    if (!std::exchange(flush_queued_, true)) core_.flush_later(shared_from_this());
  }

  std::size_t unsent_bytes() const { return filling_.size() + writing_.size() - written_; }
  const Endpoint& remote() const { return remote_; }

  void set_reading(bool on) {
    reading_ = on;
    if (on && readable_) read_later();
  }

  void flush() override {
    flush_queued_ = false;
    if (!write_waiting_) write();
  }

  // The Connection is gone: no callback any more, but what was sent still leaves if it can.
  void abandon() {
    abandoned_ = true;
    if (!usable_) return end();
    if (!write_waiting_) write();
    if (!usable_) return;
    core_.start_timer(core_.now() + kLinger, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->end();
    });
  }

 private:
  // Nobody tells again of bytes that were left.
  void read_later() {
    if (std::exchange(read_posted_, true)) return;
    core_.post([self = shared_from_this()] {
      self->read_posted_ = false;
      self->read();
    });
  }

  void read() {
    auto& buffer = core_.read_buffer();
    for (int i = 0; i < kReadsPerTurn; ++i) {
      if (!usable_ || abandoned_ || !reading_ || !readable_) return;
      const ssize_t got = ::recv(socket_, buffer.data(), buffer.size(), 0);
      if (got < 0 && errno == EINTR) continue;
      const auto failure = failure_of(got);
      if (failure && *failure) return broken(*failure);
      if (got == 0) {
        flush();  // what the bytes before the end were answered
        return broken(asio::error::eof);
      }
      // Less than there was room for is all there was, but for the end.
      if (!failure || (static_cast<std::size_t>(got) < buffer.size() && !ends_)) readable_ = false;
      if (failure) on_bytes_(ByteView(buffer.data(), static_cast<std::size_t>(got)));
      // Whoever got the last bytes has his turn before he hears of the end.
      if (failure && ends_) return read_later();
    }
    read_later();
  }

  void write() {
    while (usable_) {
      if (written_ == writing_.size()) {
        if (writing_.capacity() > kWriteBufferKept) Bytes().swap(writing_);
        writing_.clear();
        written_ = 0;
        writing_.swap(filling_);
      }
      if (writing_.empty()) {
        if (abandoned_) end();
        return;
      }
      const ssize_t sent =
          ::send(socket_, writing_.data() + written_, writing_.size() - written_, MSG_NOSIGNAL);
      if (sent < 0 && errno == EINTR) continue;
      const auto failure = failure_of(sent);
      write_waiting_ = !failure;
      if (write_waiting_) return;
      if (*failure) return broken(*failure);
      written_ += static_cast<std::size_t>(sent);
    }
  }

  void broken(const std::error_code& why) {
    if (!usable_) return;
    end();
    if (abandoned_ || !on_closed_) return;
    const bool orderly = why == asio::error::eof;
    on_closed_(Error{ErrorCode::NoAnswer, orderly ? "the peer closed the connection"
                                                  : "the connection broke: " + plain_text(why)});
  }

  void end() {
    if (!std::exchange(usable_, false)) return;
    // Says FIN before close() does, which would say RST if unread bytes are waiting.
    ::shutdown(socket_, SHUT_WR);
    core_.sockets().remove(socket_, this);
    ::close(socket_);
    // This may live on until some other socket speaks.
    Bytes().swap(filling_);
    Bytes().swap(writing_);
    written_ = 0;
  }

  AsioCore& core_;
  const int socket_;
  const Endpoint remote_;
  std::function<void(ByteView)> on_bytes_;
  std::function<void(const Error&)> on_closed_;
  bool usable_ = true;      // the socket is open
  bool abandoned_ = false;  // the Connection is destroyed
  bool reading_ = true;
  bool readable_ = false;  // as far as is known
  bool ends_ = false;      // an end or an error comes behind the bytes
  bool read_posted_ = false;
  bool write_waiting_ = false;  // until the kernel has room
  bool flush_queued_ = false;
  Bytes filling_;  // sent since the last write
  Bytes writing_;  // with the kernel from `written_` on
  std::size_t written_ = 0;
};

class StreamConnection final : public Connection {
 public:
  explicit StreamConnection(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}
  ~StreamConnection() override { stream_->abandon(); }
  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    stream_->listen_to(std::move(on_bytes), std::move(on_closed));
  }
  void send(Bytes bytes) override { stream_->send(std::move(bytes)); }
  std::size_t unsent_bytes() const override { return stream_->unsent_bytes(); }
  void set_reading(bool on) override { stream_->set_reading(on); }
  Endpoint remote() const override { return stream_->remote(); }

 private:
  std::shared_ptr<Stream> stream_;
};

}  // namespace

std::unique_ptr<Connection> make_stream(AsioCore& core, tcp::socket socket,
                                        const Endpoint& remote) {
  std::error_code ignored;
  socket.non_blocking(true, ignored);
  socket.set_option(tcp::no_delay(true), ignored);
  // Peers that vanish without a word are noticed by whoever uses the stream; this is for those
  // that nobody uses.
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  auto stream = std::make_shared<Stream>(core, socket.release(ignored), remote);
  stream->begin();
  return std::make_unique<StreamConnection>(std::move(stream));
}

}  // namespace parley::runtime
