#include "runtime/metered_network.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "runtime/tls/login_state.h"

namespace parley::runtime {
namespace {

constexpr std::size_t kUnmeasuredTraffic = 4_MiB;
constexpr std::size_t kIdleConnectionBytes = 8_KiB;  // its objects, on any port
constexpr std::size_t kMaxIdleBytes = 56_KiB;        // with TLS and the buffers that it keeps

}  // namespace

class MeteredNetwork::Metered final : public Connection {
 public:
  Metered(MeteredNetwork& network, std::unique_ptr<Connection> wire)
      : network_(&network),
        place_(network.connections_.insert(network.connections_.begin(), this)),
        wire_(std::move(wire)) {
    network.held_ += bytes_;
    network.note_traffic(bytes_);
  }
  ~Metered() override { leave(); }

  void listen_to(std::function<void(ByteView)> on_bytes,
                 std::function<void(const Error&)> on_closed) override {
    on_closed_ = std::move(on_closed);
    wire_->listen_to(
        [this, on_bytes = std::move(on_bytes)](ByteView bytes) {
          if (network_ == nullptr) return;
          network_->note_traffic(bytes.size());
          on_bytes(bytes);
        },
        [this](const Error& why) { tell_closed(why); });
  }
  void send(Bytes bytes) override {
    if (network_ == nullptr) return;
    network_->note_traffic(bytes.size());
    wire_->send(std::move(bytes));
  }
  std::size_t unsent_bytes() const override { return wire_->unsent_bytes(); }
  void set_reading(bool on) override { wire_->set_reading(on); }
  void prefer() override { wire_->prefer(); }
  Endpoint remote() const override { return wire_->remote(); }
  Instant arrived() const override { return wire_->arrived(); }
  std::shared_ptr<LoginState> login_state() const override { return wire_->login_state(); }
  void count_buffers(const std::function<std::size_t()>& buffers) override {
    buffers_.push_back(buffers);
  }

  std::size_t bytes() const { return bytes_; }
  std::size_t measure() {
    bytes_ = kIdleConnectionBytes + wire_->trim();
    for (const auto& buffers : buffers_) bytes_ += buffers();
    return bytes_;
  }
  // To its user it is a connection that has broken.
  void close() {
    network_->loop_.post(alive_.guard([this] {
      tell_closed({ErrorCode::NoAnswer, "closed here, since connections take too much memory"});
    }));
    leave();
  }
  void leave() {
    if (network_ == nullptr) return;
    network_->held_ -= bytes_;
    std::exchange(network_, nullptr)->connections_.erase(place_);
  }

 private:
  void tell_closed(const Error& why) {
    if (on_closed_) std::exchange(on_closed_, nullptr)(why);
  }

  MeteredNetwork* network_;  // null: it is closed
  const std::list<Metered*>::iterator place_;
  const std::unique_ptr<Connection> wire_;
  std::size_t bytes_ = kIdleConnectionBytes;
  std::vector<std::function<std::size_t()>> buffers_;
  std::function<void(const Error&)> on_closed_;
  Lifetime alive_;
};

MeteredNetwork::MeteredNetwork(Loop& loop, Network& wire, std::function<std::size_t()> max_bytes,
                               Logger log, MetricRegistry& metrics)
    : loop_(loop),
      wire_(wire),
      max_bytes_(std::move(max_bytes)),
      log_(log),
      closed_(metrics, "connections_evicted_total",
              "Client connections closed because all together took too much memory."),
      held_gauge_(
          metrics, "connection_buffer_bytes",
          "Bytes that client connections take beside parley_client_held_bytes, as last measured.",
          [this] { return static_cast<double>(held_); }) {}

MeteredNetwork::~MeteredNetwork() {
  while (!connections_.empty()) connections_.front()->leave();
}

Result<std::unique_ptr<Listener>> MeteredNetwork::listen(
    const Endpoint& at, std::function<void(std::unique_ptr<Connection>)> on_accept) {
  return wire_.listen(at,
                      [this, on_accept = std::move(on_accept)](std::unique_ptr<Connection> wire) {
                        on_accept(std::make_unique<Metered>(*this, std::move(wire)));
                      });
}

void MeteredNetwork::note_traffic(std::size_t bytes) {
  traffic_ += bytes;
  if (traffic_ >= kUnmeasuredTraffic && !std::exchange(is_due_, true))
    loop_.post(alive_.guard([this] { measure(); }));
}

void MeteredNetwork::measure() {
  is_due_ = false;
  traffic_ = held_ = 0;
  for (Metered* one : connections_) held_ += one->measure();
  std::size_t max = max_bytes_();
  const auto is_spared = [this](const Metered* one) {
    return spares_idle_ && one->bytes() <= kMaxIdleBytes;
  };
  for (const Metered* one : connections_) max += is_spared(one) ? one->bytes() : 0;
  if (held_ <= max) return;
  std::vector<Metered*> largest(connections_.begin(), connections_.end());
  std::erase_if(largest, is_spared);
  std::ranges::stable_sort(largest, std::greater(), [](const Metered* one) {
    return std::pair(is_stranger(one->login_state()), one->bytes());
  });
  for (Metered* one : largest) {
    if (held_ <= max) break;
    closed_.add();
    if (const auto times = closings_.count(loop_.now()))
      log_.warn("client.evicted",
                {{"from", one->remote()}, {"bytes", one->bytes()}, {"times", *times}});
    one->close();
  }
}

}  // namespace parley::runtime
