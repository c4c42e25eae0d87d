// What tells that a page in a browser has sent a request. Pure.
//
// Names can be rebound to our address by whoever owns them, and then a page of theirs counts as
// ours; numbers cannot.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace parley::api {

// A numeric address or localhost, with a port or without.
bool is_safe_host(std::string_view host);
// That, or a name that nobody can own outside of the local network: "db1", "db1.internal".
bool is_local_host(std::string_view host);

// Names for which the operator vouches, as host_name() gives them.
using AllowedHosts = std::vector<std::string>;
bool is_allowed_host(std::string_view host, const AllowedHosts& allowed);
// "db.example.com" for "DB.example.com.:8080". Empty: it is no name.
std::string host_name(std::string_view host);
// What the refusal of this host ends with.
std::string how_to_allow(std::string_view host);

// As the headers say it; empty: there is none.
struct PageSigns {
  std::string host, origin, fetch_site;
  bool is_encrypted = false;  // then a browser has checked the name against our certificate
};
// Why it is refused: one line. Programs send no such signs, and browsers let no page hide them.
// `names`: local ones will do.
std::optional<std::string> refuse_pages(const PageSigns& signs, bool names,
                                        const AllowedHosts& allowed = {});

}  // namespace parley::api
