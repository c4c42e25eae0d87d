// HttpPort: a port that speaks HTTP, with its own limits on connections, and a site behind it.
// After a request whose body was not read whole the connection closes, whatever was answered. So it
// does after a malformed request.
#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "api/http/http_reply.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/result.h"
#include "base/units.h"
#include "runtime/tls/login_state.h"

namespace parley::runtime {
class KjPort;
class Network;
}  // namespace parley::runtime

namespace parley::api {

struct HttpLimits {
  // For one more the connection is closed that has been idle or slow to send for longest; if there
  // is none, the new one is told so, and counted.
  std::size_t connections_most = 64;
  Duration request_timeout = 5s;  // for the head of a request, and for an answer that is not read
  Duration idle_timeout = 60s;    // between requests; longer than a usual scrape interval
  // A connection without a first request keeps its place for kFirstRequestMost. False where a new
  // one has to find room beside any crowd of silent ones.
  bool newcomers_stay = false;
  // The timeout of a head, if it is not `request_timeout`. That of a connection's first request
  // counts from the accept, and that of a later one from its first byte.
  std::function<Duration(bool is_first)> head_timeout = {};
};

// What the port answers by itself.
enum class HttpTrouble : std::uint8_t { UnknownMethod, Failed, NoPlace };

class HttpSite {
 public:
  virtual ~HttpSite() = default;
  std::string asked_from;  // the address of whoever sends the request that answer() is given
  runtime::LoginStatePtr asked_over;  // and its connection
  // How long that request has waited for the loop, since it came or the one before it was answered.
  Duration asked_after{};
  Instant asked_at = Instant::max();  // when its head had reached this machine
  // Of the names that the site has added to its own table.
  virtual const kj::HttpHeaderTable& header_table() const = 0;
  virtual kj::Promise<HttpReply> answer(kj::HttpMethod method, kj::StringPtr url,
                                        const kj::HttpHeaders& headers,
                                        kj::AsyncInputStream& body) = 0;
  virtual HttpReply refusal(HttpTrouble trouble) const = 0;
  // For a request that breaks the rules of HTTP, or whose head is late. Nothing of it is done.
  virtual HttpReply malformed(unsigned status, const std::string& why) const = 0;
  // Adds the headers that every answer has, just before it is sent.
  virtual void add_common_headers(HttpReply& /*reply*/) const {}
};

// Metrics are called `metric`_requests_total and so on; `name` is what their help says.
struct HttpPortNames {
  std::string metric = "http", name = "HTTP";
};

// Destroying it stops listening and ends every connection.
class HttpPort {
 public:
  virtual ~HttpPort() = default;
  virtual std::size_t connections() const = 0;
  // Those that are open go on.
  virtual void stop_listening() = 0;
};

// Loop thread only; all references must outlive it. Error InvalidArgument when the address cannot
// be bound.
Result<std::unique_ptr<HttpPort>> open_http_port(runtime::KjPort& port, runtime::Network& network,
                                                 const Endpoint& at, HttpSite& site,
                                                 const HttpPortNames& names,
                                                 const HttpLimits& limits, MetricRegistry& metrics,
                                                 const Logger& log = {});

}  // namespace parley::api
