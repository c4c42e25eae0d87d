// ConsoleRoutes: the console on the HTTP port.
//   GET  /console            the page; with ?login, a user who may not see it is challenged again
//   GET  /api/v1/cluster     JSON, as console.capnp says
//   GET  /api/v1/ring
//   GET  /api/v1/key?keyspace=NAME&key=PERCENT-ENCODED
//   POST /api/v1/fault       an order; console_gate.h says whose
#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <string>
#include <string_view>

#include "api/console/console.h"
#include "api/console/console_gate.h"
#include "api/console/visitor.h"
#include "api/http/http_reply.h"
#include "base/units.h"

namespace parley::api {

unsigned console_status(ErrorCode code);

class ConsoleRoutes {
 public:
  // Before `headers` is built. `token` empty: no orders are taken.
  ConsoleRoutes(Console& console, std::string token, AllowedHosts allowed_hosts, kj::Timer& timer,
                Duration body_timeout, kj::HttpHeaderTable::Builder& headers);

  static bool takes(std::string_view path);
  kj::Promise<HttpReply> answer(Visitor& visitor, kj::HttpMethod method, kj::StringPtr url,
                                const kj::HttpHeaders& headers, kj::AsyncInputStream& body);

 private:
  struct Request;
  kj::Promise<HttpReply> route(kj::HttpMethod method, std::string_view path,
                               const Request& request);
  kj::Promise<HttpReply> show_page(const Request& request);
  kj::Promise<HttpReply> cluster(const Request& request);
  kj::Promise<HttpReply> ring(const Request& request);
  kj::Promise<HttpReply> key(const Request& request);
  kj::Promise<HttpReply> order(const Request& request);
  std::string header(const kj::HttpHeaders& headers, kj::HttpHeaderId id) const;

  Console& console_;
  const std::string token_;
  const AllowedHosts allowed_hosts_;
  kj::Timer& timer_;
  const Duration body_timeout_;
  const kj::HttpHeaderId origin_, authorization_, if_none_match_;
};

}  // namespace parley::api
