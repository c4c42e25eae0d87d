#include "api/console/http_service.h"

#include <string_view>

#include "api/console/console_routes.h"
#include "runtime/kj/kj_port.h"

namespace parley::api {

namespace {

constexpr const char* kPrometheusText = "text/plain; version=0.0.4; charset=utf-8";

std::string_view path_of(kj::StringPtr url) {
  const std::string_view text(url.begin(), url.size());
  return text.substr(0, text.find('?'));
}

class Routes final : public HttpSite {
 public:
  Routes(HttpPages pages, kj::Timer& timer, const HttpLimits& limits) : pages_(std::move(pages)) {
    kj::HttpHeaderTable::Builder headers;
    if (pages_.console != nullptr) {
      console_.emplace(*pages_.console, pages_.console_token, pages_.allowed_hosts, timer,
                       limits.request_timeout, headers);
    }
    table_ = headers.build();
  }

  // KJ's members may throw from destructors; here that could only be a bug.
  ~Routes() noexcept override = default;

  const kj::HttpHeaderTable& header_table() const override { return *table_; }

  kj::Promise<HttpReply> answer(kj::HttpMethod method, kj::StringPtr url,
                                const kj::HttpHeaders& headers,
                                kj::AsyncInputStream& body) override {
    if (console_ && ConsoleRoutes::takes(path_of(url))) {
      return console_->answer(method, url, headers, body);
    }
    if (method != kj::HttpMethod::GET && method != kj::HttpMethod::HEAD) {
      return refusal(HttpTrouble::UnknownMethod);
    }
    const bool empty = body.tryGetLength().orDefault(1) == 0;
    if (!empty) return text(413, "no such request takes a body\n");
    return page(path_of(url));
  }

  HttpReply refusal(HttpTrouble trouble) const override {
    switch (trouble) {
      case HttpTrouble::NoPlace:
        return text(503, "too many requests are under way here; try again\n");
      case HttpTrouble::Failed: return text(500, "failed\n");
      case HttpTrouble::UnknownMethod: break;
    }
    HttpReply reply = text(405, "only GET and HEAD\n");
    reply.headers.emplace_back("Allow", "GET, HEAD");
    return reply;
  }

  HttpReply malformed(unsigned status, const std::string& why) const override {
    return text(status, why + "\n");
  }

 private:
  static HttpReply text(unsigned status, std::string body) {
    HttpReply reply;
    reply.status = status;
    reply.body = std::move(body);
    return reply;
  }

  HttpReply page(std::string_view path) const {
    if (path == "/metrics") {
      HttpReply reply = text(200, pages_.metrics());
      reply.type = kPrometheusText;
      return reply;
    }
    if (path == "/healthz") return text(200, "ok\n");
    if (path == "/readyz") {
      const auto reason = pages_.not_ready();
      return reason ? text(503, *reason + "\n") : text(200, "ready\n");
    }
    if (path == "/" && console_) {
      HttpReply reply = text(302, "parley: /console /metrics /healthz /readyz\n");
      reply.headers.emplace_back("Location", "/console");
      return reply;
    }
    if (path == "/") return text(200, "parley: /metrics /healthz /readyz\n");
    return text(404, "no such page; try /console /metrics /healthz /readyz\n");
  }

  const HttpPages pages_;
  kj::Own<kj::HttpHeaderTable> table_;
  std::optional<ConsoleRoutes> console_;
};

class ServedPages final : public HttpService {
 public:
  ServedPages(HttpPages pages, kj::Timer& timer, const HttpLimits& limits)
      : routes(std::move(pages), timer, limits) {}
  ~ServedPages() noexcept override = default;
  std::size_t connections() const override { return port->connections(); }

  Routes routes;
  std::unique_ptr<HttpPort> port;
};

}  // namespace

Result<std::unique_ptr<HttpService>> make_http_service(runtime::KjPort& port,
                                                       runtime::Network& network,
                                                       const Endpoint& at, HttpPages pages,
                                                       const HttpLimits& limits,
                                                       MetricRegistry& metrics, const Logger& log) {
  auto service = std::make_unique<ServedPages>(std::move(pages), port.timer(), limits);
  auto opened = open_http_port(port, network, at, service->routes, {}, limits, metrics, log);
  if (!opened) return opened.error();
  service->port = std::move(*opened);
  return std::unique_ptr<HttpService>(std::move(service));
}

}  // namespace parley::api
