#include "base/address.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "base/parse_number.h"
#include "base/text.h"

namespace parley {
namespace {

constexpr std::size_t kNameMost = 253, kLabelMost = 63;

Error wrong(std::string_view text, const std::string& why) {
  return invalid("'" + std::string(text) + "' " + why);
}

bool all_digits(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

bool is_link_local(std::string_view address) {
  in6_addr v6{};
  return inet_pton(AF_INET6, std::string(address).c_str(), &v6) == 1 && IN6_IS_ADDR_LINKLOCAL(&v6);
}

bool is_label(std::string_view label) {
  const bool sized = !label.empty() && label.size() <= kLabelMost;
  return sized && std::all_of(label.begin(), label.end(), [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '_';
         });
}

// A name of the DNS or of the hosts file; a dot at its end, which keeps search domains away, stays.
Result<std::string> parse_name(std::string_view text) {
  std::string name = lower_case(text);
  if (name == "localhost" || name == "localhost.") return std::string("127.0.0.1");
  std::string_view rest = name;
  if (rest.ends_with('.')) rest.remove_suffix(1);
  bool sound = rest.size() <= kNameMost;
  std::string_view label;
  for (std::size_t at = 0; sound && at <= rest.size(); at += label.size() + 1) {
    label = rest.substr(at, rest.find('.', at) - at);
    sound = is_label(label);
  }
  if (!sound) return wrong(text, "is neither an address nor a name of a host");
  if (all_digits(label)) {
    return wrong(text, "is no IPv4 address: four numbers up to 255, without leading zeros");
  }
  return name;
}

Result<std::uint16_t> parse_port(std::string_view text, std::string_view digits) {
  if (digits.empty()) return wrong(text, "has no port after its ':'");
  const std::uint16_t port = parse_number<std::uint16_t>(digits).value_or(0);
  if (port == 0) {
    return wrong(text, "has the port '" + std::string(digits) + "'; ports are 1 to 65535");
  }
  return port;
}

struct Split {
  std::string_view host;
  std::optional<std::string_view> port;
};

Result<Split> split_port(std::string_view text) {
  if (text.starts_with('[')) {
    const auto end = text.find(']');
    if (end == std::string_view::npos) return wrong(text, "has a '[' without a ']'");
    const std::string_view rest = text.substr(end + 1);
    if (rest.empty()) return Split{text, std::nullopt};
    if (rest.front() != ':') return wrong(text, "has more than a port after its ']'");
    return Split{text.substr(0, end + 1), rest.substr(1)};
  }
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos) return Split{text, std::nullopt};
  const Split split{text.substr(0, colon), text.substr(colon + 1)};
  if (split.host.find(':') == std::string_view::npos) return split;
  // An IPv6 address without brackets: its end may be a port or its last group.
  const bool whole = canonical_address(text).has_value();
  const bool with_port = all_digits(*split.port) && canonical_address(split.host).has_value();
  if (whole && with_port) {
    return wrong(text, "can be read in two ways: write [" + std::string(split.host) +
                           "]:" + std::string(*split.port) + " or [" + std::string(text) + "]");
  }
  return with_port ? split : Split{text, std::nullopt};
}

}  // namespace

std::optional<std::string> canonical_address(std::string_view text) {
  const std::string address(text);
  if (text.find('\0') != std::string_view::npos) return std::nullopt;
  std::array<char, INET6_ADDRSTRLEN> out{};
  in_addr v4{};
  if (inet_pton(AF_INET, address.c_str(), &v4) == 1) return address;  // it has but one spelling
  in6_addr v6{};
  if (inet_pton(AF_INET6, address.c_str(), &v6) != 1) return std::nullopt;
  if (IN6_IS_ADDR_V4MAPPED(&v6)) return inet_ntop(AF_INET, &v6.s6_addr[12], out.data(), out.size());
  return inet_ntop(AF_INET6, &v6, out.data(), out.size());
}

Result<std::string> parse_host(std::string_view text) {
  std::string_view host = trimmed(text);
  const bool bracketed = host.size() >= 2 && host.front() == '[' && host.back() == ']';
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (host.empty()) return wrong(text, "names no host");
  if (host.find('/') != std::string_view::npos) {
    return wrong(text, "is a path or a URL: write only the host and the port");
  }
  if (host.find('%') != std::string_view::npos || is_link_local(host)) {
    return wrong(text, "is a link-local address, which others cannot use: give another one");
  }
  if (const auto address = canonical_address(host)) return *address;
  if (bracketed || host.find(':') != std::string_view::npos) {
    return wrong(text, "is no IPv6 address");
  }
  return parse_name(host);
}

Result<Endpoint> parse_place(std::string_view text, std::uint16_t usual_port) {
  const auto split = split_port(trimmed(text));
  if (!split) return split.error();
  auto host = parse_host(split->host);
  if (!host) return host.error();
  if (!split->port) {
    if (usual_port == 0) return wrong(text, "has no port");
    return Endpoint{std::move(*host), usual_port};
  }
  const auto port = parse_port(text, *split->port);
  if (!port) return port.error();
  return Endpoint{std::move(*host), *port};
}

Result<std::vector<Endpoint>> parse_places(std::string_view text, std::uint16_t usual_port) {
  std::vector<Endpoint> out;
  for (const std::string& one : split_list(text)) {
    auto place = parse_place(one, usual_port);
    if (!place) return place.error();
    if (std::find(out.begin(), out.end(), *place) == out.end()) out.push_back(std::move(*place));
  }
  return out;
}

bool is_wildcard_address(std::string_view address) {
  const auto canonical = canonical_address(address);
  return canonical == "0.0.0.0" || canonical == "::";
}

}  // namespace parley
