// HttpApi: keys and values over HTTP, for programs in any language, by the same Coordinator as the
// client port. docs/use/http-api.md tells what is served. A driver; loop thread only, with a KjPort
// on it.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "api/admin/cluster_admin.h"
#include "api/http/http_port.h"
#include "api/http/page_guard.h"
#include "api/kv/access.h"
#include "base/log.h"
#include "base/metric.h"
#include "runtime/kj/kj_port.h"
#include "runtime/network.h"

namespace parley::api {

// A POST to this path makes a node give up a port that nobody asked it to use.
inline constexpr const char* kGiveUpPath = "/v1/give-up-port";

struct HttpApiTerms {
  std::size_t connections_most = 256;
  std::function<std::size_t()> value_bytes_most;
  // The port was given up, and those that are connected are served on. Empty: it is not, since
  // somebody asked for it.
  std::function<void()> given_up = {};
  AllowedHosts allowed_hosts = {};
  // How long a request waits before it is read from its socket. Empty: not at all.
  std::function<Duration()> socket_wait = {};
};

class HttpApi {
 public:
  virtual ~HttpApi() = default;  // ends every connection
  // New requests, and those whose body is still coming, are answered that this node is stopping.
  virtual void drain() = 0;
  virtual std::size_t requests_under_way() const = 0;
};

// All references outlive it. Error InvalidArgument when the address cannot be bound.
Result<std::unique_ptr<HttpApi>> open_http_api(const Endpoint& at, KvWorld world,
                                               ClusterAdmin& admin, const HttpApiTerms& terms,
                                               runtime::KjPort& port, runtime::Network& network,
                                               const Logger& log, MetricRegistry& metrics);

}  // namespace parley::api
