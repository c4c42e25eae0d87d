// A network that loses chosen requests between nodes, while connections and gossip stay well. That
// holds a protocol at one of its steps.
#pragma once

#include <utility>

#include "runtime/network.h"
#include "runtime/rpc/frame.h"

namespace parley::sim {

class RequestFilter final : public runtime::Network {
 public:
  using Stream = std::unique_ptr<runtime::Connection>;
  using IsLost = std::function<bool(const runtime::Frame& request, const Endpoint& to)>;

  RequestFilter(runtime::Network& network, IsLost is_lost)
      : network_(network), is_lost_(std::move(is_lost)) {}

  Result<std::unique_ptr<runtime::Listener>> listen(
      const Endpoint& at, std::function<void(Stream)> on_accept) override {
    return network_.listen(at, std::move(on_accept));
  }
  void connect(const std::string& local_address, const Endpoint& to, Duration timeout,
               std::function<void(Result<Stream>)> done) override {
    network_.connect(local_address, to, timeout,
                     [is_lost = is_lost_, done = std::move(done)](Result<Stream> stream) {
                       if (stream)
                         *stream = std::make_unique<FilteredStream>(std::move(*stream), is_lost);
                       done(std::move(stream));
                     });
  }
  Result<std::unique_ptr<runtime::DatagramSocket>> bind_datagrams(
      const Endpoint& at, std::function<void(const Endpoint&, ByteView)> on_datagram) override {
    return network_.bind_datagrams(at, std::move(on_datagram));
  }

 private:
  class FilteredStream final : public runtime::Connection {
   public:
    FilteredStream(Stream stream, IsLost is_lost)
        : stream_(std::move(stream)), is_lost_(std::move(is_lost)) {}

    // A link sends one frame at a time. A heartbeat takes the place of a lost one.
    void send(Bytes bytes) override {
      runtime::FrameDecoder decoder(bytes.size());
      decoder.feed(bytes);
      auto frame = *decoder.next();
      if (frame && frame->header.kind == runtime::FrameKind::Request &&
          is_lost_(*frame, remote())) {
        frame->header.verb = runtime::Verb::Heartbeat;
        bytes = encode_frame(frame->header, {});
      }
      stream_->send(std::move(bytes));
    }
    void listen_to(std::function<void(ByteView)> on_bytes,
                   std::function<void(const Error&)> on_closed) override {
      stream_->listen_to(std::move(on_bytes), std::move(on_closed));
    }
    std::size_t unsent_bytes() const override { return stream_->unsent_bytes(); }
    void set_reading(bool on) override { stream_->set_reading(on); }
    Endpoint remote() const override { return stream_->remote(); }

   private:
    const Stream stream_;
    const IsLost is_lost_;
  };

  runtime::Network& network_;
  const IsLost is_lost_;
};

}  // namespace parley::sim
