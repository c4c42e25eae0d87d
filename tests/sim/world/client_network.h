// ClientNetwork: a client's network, which notes where it sends. No reply names its coordinator,
// but that is one of the nodes to which the client has sent something during the call.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "tests/fake/fake_world.h"

namespace parley::sim {

class ClientNetwork final : public runtime::Network {
 public:
  using Stream = std::unique_ptr<runtime::Connection>;

  explicit ClientNetwork(fake::Node& host) : host_(host) {}

  std::set<std::string> asked_since(Instant begun) const {
    std::set<std::string> addresses;
    for (const auto& [address, time] : last_sent_) {
      if (*time >= begun) addresses.insert(address);
    }
    return addresses;
  }

  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<Stream>)> done) override {
    std::shared_ptr<Instant>& time = last_sent_[to.address];
    if (!time) time = std::make_shared<Instant>(Instant::min());
    auto wrap = [&loop = host_.loop(), time, done = std::move(done)](Result<Stream> stream) {
      if (stream) *stream = std::make_unique<Tap>(std::move(*stream), loop, time);
      done(std::move(stream));
    };
    host_.network().connect(local_address, to, timeout, std::move(wrap));
  }
  Result<std::unique_ptr<runtime::Listener>> listen(
      const Endpoint& at, std::function<void(Stream)> on_accept) override {
    return host_.network().listen(at, std::move(on_accept));
  }
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint&, ByteView)> on_datagram) override {
    return host_.network().bind_datagrams(at, std::move(on_datagram));
  }

 private:
  // A stream may outlive its client, so it shares the time.
  class Tap final : public runtime::Connection {
   public:
    Tap(Stream stream, runtime::Loop& loop, std::shared_ptr<Instant> last_sent)
        : stream_(std::move(stream)), loop_(loop), last_sent_(std::move(last_sent)) {}
    void listen_to(std::function<void(ByteView)> on_bytes,
                   std::function<void(const Error&)> on_closed) override {
      stream_->listen_to(std::move(on_bytes), std::move(on_closed));
    }
    void send(Bytes bytes) override {
      *last_sent_ = loop_.now();
      stream_->send(std::move(bytes));
    }
    std::size_t unsent_bytes() const override { return stream_->unsent_bytes(); }
    void set_reading(bool on) override { stream_->set_reading(on); }
    Endpoint remote() const override { return stream_->remote(); }

   private:
    Stream stream_;
    runtime::Loop& loop_;
    std::shared_ptr<Instant> last_sent_;
  };

  fake::Node& host_;
  std::map<std::string, std::shared_ptr<Instant>> last_sent_;  // by address
};

}  // namespace parley::sim
