#include "api/http/page_guard.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "base/text.h"

namespace parley::api {
namespace {

// Without the port; the brackets of an IPv6 address stay.
std::string_view without_port(std::string_view host) {
  const auto bracket = host.rfind(']');
  const auto colon = host.rfind(':');
  if (colon == host.npos || (bracket != host.npos && colon < bracket)) return host;
  const std::string_view port = host.substr(colon + 1);
  const bool digits = !port.empty() && port.find_first_not_of("0123456789") == port.npos;
  return digits ? host.substr(0, colon) : std::string_view{};
}

}  // namespace

bool is_safe_host(std::string_view host) {
  const std::string name = lower_case(without_port(host));
  if (name == "localhost") return true;
  in_addr v4{};
  if (inet_pton(AF_INET, name.c_str(), &v4) == 1) return true;
  if (name.size() < 2 || name.front() != '[' || name.back() != ']') return false;
  in6_addr v6{};
  return inet_pton(AF_INET6, name.substr(1, name.size() - 2).c_str(), &v6) == 1;
}

std::string host_name(std::string_view host) {
  constexpr std::size_t kMaxNameBytes = 253;
  std::string name = lower_case(without_port(host));
  if (name.ends_with('.')) name.pop_back();
  const bool plain = name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") == name.npos;
  return plain && name.size() <= kMaxNameBytes && !name.starts_with('.') ? name : "";
}

bool is_allowed_host(std::string_view host, const AllowedHosts& allowed) {
  return std::find(allowed.begin(), allowed.end(), host_name(host)) != allowed.end();
}

std::string how_to_allow(std::string_view host) {
  const std::string name = host_name(host);
  return name.empty() ? "" : "; if this name is yours, start parleyd with --allowed-hosts " + name;
}

bool is_local_host(std::string_view host) {
  if (is_safe_host(host)) return true;
  // Of the names with a dot, those that no registry gives away.
  constexpr std::array<std::string_view, 4> kLocal = {".localhost", ".internal", ".local",
                                                      ".home.arpa"};
  const std::string name = host_name(host);
  // With a dot at its end, even a single word is a public name.
  if (name.empty() || without_port(host).ends_with('.')) return false;
  return name.find('.') == name.npos ||
         std::any_of(kLocal.begin(), kLocal.end(),
                     [&name](std::string_view end) { return name.ends_with(end); });
}

std::optional<std::string> refuse_pages(const PageSigns& signs, bool names,
                                        const AllowedHosts& allowed) {
  if (!signs.origin.empty() || (!signs.fetch_site.empty() && signs.fetch_site != "none")) {
    return "pages in a browser are not served here: let your own server ask";
  }
  if (names ? is_local_host(signs.host) : is_safe_host(signs.host)) return std::nullopt;
  if (signs.is_encrypted || is_allowed_host(signs.host, allowed)) return std::nullopt;
  return std::string("Host must be a numeric address") +
         (names ? ", localhost, or a name without a dot or under .internal or .local"
                : " or localhost") +
         how_to_allow(signs.host);
}

}  // namespace parley::api
