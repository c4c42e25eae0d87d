// TlsStream: a Connection that speaks TLS over another. The handshake begins with the first bytes,
// so a connection that is only opened and closed costs nothing. Nothing is sent or delivered before
// the other end has proved itself. What one turn sends is encrypted together. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/crypto/tls_session.h"
#include "base/lifetime.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/tls/login_state.h"
#include "runtime/tls/stream_callbacks.h"

namespace parley::runtime {

using Connected = std::function<void(Result<std::unique_ptr<Connection>>)>;

class TlsStream final : public Connection {
 public:
  // None of the functions may destroy the stream.
  struct Terms {
    crypto::TlsContextPtr context;
    std::optional<std::string> dialled = {};  // the host; nullopt: this end has accepted
    std::function<void(TlsStream&)> on_established = {};
    std::function<void(const Endpoint&, const std::string& why)> on_refused = {};
    std::function<void()> on_destroyed = {};
    // If set, and the other end does not speak TLS, the stream goes on in plain over a connection
    // that this makes.
    std::function<void(Connected)> dial_plain = {};
  };

  TlsStream(Loop& loop, std::unique_ptr<Connection> wire, Terms terms);
  ~TlsStream() override;

  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override;
  void send(Bytes bytes) override;
  std::size_t unsent_bytes() const override;
  std::size_t trim() override;
  void set_reading(bool on) override;
  void prefer() override {
    if (wire_) wire_->prefer();
  }
  Endpoint remote() const override { return remote_; }
  Instant arrived() const override { return arrived_; }
  LoginStatePtr login_state() const override { return login_state_; }
  bool was_refused() const override { return was_refused_; }

  // Of an established stream between nodes.
  Bytes peer_key() { return session().peer_key(); }
  // Its owner hears of it in a later turn.
  void close(const std::string& why);

 private:
  crypto::TlsSession& session();
  void receive(ByteView bytes);
  void flush();
  void send_output();
  void fail(const Error& error);
  void found_no_tls(const std::string& why);
  void go_on_plain(std::unique_ptr<Connection> wire);

  Loop& loop_;
  const Terms terms_;
  std::unique_ptr<Connection> wire_;  // null: closed, or being dialled anew
  const Endpoint remote_;
  const LoginStatePtr login_state_;
  std::unique_ptr<crypto::TlsSession> session_;
  StreamCallbacks callbacks_;
  Instant arrived_ = Instant::max();  // bytes before a closing alert outlive the wire
  Bytes unsent_;                      // not encrypted yet
  bool has_heard_ = false, is_plain_ = false, is_reading_ = true, flush_posted_ = false;
  bool was_refused_ = false;
  Lifetime lifetime_;
};

}  // namespace parley::runtime
