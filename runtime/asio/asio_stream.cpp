#include "runtime/asio/asio_stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <asio/error.hpp>
#include <cerrno>
#include <optional>
#include <span>
#include <utility>

#include "runtime/asio/tcp_state.h"
#include "runtime/read_dates.h"

namespace parley::runtime {
namespace {

using asio::ip::tcp;

// Reads of one readiness, so that one fast peer cannot hold the loop.
constexpr int kReadsPerTurn = 4;
// An output buffer that grew past this is given back once it is empty.
constexpr std::size_t kWriteBufferKept = 64_KiB;
// How long a destroyed stream may go on sending what it was given.
constexpr Duration kLinger = 2s;
// A sender that is held back by a full socket has sent at least half of its window of 64 KiB. And
// one that has a backlog sends more than this in two round trips.
constexpr std::size_t kMinBytesOfBacklog = 16_KiB;
// A backlog is awaited for two round trips and this time, in which a program refills its socket.
constexpr Duration kRefillTime = 20ms;
constexpr Duration kMaxBacklogWait = 1s;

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

  void begin(StreamOrigin origin) {
    if (origin != StreamOrigin::Dialled) date_first_bytes(origin);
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
    arrived_ = core_.note_running();
    is_read_early_ = dates_.old_bytes() == 0;
    return is_read_early_ ? socket_ : -1;
  }

  // While an early read is under way, nobody knows which bytes it has taken.
  void on_standstill(Instant begin) override {
    if (!has_dates_ || !usable_) return;
    if (is_read_early_) {
      missed_standstill_ = missed_standstill_.value_or(begin);
    } else {
      dates_.after_standstill(begin, unread());
    }
  }

  void on_ready(std::uint32_t events, const SocketCall& early) override {
    core_.turn([&] {
      if (std::exchange(is_read_early_, false)) end_early_read(early);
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

  // Peers put dates on their requests, and must not wait for a backlog.
  void prefer() {
    core_.sockets().prefer(this);
    has_dates_ = false;
    dates_ = {};
  }

  SocketCall next_write() override {
    if (!usable_ || write_waiting_ || (is_waiting_ && !abandoned_)) return {};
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
  bool is_heard() const { return usable_ && !abandoned_ && reading_ && !is_waiting_; }

  // The connection may have been made during a standstill, of this process or of the one that has
  // handed it over.
  void date_first_bytes(StreamOrigin origin) {
    has_dates_ = true;
    const Instant made = core_.note_running() - tcp_state(socket_).since_sent;
    if (origin == StreamOrigin::HandedOver) core_.note_late_handover(made);
    if (core_.standstill_since(made) > Duration{}) on_standstill(made);
  }

  UnreadBytes unread() const {
    const std::size_t count = unread_count(socket_);
    if (count == 0) return {};
    const TcpState state = tcp_state(socket_);
    return {.count = count,
            .newest = core_.now() - state.since_received,
            .is_one_segment = state.segments_received == min_segments_read_ + 1,
            .may_have_backlog = count >= kMinBytesOfBacklog && !state.has_room};
  }

  // A read that has emptied the socket has reached the end of a segment.
  void count_segment(const SocketCall& call) {
    if (call.result > 0 && static_cast<std::size_t>(call.result) < call.bytes.size())
      ++min_segments_read_;
  }

  void end_early_read(const SocketCall& early) {
    count_segment(early);
    if (missed_standstill_) on_standstill(*std::exchange(missed_standstill_, std::nullopt));
  }

  void took_old_bytes(std::size_t bytes) {
    dates_.took(bytes);
    if (dates_.old_bytes() == 0) ++min_segments_read_;
    if (!dates_.awaits_backlog()) return;
    dates_.add_backlog(unread_count(socket_));
    if (dates_.awaits_backlog()) wait_for_backlog();
  }

  // Answers wait too. So what a client sends when it has got them all is never taken for backlog.
  void wait_for_backlog() {
    is_waiting_ = true;
    const Duration wait =
        std::min(2 * tcp_state(socket_).round_trip + kRefillTime, kMaxBacklogWait);
    core_.start_timer(core_.now() + wait, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->end_wait();
    });
  }

  void end_wait() {
    is_waiting_ = false;
    if (!usable_) return;
    const std::size_t count = unread_count(socket_);
    if (has_dates_)
      dates_.after_wait({.count = count, .may_have_backlog = count >= kMinBytesOfBacklog});
    write();
    read_later();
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
      arrived_ = dates_.next_date(core_.note_running());
      const std::size_t old_bytes = dates_.old_bytes();
      SocketCall call{socket_, core_.read_buffer()};
      if (old_bytes > 0) call.bytes = call.bytes.first(std::min(old_bytes, call.bytes.size()));
      call.result = result_of(::recv(socket_, call.bytes.data(), call.bytes.size(), 0));
      if (old_bytes == 0) {
        count_segment(call);
      } else if (call.result > 0) {
        took_old_bytes(static_cast<std::size_t>(call.result));
      }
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
  Instant arrived_ = Instant::max();
  ReadDates dates_;
  bool has_dates_ = false;      // requests of a client may wait in the socket
  bool is_waiting_ = false;     // for a backlog
  bool is_read_early_ = false;  // and on_ready() has not come yet
  std::uint32_t min_segments_read_ = 0;
  std::optional<Instant> missed_standstill_;  // its beginning
  Bytes kept_;  // read early, and then another stream's listener has paused this one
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

std::unique_ptr<Connection> make_stream(AsioCore& core, tcp::socket socket, const Endpoint& remote,
                                        StreamOrigin origin) {
  std::error_code ignored;
  socket.non_blocking(true, ignored);
  socket.set_option(tcp::no_delay(true), ignored);
  // Peers that vanish without a word are noticed by whoever uses the stream; this is for those
  // that nobody uses.
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  constexpr int kIdleSeconds = 300;  // by default a lost subscriber would keep its place for hours
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &kIdleSeconds, sizeof(int));
  auto stream = std::make_shared<Stream>(core, socket.release(ignored), remote);
  stream->begin(origin);
  return std::make_unique<StreamConnection>(std::move(stream));
}

}  // namespace parley::runtime
