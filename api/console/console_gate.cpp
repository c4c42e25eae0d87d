#include "api/console/console_gate.h"

#include "base/hash.h"
#include "base/text.h"

namespace parley::api {
namespace {

constexpr std::string_view kBearer = "bearer ";

bool is_json(std::string_view content_type) {
  constexpr std::string_view kJson = "application/json";
  return content_type == kJson || (content_type.substr(0, kJson.size()) == kJson &&
                                   content_type.find_first_of("; ") == kJson.size());
}

}  // namespace

std::optional<GateRefusal> refuse_to_show(const BrowserRequest& request,
                                          const AllowedHosts& allowed) {
  if (request.is_encrypted || is_safe_host(request.host) || is_allowed_host(request.host, allowed))
    return std::nullopt;
  return GateRefusal{403, "the console is served at a numeric address or localhost only" +
                              how_to_allow(request.host)};
}

std::optional<GateRefusal> refuse_to_obey(const BrowserRequest& request, std::string_view token,
                                          const AllowedHosts& allowed) {
  if (auto refused = refuse_to_show(request, allowed)) return refused;
  if (token.empty()) return GateRefusal{403, "this node was not started with --allow-faults"};
  const bool by_tls = request.origin == "https://" + request.host &&
                      (request.is_encrypted || is_allowed_host(request.host, allowed));
  if (!by_tls && (request.is_encrypted || request.origin != "http://" + request.host)) {
    return GateRefusal{403,
                       "an order must come from this console's own page, and a proxy has to pass "
                       "on the browser's Host with its port"};
  }
  if (!is_json(lower_case(request.content_type)))
    return GateRefusal{415, "an order is application/json"};
  if (request.is_encrypted) return std::nullopt;
  const std::string_view said = request.authorization;
  const bool bearer = lower_case(said.substr(0, kBearer.size())) == kBearer;
  if (bearer && equal_constant_time(said.substr(kBearer.size()), token)) return std::nullopt;
  return GateRefusal{401, std::string(bearer ? "this token is wrong: " : "") +
                              "an order needs the token of this node: see console-token in its "
                              "data directory"};
}

}  // namespace parley::api
