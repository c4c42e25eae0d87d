#include "api/http/http_reply.h"

#include <fmt/chrono.h>
#include <kj/compat/http.h>

#include <string_view>

namespace parley::api {
namespace {

// The names are English, since a node sets no locale.
kj::String http_date(WallTime now) {
  return kj::str(fmt::format("{:%a, %d %b %Y %T} GMT", fmt::gmtime(now.millis / 1000)));
}

}  // namespace

const char* status_text(unsigned status) {
  switch (status) {
    case 200: return "OK";
    case 300: return "Multiple Choices";
    case 302: return "Found";
    case 304: return "Not Modified";
    case 400: return "Bad Request";
    case 401: return "Unauthorized";
    case 403: return "Forbidden";
    case 404: return "Not Found";
    case 405: return "Method Not Allowed";
    case 408: return "Request Timeout";
    case 409: return "Conflict";
    case 412: return "Precondition Failed";
    case 413: return "Payload Too Large";
    case 414: return "URI Too Long";
    case 415: return "Unsupported Media Type";
    case 421: return "Misdirected Request";
    case 429: return "Too Many Requests";
    case 431: return "Request Header Fields Too Large";
    case 501: return "Not Implemented";
    case 503: return "Service Unavailable";
    case 504: return "Gateway Timeout";
    case 505: return "HTTP Version Not Supported";
    default: return "Internal Server Error";
  }
}

std::string reply_head(const HttpReply& reply, WallTime now) {
  static const kj::HttpHeaderTable table;
  kj::HttpHeaders headers(table);
  if (reply.status != 304 && !reply.stream)
    headers.set(kj::HttpHeaderId::CONTENT_LENGTH, kj::str(reply.body.size()));
  headers.set(kj::HttpHeaderId::CONTENT_TYPE, reply.type);
  headers.set(kj::HttpHeaderId::DATE, http_date(now));
  bool cached = false;
  for (const auto& [name, value] : reply.headers) {
    headers.add(name, kj::StringPtr(value.c_str(), value.size()));
    cached |= std::string_view(name) == "Cache-Control";
  }
  if (!cached) headers.add("Cache-Control", "no-store");
  return headers.serializeResponse(reply.status, status_text(reply.status)).cStr();
}

}  // namespace parley::api
