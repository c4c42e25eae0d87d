#include "api/http/http_port.h"

#include <map>
#include <vector>

#include <set>
#include "api/http/http_connection.h"
#include "base/log_pause.h"
#include "runtime/kj/kj_port.h"
#include "runtime/network.h"

namespace parley::api {
namespace {

class KjHttpPort final : public HttpPort, private kj::TaskSet::ErrorHandler {
 public:
  KjHttpPort(runtime::KjPort& port, HttpSite& site, const HttpPortNames& names,
             const HttpLimits& limits, const Logger& log, MetricRegistry& metrics)
      : site_(site),
        names_(names),
        limits_(limits),
        log_(log),
        timer_(port.timer()),
        clock_(port.clock()),
        displaced_(
            metrics, names.metric + "_connections_displaced_total",
            names.name + " connections closed for a new one: idle, or slow to send a request."),
        refused_(metrics, names.metric + "_connections_refused_total",
                 names.name + " connections turned away: no open one could give way."),
        failed_(metrics, names.metric + "_connections_failed_total",
                names.name + " connections that ended by an error other than the peer's leaving."),
        open_gauge_(metrics, names.metric + "_connections", names.name + " connections open now.",
                    [this] { return static_cast<double>(placed_.size()); }),
        requests_(metrics, names.metric + "_requests_total",
                  names.name + " requests understood, by status.", {"status"}),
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
  struct Visit {
    std::unique_ptr<HttpConnection> http;
    kj::Promise<void> served;
  };

  void accept(std::unique_ptr<runtime::Connection> connection) {
    const std::string host = connection->remote().address;
    const std::uint64_t id = ++visits_begun_;
    const auto login = connection->login_state();
    if (runtime::is_stranger(login)) {
      login->take_place = [this, id, remote = connection->remote()] {
        return take_place(id, remote);
      };
      login->on_limit = [this, &to = *connection](const char* why) { refuse_head(to, why); };
    } else if (!take_place(id, connection->remote())) {
      return turn_away(*connection);
    }
    runtime::KjStreamLimits stream_limits;
    stream_limits.capnp_frames = false;
    stream_limits.buffered_bytes_most = 128_KiB;
    stream_limits.write_stall_most = limits_.request_timeout;
    const auto taken = std::make_shared<runtime::TakenBytes>();
    stream_limits.on_taken = [taken](const runtime::TakenBytes& bytes) { *taken = bytes; };
    runtime::Connection& wire = *connection;
    auto http = std::make_unique<HttpConnection>(
        HttpConnection::World{site_, limits_, timer_, clock_, requests_},
        runtime::kj_stream(std::move(connection), stream_limits), host, login, taken);
    wire.count_buffers([&user = *http] { return user.buffer_bytes(); });
    auto served = http->serve()
                      .then([this, id] { forget(id); },
                            [this, id](kj::Exception&& exception) {
                              if (exception.getType() != kj::Exception::Type::DISCONNECTED)
                                failed_.add();
                              forget(id);
                            })
                      .eagerlyEvaluate(nullptr);
    visits_.emplace(id, Visit{std::move(http), kj::mv(served)});
  }

  // A promise cannot be destroyed inside itself.
  void forget(std::uint64_t id) {
    tasks_.add(kj::evalLater([this, id] { end(id); }));
  }

  bool make_room(const std::string& host) {
    const Instant now = clock_.now();
    std::vector<Guest> guests;
    guests.reserve(visits_.size());
    for (const auto id : placed_) guests.push_back(visits_.at(id).http->as_guest(id, now));
    const auto id = who_gives_way(guests, host, now, kQuietAtOnce);
    if (!id) return false;
    end(*id);
    displaced_.add();
    return true;
  }

  bool take_place(std::uint64_t id, const Endpoint& remote) {
    if (placed_.size() < limits_.connections_most || make_room(remote.address))
      return placed_.insert(id).second;
    refused_.add();
    if (const auto times = refusals_.count(clock_.now())) {
      log_.warn("http.no_place", {{"port", names_.name},
                                  {"from", remote},
                                  {"times", *times},
                                  {"connections", placed_.size()}});
    }
    return false;
  }

  void end(std::uint64_t id) {
    placed_.erase(id);
    visits_.erase(id);
  }

  void turn_away(runtime::Connection& connection) {
    HttpReply reply = site_.refusal(HttpTrouble::NoPlace);
    reply.headers = {{"Connection", "close"}, {"Retry-After", "1"}};
    site_.add_common_headers(reply);
    connection.send(reply_head(reply, clock_.wall()) + reply.body);
  }

  // No body is kept before a login, so it is the head that is too long.
  void refuse_head(runtime::Connection& connection, const std::string& why) {
    HttpReply reply = site_.malformed(
        431,
        why + ": shorten the URL and the headers, or begin the connection with a shorter request");
    requests_.with({std::to_string(reply.status)}).add();
    reply.headers.emplace_back("Connection", "close");
    site_.add_common_headers(reply);
    connection.send(reply_head(reply, clock_.wall()) + reply.body);
  }

  void taskFailed(kj::Exception&&) override { failed_.add(); }

  HttpSite& site_;
  const HttpPortNames names_;
  const HttpLimits limits_;
  const Logger log_;
  kj::Timer& timer_;
  const runtime::Clock& clock_;
  LogPause refusals_;
  Counter displaced_, refused_, failed_;
  Gauge open_gauge_;
  MetricFamily<Counter> requests_;
  std::map<std::uint64_t, Visit> visits_;
  std::set<std::uint64_t> placed_;  // all visits but those of strangers
  std::uint64_t visits_begun_ = 0;
  kj::TaskSet tasks_;
  std::unique_ptr<runtime::Listener> listener_;  // dies first: no connection comes after
};

}  // namespace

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
