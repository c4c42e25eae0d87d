// What the method and the headers of a request to the HTTP API ask for.
#pragma once

#include <kj/compat/http.h>
#include <strings.h>

#include <optional>
#include <string>
#include <string_view>

#include "api/http/kv_request.h"
#include "api/http/paths.h"

namespace parley::api {

inline bool may_write(kj::HttpMethod method) {
  return method != kj::HttpMethod::GET && method != kj::HttpMethod::HEAD;
}

// nullopt: a batch.
inline std::optional<KvVerb> verb_of_method(kj::HttpMethod method, Resource resource) {
  switch (method) {
    case kj::HttpMethod::GET:
    case kj::HttpMethod::HEAD: return KvVerb::Get;
    case kj::HttpMethod::PUT: return KvVerb::Put;
    case kj::HttpMethod::DELETE: return KvVerb::Delete;
    case kj::HttpMethod::PATCH: return KvVerb::Patch;
    default: return resource == Resource::Key ? std::optional(KvVerb::Post) : std::nullopt;
  }
}

// These are not in KJ's table, which takes an empty header for none: the write would be carried out
// without its condition or context.
inline void note_precondition(kj::StringPtr name, kj::StringPtr value, KvHeaders& out) {
  const auto note = [&](const char* wanted, std::optional<std::string>& text) {
    if (strcasecmp(name.cStr(), wanted) != 0) return;
    (text ? text->append(",") : text.emplace()).append(value.begin(), value.size());
  };
  note("Parley-Context", out.context);
  note("Parley-At-Least", out.at_least);
  note("If-Match", out.if_match);
  note("If-None-Match", out.if_none_match);
  note("Parley-Fence", out.fence);
  note("Parley-First-Sent", out.first_sent);
  note("Parley-Retry-Age", out.retry_age);
}

}  // namespace parley::api
