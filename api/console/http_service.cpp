#include "api/console/http_service.h"

#include <string_view>

#include "api/console/console_routes.h"
#include "api/http/query.h"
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
    Visitor visitor(pages_.access, asked_over, headers);
    if (console_ && ConsoleRoutes::takes(path_of(url))) {
      return console_->answer(visitor, method, url, headers, body);
    }
    if (method != kj::HttpMethod::GET && method != kj::HttpMethod::HEAD) {
      return refusal(HttpTrouble::UnknownMethod);
    }
    const bool empty = body.tryGetLength().orDefault(1) == 0;
    if (!empty) return text(413, "no such request takes a body\n");
    return page(visitor, path_of(url), query_of({url.begin(), url.size()}));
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
  using Page = kj::Promise<HttpReply>;

  static HttpReply text(unsigned status, std::string body) {
    HttpReply reply;
    reply.status = status;
    reply.body = std::move(body);
    return reply;
  }

  static HttpReply denial(const Visitor& visitor, const Error& error) {
    HttpReply reply = text(console_status(error.code), error.message + "\n");
    add_challenge(reply, visitor.is_encrypted());
    return reply;
  }

  Page page(Visitor& visitor, std::string_view path, std::string_view query) const {
    struct Route {
      Right right;
      std::string_view path;
      Page (Routes::*answer)(Visitor&, std::string_view query) const;
    };
    static constexpr Route kRoutes[] = {{Right::Observe, "/metrics", &Routes::metrics},
                                        {Right::None, "/healthz", &Routes::health},
                                        {Right::None, "/readyz", &Routes::readiness},
                                        {Right::None, "/", &Routes::index},
                                        {Right::None, "/console/", &Routes::up_to_console}};
    for (const Route& route : kRoutes) {
      if (route.path != path) continue;
      const Status allowed = visitor.authorize(route.right);
      if (!allowed) return denial(visitor, allowed.error());
      return (this->*route.answer)(visitor, query);
    }
    return text(404, "no such page; try /console /metrics /healthz /readyz\n");
  }

  Page metrics(Visitor&, std::string_view) const {
    return HttpReply{200, kPrometheusText, pages_.metrics()};
  }
  Page health(Visitor&, std::string_view) const { return text(200, "ok\n"); }

  // Other parameters are ignored, since some monitors add their own.
  Page readiness(Visitor& visitor, std::string_view query) const {
    std::string rest(query);
    const auto level = take_parameter(rest, "level"), keyspace = take_parameter(rest, "keyspace"),
               purpose = take_parameter(rest, "for");
    for (const auto* one : {&level, &keyspace, &purpose}) {
      if (!*one) return malformed(400, one->error().message);
    }
    if (!purpose->empty() && *purpose != "writes") return malformed(400, "for takes only 'writes'");
    if (const auto reason = pages_.not_ready())
      return verdict(Error{ErrorCode::NotReady, *reason}, visitor.may_observe());
    const bool is_for_writes = !purpose->empty() && pages_.probe_writes;
    if (!is_for_writes && (level->empty() || !pages_.probe_level)) return verdict(Done{}, false);
    // Strangers are not told which keyspaces exist.
    const Status allowed = visitor.authorize(keyspace->empty() ? Right::None : Right::Observe);
    if (!allowed) return denial(visitor, allowed.error());
    const std::string name = keyspace->empty() ? "default" : *keyspace;
    if (!is_for_writes) {
      const Status met = pages_.probe_level(name, *level);
      return verdict(met, !met && visitor.may_observe());
    }
    const bool may_observe = visitor.may_observe();
    auto pair = kj::newPromiseAndFulfiller<HttpReply>();
    const auto reply =
        std::make_shared<kj::Own<kj::PromiseFulfiller<HttpReply>>>(kj::mv(pair.fulfiller));
    pages_.probe_writes(name, *level, [reply, may_observe](const Status& met) {
      (*reply)->fulfill(verdict(met, may_observe));
    });
    return kj::mv(pair.promise);
  }

  static HttpReply verdict(const Status& met, bool may_observe) {
    if (met) return text(200, "ready\n");
    const Error& error = met.error();
    if (error.code == ErrorCode::InvalidArgument) return text(400, error.message + "\n");
    return text(503, may_observe ? error.message + "\n" : "not ready\n");
  }

  Page index(Visitor&, std::string_view) const {
    if (!console_) return text(200, "parley: /metrics /healthz /readyz\n");
    return to_console("console");
  }
  Page up_to_console(Visitor& visitor, std::string_view query) const {
    return console_ ? to_console("../console") : index(visitor, query);
  }
  // The place is relative, since a proxy may serve this port below a path.
  static HttpReply to_console(const char* place) {
    HttpReply reply = text(302, "parley: /console /metrics /healthz /readyz\n");
    reply.headers.emplace_back("Location", place);
    return reply;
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
