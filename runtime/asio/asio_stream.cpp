#include "runtime/asio/asio_stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <asio/error.hpp>
#include <cerrno>
#include <span>
#include <utility>

namespace parley::runtime {
namespace {

using asio::ip::tcp;

// Reads of one readiness, so that one fast peer cannot hold the loop.
constexpr int kReadsPerTurn = 4;
// An output buffer that grew past this is given back once it is empty.
constexpr std::size_t kWriteBufferKept = 64_KiB;
// How long a destroyed stream may go on sending what it was given.
constexpr Duration kLinger = 2s;
// A connection that is accepted this soon after a standstill may have been made during it.
constexpr Duration kMaxAcceptDelay = 5s;

constexpr std::uint32_t kEndEvents = EPOLLRDHUP | EPOLLHUP | EPOLLERR;

std::ptrdiff_t result_of(ssize_t returned) { return returned < 0 ? -errno : returned; }

std::error_code failure_of(const SocketCall& call) {
  return {static_cast<int>(-call.result), asio::error::get_system_category()};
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

  int socket_to_read(std::uint32_t events) override {
    if ((events & EPOLLIN) == 0 || !is_heard() || !kept_.empty()) return -1;
    date_next_read();
    return old_bytes_ > 0 ? -1 : socket_;
  }

  void on_ready(std::uint32_t events, const SocketCall& early) override {
    core_.turn([&] {
      if ((events & EPOLLOUT) != 0 && std::exchange(write_waiting_, false)) write();
      ends_ = ends_ || (events & kEndEvents) != 0;
      if ((events & (EPOLLIN | kEndEvents)) == 0) return;
      readable_ = true;
      if (early.result == -EAGAIN) {
        read(kReadsPerTurn);
      } else if (is_heard() || early.has_failed()) {
        if (hand_on(early)) read(kReadsPerTurn - 1);
      } else if (usable_ && early.result > 0) {
        kept_.assign(early.bytes.data(), static_cast<std::size_t>(early.result));
      }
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
  // Large buffers are left to write(), since copying them again and again would take long.
  std::size_t trim() {
    if (writing_.size() - written_ <= kWriteBufferKept)
      writing_.erase(0, std::exchange(written_, 0)).shrink_to_fit();
    if (filling_.size() <= kWriteBufferKept) filling_.shrink_to_fit();
    return kept_.size();
  }
  const Endpoint& remote() const { return remote_; }
  Instant arrived() const { return arrived_; }

  void set_reading(bool on) {
    reading_ = on;
    if (on && readable_) read_later();
  }

  void prefer() { core_.sockets().prefer(this); }

  SocketCall next_write() override {
    if (!usable_ || write_waiting_) return {};
    if (written_ == writing_.size()) {
      if (writing_.capacity() > kWriteBufferKept) Bytes().swap(writing_);
      writing_.clear();
      written_ = 0;
      writing_.swap(filling_);
    }
    if (writing_.empty()) return {};
    return {socket_, std::span(writing_).subspan(written_)};
  }

  void wrote(const SocketCall& call) override {
    if (call.result > 0) written_ += static_cast<std::size_t>(call.result);
    if (call.has_failed()) write_failure_ = failure_of(call);
  }

  void flush() override {
    flush_queued_ = false;
    write();
  }

  // The Connection is gone: no callback any more, but what was sent still leaves if it can.
  void abandon() {
    abandoned_ = true;
    if (!usable_) return end();
    write();
    if (!usable_) return;
    core_.start_timer(core_.now() + kLinger, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->end();
    });
  }

 private:
  bool is_heard() const { return usable_ && !abandoned_ && reading_; }

  // The kernel knows only when the newest byte came, and a read lets further ones in. So it is
  // asked before the first read after a standstill, and the bytes that it has then are read apart.
  void date_next_read() {
    if (old_bytes_ > 0) return;
    arrived_ = core_.note_running();
    if (std::exchange(dated_at_, arrived_) >= core_.last_standstill_end()) return;
    int waiting = 0;
    tcp_info info{};
    socklen_t size = sizeof(info);
    if (::ioctl(socket_, FIONREAD, &waiting) != 0 || waiting <= 0 ||
        ::getsockopt(socket_, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
      return;
    old_bytes_ = static_cast<std::size_t>(waiting);
    arrived_ -= std::chrono::milliseconds(info.tcpi_last_data_recv);
  }

  // Nobody tells again of bytes that were left.
  void read_later() {
    if (std::exchange(read_posted_, true)) return;
    core_.post([self = shared_from_this()] {
      self->read_posted_ = false;
      self->read(kReadsPerTurn);
    });
  }

  void read(int reads_most) {
    if (is_heard() && !kept_.empty()) {
      on_bytes_(std::exchange(kept_, {}));
      return read_later();
    }
    for (int i = 0; i < reads_most; ++i) {
      if (!is_heard() || !readable_) return;
      date_next_read();
      SocketCall call{socket_, core_.read_buffer()};
      if (old_bytes_ > 0) call.bytes = call.bytes.first(std::min(old_bytes_, call.bytes.size()));
      call.result = result_of(::recv(socket_, call.bytes.data(), call.bytes.size(), 0));
      if (!hand_on(call)) return;
    }
    read_later();
  }

  // Tells the listener what a read has brought. False: no further read in this turn.
  bool hand_on(const SocketCall& call) {
    if (call.result == 0) flush();  // the answers to the bytes before the end
    if (call.result == 0 || call.has_failed()) {
      broken(call.result == 0 ? std::error_code(asio::error::eof) : failure_of(call));
      return false;
    }
    if (call.result < 0) {
      readable_ = call.result == -EINTR;
      return readable_;
    }
    const ByteView got(call.bytes.data(), static_cast<std::size_t>(call.result));
    // Less than there was room for is all there was, but for the end.
    readable_ = got.size() == call.bytes.size() || ends_;
    old_bytes_ -= std::min(old_bytes_, got.size());
    on_bytes_(got);
    // The listener has a turn between the last bytes and the end.
    if (ends_) read_later();
    return !ends_;
  }

  void write() {
    while (usable_ && !write_waiting_) {
      if (write_failure_) return broken(write_failure_);
      SocketCall call = next_write();
      if (call.bytes.empty()) {
        if (abandoned_) end();
        return;
      }
      call.result = result_of(::send(socket_, call.bytes.data(), call.bytes.size(), MSG_NOSIGNAL));
      write_waiting_ = call.result == -EAGAIN;
      wrote(call);
    }
    // A slow reader must not keep much more than unsent_bytes() tells.
    if (written_ > std::max(kWriteBufferKept, writing_.size() / 2))
      writing_.substr(std::exchange(written_, 0)).swap(writing_);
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
  std::error_code write_failure_;
  Instant arrived_ = Instant::max(), dated_at_ = core_.now() - kMaxAcceptDelay;
  std::size_t old_bytes_ = 0;  // the kernel has had so many since `arrived_`
  Bytes kept_;                 // read early, and then another stream's listener has paused this one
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
  std::size_t trim() override { return stream_->trim(); }
  void set_reading(bool on) override { stream_->set_reading(on); }
  void prefer() override { stream_->prefer(); }
  Endpoint remote() const override { return stream_->remote(); }
  Instant arrived() const override { return stream_->arrived(); }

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
  constexpr int kIdleSeconds = 300;  // by default a lost subscriber would keep its place for hours
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(int));
  auto stream = std::make_shared<Stream>(core, socket.release(ignored), remote);
  stream->begin();
  return std::make_unique<StreamConnection>(std::move(stream));
}

}  // namespace parley::runtime
