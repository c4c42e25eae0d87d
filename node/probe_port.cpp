#include "node/probe_port.h"

#include "api/http/http_port.h"
#include "node/node_security.h"
#include "runtime/kj/kj_port.h"

namespace parley::node {
namespace {

constexpr Duration kProbeBindRetry = 5ms;

class ProbeSite final : public ProbePort, public api::HttpSite {
 public:
  ProbeSite(const NodeConfig& config, runtime::Loop& loop, runtime::Network& network, Random random,
            std::function<std::string()> reason)
      : at_{config.listen, config.http_port},
        reason_(std::move(reason)),
        kj_(loop),
        security_({config, loop, network, network, {}, security_metrics_}, random),
        retry_(loop) {
    listen();
  }
  // KJ's members may throw from destructors; here that could only be a bug.
  ~ProbeSite() noexcept override = default;

  const kj::HttpHeaderTable& header_table() const override { return table_; }
  kj::Promise<api::HttpReply> answer(kj::HttpMethod, kj::StringPtr url, const kj::HttpHeaders&,
                                     kj::AsyncInputStream&) override {
    if (url == "/healthz" || url.startsWith("/healthz?")) return line(200, "ok");
    return line(503, reason_());
  }
  api::HttpReply refusal(api::HttpTrouble) const override { return line(503, reason_()); }
  api::HttpReply malformed(unsigned status, const std::string& why) const override {
    return line(status, why);
  }

 private:
  // The connection ends, since it would not outlive this port.
  static api::HttpReply line(unsigned status, const std::string& text) {
    return {.status = status, .body = text + "\n", .is_last = true};
  }
  void listen() {
    port_metrics_ = MetricRegistry();
    auto port = api::open_http_port(kj_, security_.clients(), at_, *this, {}, {}, port_metrics_);
    if (!port) return retry_.after(kProbeBindRetry, [this] { listen(); });
    port_ = std::move(*port);
  }

  const Endpoint at_;
  const std::function<std::string()> reason_;
  MetricRegistry security_metrics_, port_metrics_;  // nobody reads them
  runtime::KjPort kj_;
  NodeSecurity security_;
  kj::HttpHeaderTable table_;
  std::unique_ptr<api::HttpPort> port_;
  runtime::Timer retry_;
};

}  // namespace

std::unique_ptr<NodeConfig> probe_config(const NodeConfig& config) {
  auto copy = std::make_unique<NodeConfig>();
  const auto take = [&](auto... field) { (((*copy).*field = config.*field), ...); };
  take(&NodeConfig::listen, &NodeConfig::http_port, &NodeConfig::files_most, &NodeConfig::keys,
       &NodeConfig::insecure, &NodeConfig::seat, &NodeConfig::client_port, &NodeConfig::peer_port);
  // The names in the derived certificate.
  take(&NodeConfig::advertise, &NodeConfig::machine_addresses, &NodeConfig::seeds,
       &NodeConfig::tls_names, &NodeConfig::own_names, &NodeConfig::allowed_hosts);
  return copy;
}

std::unique_ptr<ProbePort> make_probe_port(const NodeConfig& config, runtime::Loop& loop,
                                           runtime::Network& network, Random random,
                                           std::function<std::string()> reason) {
  return std::make_unique<ProbeSite>(config, loop, network, std::move(random), std::move(reason));
}

}  // namespace parley::node
