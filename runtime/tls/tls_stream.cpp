#include "runtime/tls/tls_stream.h"

namespace parley::runtime {

TlsStream::TlsStream(Loop& loop, std::unique_ptr<Connection> wire, Terms terms)
    : loop_(loop),
      terms_(std::move(terms)),
      wire_(std::move(wire)),
      remote_(wire_->remote()),
      login_state_(wire_->login_state()) {
  wire_->listen_to([this](ByteView bytes) { receive(bytes); },
                   [this](const Error& why) {
                     if (has_heard_ || !terms_.dialled) return close(why.message);
                     found_no_tls("it closed the connection before any TLS");
                   });
}

TlsStream::~TlsStream() {
  if (terms_.on_destroyed) terms_.on_destroyed();
  if (!wire_ || !session_ || !session_->is_established()) return;
  if (unsent_.empty() || session_->write(unsent_)) session_->close();
  send_output();
}

crypto::TlsSession& TlsStream::session() {
  if (!session_) session_ = std::make_unique<crypto::TlsSession>(terms_.context, terms_.dialled);
  return *session_;
}

void TlsStream::listen_to(std::function<void(ByteView)> on_bytes,
                          std::function<void(const Error&)> on_closed) {
  callbacks_.set(std::move(on_bytes), std::move(on_closed));
}

void TlsStream::send(Bytes bytes) {
  if (unsent_.empty()) {
    unsent_ = std::move(bytes);
  } else {
    unsent_ += bytes;
  }
  if (std::exchange(flush_posted_, true)) return;
  loop_.post(lifetime_.guard([this] {
    flush_posted_ = false;
    flush();
  }));
}

std::size_t TlsStream::unsent_bytes() const {
  return unsent_.size() + (wire_ ? wire_->unsent_bytes() : 0);
}

std::size_t TlsStream::trim() {
  constexpr std::size_t kSessionBytes = 32_KiB;  // in OpenSSL, with half a record
  return kSessionBytes + (wire_ ? wire_->trim() : 0);
}

void TlsStream::set_reading(bool on) {
  is_reading_ = on;
  if (wire_) wire_->set_reading(on);
}

void TlsStream::flush() {
  if (!wire_) return;
  if (is_plain_) return wire_->send(std::exchange(unsent_, {}));
  if (session().is_established() && !unsent_.empty()) {
    const Status written = session_->write(std::exchange(unsent_, {}));
    if (!written) return fail(written.error());
  }
  send_output();
}

void TlsStream::send_output() {
  Bytes output = session_->take_output();
  if (!output.empty()) wire_->send(std::move(output));
}

void TlsStream::receive(ByteView bytes) {
  if (!std::exchange(has_heard_, true) && !bytes.starts_with(crypto::kTlsHandshake) &&
      !bytes.starts_with(crypto::kTlsAlert)) {
    return found_no_tls("it does not speak TLS");
  }
  arrived_ = wire_->arrived();
  const bool was_established = session().is_established();
  Bytes plain;
  if (was_established) plain.reserve(bytes.size());
  const Status read = session_->read(bytes, plain);
  if (!read) {
    fail(read.error());
  } else if (!was_established) {
    if (session_->is_established() && terms_.on_established) terms_.on_established(*this);
    flush();
  }
  if (!plain.empty()) callbacks_.deliver(plain);
}

void TlsStream::fail(const Error& error) {
  was_refused_ = session_->met_other_secret();
  if (error.code == ErrorCode::NoAnswer) {
    session_->close();  // some clients wait for that
  } else if (terms_.on_refused) {
    terms_.on_refused(remote_, error.message);
  }
  send_output();
  close(error.message);
}

// Whatever the cause, to the owner it is silence: a node with the wrong secret must not conclude
// that there is no cluster.
void TlsStream::close(const std::string& why) {
  loop_.post(lifetime_.guard([this, why] { callbacks_.close({ErrorCode::NoAnswer, why}); }));
  wire_.reset();
}

void TlsStream::found_no_tls(const std::string& why) {
  if (!terms_.dial_plain) {
    const std::string told =
        why + "; if it was started without --secret-file, give it the cluster's secret";
    if (terms_.on_refused) terms_.on_refused(remote_, told);
    was_refused_ = has_heard_;  // a process that is ending closes connections too
    return close(told);
  }
  wire_.reset();
  session_.reset();
  terms_.dial_plain(lifetime_.guard([this](Result<std::unique_ptr<Connection>> wire) {
    wire ? go_on_plain(std::move(*wire)) : close(wire.error().message);
  }));
}

void TlsStream::go_on_plain(std::unique_ptr<Connection> wire) {
  is_plain_ = true;
  wire_ = std::move(wire);
  wire_->listen_to([this](ByteView bytes) { callbacks_.deliver(bytes); },
                   [this](const Error& why) { close(why.message); });
  wire_->set_reading(is_reading_);
  flush();
}

}  // namespace parley::runtime
