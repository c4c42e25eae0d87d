#include "api/http/http_port.h"

#include <capnp/common.h>
#include <kj/compat/http.h>
#include <kj/debug.h>
#include <strings.h>

#include <map>
#include <optional>
#include <string_view>

#include "api/server/connection_room.h"
#include "base/log_pause.h"
#include "runtime/first_bytes.h"
#include "runtime/kj/kj_port.h"
#include "runtime/network.h"

namespace parley::api {

namespace {

kj::Duration kj_duration(Duration d) { return d.count() * kj::NANOSECONDS; }

// kj-http does not look at a request's "Connection: close" by itself.
bool asks_to_close(const kj::HttpHeaders& headers) {
  KJ_IF_MAYBE (value, headers.get(kj::HttpHeaderId::CONNECTION)) {
    return strcasecmp(value->cStr(), "close") == 0;
  }
  return false;
}

// Announced in whatever way; what it is, or how long, is not believed: a body that is not read, or
// that kj-http before 1.4 measures wrongly, would else be taken for the next request.
bool brings_body(const kj::HttpHeaders& headers) {
  KJ_IF_MAYBE (length, headers.get(kj::HttpHeaderId::CONTENT_LENGTH)) {
    if (*length != "0") return true;
  }
  return headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr;
}

// A length that every reader takes for the same: what is read as such a body ends where it says.
bool measures_body(const kj::HttpHeaders& headers) {
  constexpr std::size_t kDigitsMost = 15;
  if (headers.get(kj::HttpHeaderId::TRANSFER_ENCODING) != nullptr) return false;
  KJ_IF_MAYBE (length, headers.get(kj::HttpHeaderId::CONTENT_LENGTH)) {
    const std::string_view text(length->begin(), length->size());
    return text.size() <= kDigitsMost && text.find_first_not_of("0123456789") == text.npos;
  }
  return true;
}

// A client of another port's protocol, or of TLS. A method is of letters; blank lines may precede
// it.
bool is_no_http(const Bytes& first) {
  const char c = first.empty() ? 'G' : first.front();
  return c != '\r' && c != '\n' && (c < 'A' || c > 'Z');
}

// What the site was asked may have been done. Where kj-http fails by itself, the request was none.
constexpr const char* kSiteFailed = "the site failed";

// The site as kj-http sees it.
class Answers final : public kj::HttpService, public kj::HttpServerCallbacks {
 public:
  Answers(HttpSite& site, const HttpPortNames& names, MetricRegistry& metrics)
      : site_(site),
        requests_(metrics, names.metric + "_requests_total",
                  names.name + " requests understood, by status.", {"status"}) {}

  kj::Promise<void> request(kj::HttpMethod method, kj::StringPtr url,
                            const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                            Response& response) override {
    const bool close_after = asks_to_close(headers);
    const bool brings = brings_body(headers), measured = measures_body(headers);
    return kj::evalNow([&] { return site_.answer(method, url, headers, body); })
        .then([this, &response, close_after, brings, measured](HttpReply&& reply) {
          const bool left = brings && !(measured && reply.took_body);
          const bool ends = close_after || left || reply.is_last;
          return finish(kj::mv(reply), response, ends);
        })
        .catch_([](kj::Exception&& exception) -> kj::Promise<void> {
          if (exception.getType() == kj::Exception::Type::DISCONNECTED) return kj::mv(exception);
          return kj::Exception(exception.getType(), __FILE__, __LINE__, kj::str(kSiteFailed));
        });
  }

  void asked_from(const std::string& host) { site_.asked_from = host; }

  // Asked inside response.send(), of which connection is not said.
  bool shouldClose() override { return close_this_; }

  kj::Promise<void> refuse(HttpTrouble trouble, Response& response) {
    return answer(site_.refusal(trouble), response, false);
  }

#if CAPNP_VERSION >= 1000000
  kj::Promise<void> refuse_tunnel(ConnectResponse& response) {
    close_this_ = false;
    return answer(site_.refusal(HttpTrouble::UnknownMethod),
                  [&response](auto&&... head) { return response.reject(head...); });
  }
#endif

 private:
  kj::Promise<void> finish(HttpReply reply, Response& response, bool close_after) {
    auto written = answer(std::move(reply), response, close_after);
    if (!close_after) return written;
    // kj-http 0.9.2 says "Connection: close" and stays open. A failure after the response was sent
    // makes every version flush and close.
    return written.then([]() -> kj::Promise<void> {
      return KJ_EXCEPTION(DISCONNECTED, "closed after the answer");
    });
  }

  kj::Promise<void> answer(HttpReply reply, Response& response, bool close_after) {
    close_this_ = close_after;
    return answer(std::move(reply), [&response](auto&&... head) { return response.send(head...); });
  }

  template <typename Send>
  kj::Promise<void> answer(HttpReply reply, const Send& send) {
    requests_.with({std::to_string(reply.status)}).add();
    kj::HttpHeaders headers(site_.header_table());
    headers.set(kj::HttpHeaderId::CONTENT_TYPE, reply.type);
    bool cached = false;
    for (const auto& [name, value] : reply.headers) {
      headers.add(name, kj::StringPtr(value.c_str(), value.size()));
      cached |= std::string_view(name) == "Cache-Control";
    }
    if (!cached) headers.add("Cache-Control", "no-store");
    auto sent = kj::heap<HttpReply>(std::move(reply));
    auto out = send(sent->status, status_text(sent->status), headers, sent->body.size());
    auto written = out->write(sent->body.data(), sent->body.size());
    return written.attach(kj::mv(out), kj::mv(sent));
  }

  HttpSite& site_;
  MetricFamily<Counter> requests_;
  bool close_this_ = false;
};

// Answers without the exception texts that kj-http would show to strangers; after any of these it
// closes the connection by itself.
class Errors final : public kj::HttpServerErrorHandler {
 public:
  explicit Errors(Answers& answers) : answers_(answers) {}
  kj::Promise<void> handleClientProtocolError(kj::HttpHeaders::ProtocolError error,
                                              kj::HttpService::Response& response) override {
    // kj-http calls all that begins with no known method 501, garbage included.
    const std::string_view raw(error.rawContent.begin(), error.rawContent.size());
    if (error.statusCode == 501 && raw.find(" HTTP/1.") != raw.npos) {
      return answers_.refuse(HttpTrouble::UnknownMethod, response);
    }
    return answers_.refuse(HttpTrouble::NoHttp, response);
  }
  kj::Promise<void> handleApplicationError(
      kj::Exception exception, kj::Maybe<kj::HttpService::Response&> response) override {
    if (exception.getType() == kj::Exception::Type::DISCONNECTED) return kj::READY_NOW;
    KJ_IF_MAYBE (open, response) {
      const bool was_asked = exception.getDescription() == kSiteFailed;
      return answers_.refuse(was_asked ? HttpTrouble::Failed : HttpTrouble::NoHttp, *open);
    }
    return kj::READY_NOW;
  }

 private:
  Answers& answers_;
};

// Nothing of a request begins before its body is there. If a piece of it takes longer than this,
// its connection may be closed for a new one.
constexpr Duration kPieceMost = 2s;  // longer than curl waits before it sends a body

struct Activity {
  bool is_busy(Instant now) const {
    return requests > 0 && (bodies_awaited == 0 || now - quiet_since < kPieceMost);
  }
  std::string host;
  Instant quiet_since{};  // or since when less than a piece has come
  bool has_asked = false;
  std::size_t requests = 0;  // under way
  std::size_t bodies_awaited = 0;
  std::size_t piece = 0;  // what has come of it
};

Instant now_of(kj::Timer& timer) {
  return Instant(Duration((timer.now() - kj::origin<kj::TimePoint>()) / kj::NANOSECONDS));
}

// The body of a request: notes how fast it comes.
class HeardBody final : public kj::AsyncInputStream {
 public:
  HeardBody(kj::AsyncInputStream& body, kj::Timer& timer, std::shared_ptr<Activity> activity)
      : body_(body), timer_(timer), activity_(std::move(activity)) {}
  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t least, std::size_t most) override {
    ++activity_->bodies_awaited;
    return body_.tryRead(buffer, least, most)
        .then([activity = activity_, &timer = timer_](std::size_t got) {
          activity->piece += got;
          if (activity->piece >= kPieceLeast) {
            activity->piece = 0;
            activity->quiet_since = now_of(timer);
          }
          return got;
        })
        .attach(kj::defer([activity = activity_] { --activity->bodies_awaited; }));
  }
  kj::Maybe<std::uint64_t> tryGetLength() override { return body_.tryGetLength(); }

 private:
  kj::AsyncInputStream& body_;
  kj::Timer& timer_;
  const std::shared_ptr<Activity> activity_;
};

// The answers, for one connection: notes whether it has something under way.
class Attended final : public kj::HttpService {
 public:
  Attended(Answers& answers, kj::Timer& timer, std::shared_ptr<Activity> activity)
      : answers_(answers), timer_(timer), activity_(std::move(activity)) {}
  kj::Promise<void> request(kj::HttpMethod method, kj::StringPtr url,
                            const kj::HttpHeaders& headers, kj::AsyncInputStream& body,
                            Response& response) override {
    activity_->has_asked = true;
    ++activity_->requests;
    activity_->quiet_since = now_of(timer_);
    activity_->piece = 0;
    answers_.asked_from(activity_->host);
    auto heard = kj::heap<HeardBody>(body, timer_, activity_);
    auto answered = answers_.request(method, url, headers, *heard, response);
    return answered.attach(kj::mv(heard), kj::defer([activity = activity_, &timer = timer_] {
                             --activity->requests;
                             activity->quiet_since = now_of(timer);
                           }));
  }
#if CAPNP_VERSION >= 1000000
  // Older versions ask for such a tunnel as for any page.
  kj::Promise<void> connect(kj::StringPtr, const kj::HttpHeaders&, kj::AsyncIoStream&,
                            ConnectResponse& response, kj::HttpConnectSettings) override {
    return answers_.refuse_tunnel(response);
  }
#endif

 private:
  Answers& answers_;
  kj::Timer& timer_;
  const std::shared_ptr<Activity> activity_;
};

class KjHttpPort final : public HttpPort, private kj::TaskSet::ErrorHandler {
 public:
  KjHttpPort(runtime::KjPort& port, HttpSite& site, const HttpPortNames& names,
             const HttpLimits& limits, const Logger& log, MetricRegistry& metrics)
      : site_(site),
        names_(names),
        limits_(limits),
        log_(log),
        timer_(port.timer()),
        displaced_(
            metrics, names.metric + "_connections_displaced_total",
            names.name + " connections closed for a new one: idle, or slow to send a request."),
        refused_(metrics, names.metric + "_connections_refused_total",
                 names.name + " connections turned away: no open one could give way."),
        failed_(metrics, names.metric + "_connections_failed_total",
                names.name + " connections that ended by an error other than the peer's leaving."),
        open_gauge_(metrics, names.metric + "_connections", names.name + " connections open now.",
                    [this] { return static_cast<double>(visits_.size()); }),
        answers_(site, names, metrics),
        errors_(answers_),
        server_(
            port.timer(), site.header_table(),
            [this](kj::AsyncIoStream&) -> kj::Own<kj::HttpService> {
              return kj::heap<Attended>(answers_, timer_, coming_);
            },
            settings()),
        tasks_(*this) {}
  // KJ's members may throw from destructors; here that could only be a bug.
  ~KjHttpPort() noexcept override = default;

  Status listen(runtime::Network& network, const Endpoint& at) {
    auto listener = network.listen(
        at, [this](std::unique_ptr<runtime::Connection> c) { accept(std::move(c)); });
    if (!listener) return listener.error();
    listener_ = std::move(*listener);
    return Done{};
  }

  std::size_t connections() const override { return visits_.size(); }
  void stop_listening() override { listener_.reset(); }

 private:
  kj::HttpServerSettings settings() {
    kj::HttpServerSettings s;
    s.headerTimeout = kj_duration(limits_.request_timeout);
    s.pipelineTimeout = kj_duration(limits_.idle_timeout);
    s.errorHandler = errors_;
    s.callbacks = answers_;
    return s;
  }

  struct Visit {
    std::shared_ptr<Activity> activity;
    kj::Promise<void> served;
  };

  void accept(std::unique_ptr<runtime::Connection> connection) {
    const std::string host = connection->remote().address;
    if (visits_.size() >= limits_.connections_most && !make_room(host)) {
      return turn_away(*connection);
    }
    runtime::KjStreamLimits stream_limits;
    stream_limits.capnp_frames = false;
    stream_limits.buffered_bytes_most = 128_KiB;
    stream_limits.write_stall_most = limits_.request_timeout;
    coming_ = std::make_shared<Activity>(Activity{host, now_of(timer_)});
    const std::uint64_t id = ++visits_begun_;
    // What cannot become HTTP is answered now, not when its head is overdue.
    connection = runtime::with_first_bytes(std::move(connection), [](Bytes& first) {
      if (is_no_http(first)) first += "\r\n\r\n";
    });
    auto served = server_.listenHttp(runtime::kj_stream(std::move(connection), stream_limits))
                      .then([this, id] { forget(id); },
                            [this, id](kj::Exception&& exception) {
                              if (exception.getType() != kj::Exception::Type::DISCONNECTED)
                                failed_.add();
                              forget(id);
                            })
                      .eagerlyEvaluate(nullptr);
    visits_.emplace(id, Visit{std::move(coming_), kj::mv(served)});
  }

  // A promise cannot be destroyed inside itself.
  void forget(std::uint64_t id) {
    tasks_.add(kj::evalLater([this, id] { visits_.erase(id); }));
  }

  bool make_room(const std::string& host) {
    const Instant now = now_of(timer_);
    std::vector<Guest> guests;
    for (const auto& [id, visit] : visits_) {
      const Activity& activity = *visit.activity;
      guests.push_back({id, activity.host, activity.quiet_since, activity.is_busy(now),
                        activity.has_asked || !limits_.newcomers_stay});
    }
    const auto id = who_gives_way(guests, host, now, kQuietAtOnce);
    if (!id) return false;
    visits_.erase(*id);
    displaced_.add();
    return true;
  }

  void turn_away(runtime::Connection& connection) {
    refused_.add();
    const HttpReply reply = site_.refusal(HttpTrouble::NoPlace);
    connection.send(
        "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: 1\r\n"
        "Content-Type: " +
        std::string(reply.type) + "\r\nContent-Length: " + std::to_string(reply.body.size()) +
        "\r\n\r\n" + reply.body);
    if (const auto times = refusals_.count(now_of(timer_))) {
      log_.warn("http.no_place", {{"port", names_.name},
                                  {"from", connection.remote()},
                                  {"times", *times},
                                  {"connections", visits_.size()}});
    }
  }

  void taskFailed(kj::Exception&&) override { failed_.add(); }

  const HttpSite& site_;
  const HttpPortNames names_;
  const HttpLimits limits_;
  const Logger log_;
  kj::Timer& timer_;
  LogPause refusals_;
  Counter displaced_, refused_, failed_;
  Gauge open_gauge_;
  Answers answers_;
  Errors errors_;
  kj::HttpServer server_;
  std::shared_ptr<Activity> coming_;  // of the connection that the server is being given
  std::map<std::uint64_t, Visit> visits_;
  std::uint64_t visits_begun_ = 0;
  kj::TaskSet tasks_;
  std::unique_ptr<runtime::Listener> listener_;  // dies first: no connection comes after
};

}  // namespace

const char* status_text(unsigned status) {
  switch (status) {
    case 200: return "OK";
    case 300: return "Multiple Choices";
    case 302: return "Found";
    case 304: return "Not Modified";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 413: return "Payload Too Large";
    case 415: return "Unsupported Media Type";
    case 429: return "Too Many Requests";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    default: return "Internal Server Error";
  }
}

Result<std::unique_ptr<HttpPort>> open_http_port(runtime::KjPort& port, runtime::Network& network,
                                                 const Endpoint& at, HttpSite& site,
                                                 const HttpPortNames& names,
                                                 const HttpLimits& limits, MetricRegistry& metrics,
                                                 const Logger& log) {
  auto opened = std::make_unique<KjHttpPort>(port, site, names, limits, log, metrics);
  const Status listening = opened->listen(network, at);
  if (!listening) return listening.error();
  return std::unique_ptr<HttpPort>(std::move(opened));
}

}  // namespace parley::api
