// The request line and the headers of a request, as RFC 9112 has them. Pure.
#pragma once

#include <kj/compat/http.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace parley::api {

struct HeadError {
  unsigned status = 400;
  std::string why = "this is not HTTP";
};

struct RequestHead {
  std::optional<kj::HttpMethod> method;         // nullopt: an unknown one
  std::string target;                           // path and query, also of an absolute target
  std::optional<std::uint64_t> body_bytes = 0;  // nullopt: the body comes in chunks
  bool is_http_1_0 = false;
  bool keeps_alive = false;  // another request may follow
  bool expects_continue = false;
  std::optional<HeadError> error;
};

// `text` ends with the empty line. `headers` is empty, and gets a copy of the headers.
RequestHead read_request_head(std::string_view text, kj::HttpHeaders& headers);

// The items of all headers with this name, in lower case.
std::vector<std::string> header_items(const kj::HttpHeaders& headers, const char* name);

}  // namespace parley::api
