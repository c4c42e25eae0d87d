#include "tests/sim/security/wiretap.h"

#include <utility>

#include "tests/sim/security/outsider.h"

namespace parley::sim {
namespace {

// Membership counts a datagram before it looks at it.
std::uint64_t datagrams_heard(const SimProcess& process) {
  for (const auto& entry : process.metrics().entries("gossip_datagrams_total")) {
    if (entry.labels.front().second == "received") return entry.counter->value();
  }
  PARLEY_UNREACHABLE();
}

}  // namespace

class Wiretap::TappedSocket final : public runtime::DatagramSocket {
 public:
  TappedSocket(Outsider& outsider, Endpoint at) : outsider_(outsider), at_(std::move(at)) {}
  bool send(const Endpoint& to, ByteView payload) override {
    return !outsider_.lets_pass(at_, to, payload) || wire->send(to, payload);
  }

  std::unique_ptr<runtime::DatagramSocket> wire;
  Lifetime alive;

 private:
  Outsider& outsider_;
  const Endpoint at_;
};

class Wiretap::TappedStream final : public runtime::Connection {
 public:
  TappedStream(Outsider& outsider, const Endpoint& at, Stream wire)
      : outsider_(outsider),
        wire_(std::move(wire)),
        tape_(outsider.begin_tape(wire_->remote(), at)) {}

  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    on_closed_ = std::move(on_closed);
    wire_->listen_to(
        [this, on_bytes = std::move(on_bytes)](ByteView bytes) {
          tape_->record(bytes);
          on_bytes(outsider_.carry(*tape_, Bytes(bytes)));
        },
        [this](const Error& why) { close(why); });
  }
  void send(Bytes bytes) override {
    if (wire_) wire_->send(outsider_.carry(*tape_, std::move(bytes)));
  }
  std::size_t unsent_bytes() const override { return wire_ ? wire_->unsent_bytes() : 0; }
  void set_reading(bool on) override {
    if (wire_) wire_->set_reading(on);
  }
  Endpoint remote() const override { return tape_->from; }
  Instant arrived() const override { return wire_ ? wire_->arrived() : Instant::max(); }

  std::function<void(const std::string&)> disconnect() {
    return alive_.guard([this](const std::string& except) {
      if (remote().address == except) return;
      wire_.reset();
      close({ErrorCode::NoAnswer, "the peer closed the connection"});
    });
  }

 private:
  void close(const Error& why) {
    if (on_closed_) std::exchange(on_closed_, nullptr)(why);
  }

  Outsider& outsider_;
  Stream wire_;
  const std::shared_ptr<Outsider::Tape> tape_;
  std::function<void(const Error&)> on_closed_;
  Lifetime alive_;
};

Wiretap::Wiretap(Outsider& outsider, SimProcess& process) : outsider_(outsider), process_(process) {
  outsider_.taps[process_.address()] = this;
}

Wiretap::~Wiretap() { outsider_.taps.erase(process_.address()); }

Result<std::unique_ptr<runtime::Listener>> Wiretap::listen(const Endpoint& at,
                                                           std::function<void(Stream)> on_accept) {
  return process_.host().network().listen(
      at, [this, at, on_accept = std::move(on_accept)](Stream wire) {
        auto stream = std::make_unique<TappedStream>(outsider_, at, std::move(wire));
        if (at == process_.client_endpoint()) disconnects_.push_back(stream->disconnect());
        on_accept(std::move(stream));
      });
}

void Wiretap::connect(const std::string& local_address, const Endpoint& to, Duration timeout,
                      std::function<void(Result<Stream>)> done) {
  process_.host().network().connect(local_address, to, timeout, std::move(done));
}

Result<std::unique_ptr<runtime::DatagramSocket>> Wiretap::bind_datagrams(const Endpoint& at,
                                                                         OnDatagram on_datagram) {
  auto socket = std::make_unique<TappedSocket>(outsider_, at);
  const Instant since = outsider_.greet(at);
  receive_ = socket->alive.guard([this, at, since, on_datagram = std::move(on_datagram)](
                                     const Endpoint& source, ByteView bytes) {
    const std::uint64_t before = datagrams_heard(process_);
    on_datagram(source, bytes);
    if (datagrams_heard(process_) > before) outsider_.judge_delivery(at, since, bytes);
  });
  auto wire = process_.host().network().bind_datagrams(at, receive_);
  if (!wire) return wire.error();
  socket->wire = std::move(*wire);
  return std::unique_ptr<runtime::DatagramSocket>(std::move(socket));
}

void Wiretap::inject(const Endpoint& source, const Bytes& datagram) {
  if (!receive_) return;
  process_.host().loop().post(
      alive_.guard([this, source, datagram] { receive_(source, datagram); }));
}

void Wiretap::disconnect_clients(const std::string& except) {
  for (const auto& disconnect : std::exchange(disconnects_, {})) disconnect(except);
}

}  // namespace parley::sim
