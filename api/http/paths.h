// The paths of the HTTP API, and the methods that they take. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "api/http/http_reply.h"

namespace parley::api {

inline constexpr std::string_view kStatusPath = "/v1/status";

// The result is "default" for "/v1/default:watch". No name of a keyspace has a colon.
std::optional<std::string> keyspace_before(std::string_view suffix, std::string_view target);
// The methods are listed as in the header Allow.
std::string methods_of(std::string_view target);
HttpReply wrong_method(const std::string& taken);

}  // namespace parley::api
