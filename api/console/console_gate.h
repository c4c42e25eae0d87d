// ConsoleGate: which requests of a browser are served. Pure.
//
// What a page of another site may make a browser send here must do no harm: Host must be safe
// (page_guard.h).
// An order must come from our own page (Origin), as JSON (so no form can send it), and know the
// token that only who may read this node's data directory can know.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/http/page_guard.h"

namespace parley::api {

struct BrowserRequest {
  std::string host, origin, content_type, authorization;
  // Then the browser has checked the name, and the login of an admin stands for the token.
  bool is_encrypted = false;
};

struct GateRefusal {
  unsigned status = 403;
  std::string text;  // one line
};

// For everything of the console.
std::optional<GateRefusal> refuse_to_show(const BrowserRequest& request,
                                          const AllowedHosts& allowed = {});
// For an order, besides. `token` empty: this node allows no faults.
std::optional<GateRefusal> refuse_to_obey(const BrowserRequest& request, std::string_view token,
                                          const AllowedHosts& allowed = {});

}  // namespace parley::api
