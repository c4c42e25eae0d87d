// The paths of the HTTP API, and the methods that they take. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/http/http_reply.h"

namespace parley::api {

enum class Resource : std::uint8_t {
  Key,          // /v1/KEYSPACE/KEY, and every path that is none of the others
  Keys,         // /v1/KEYSPACE
  AtomicBatch,  // /v1/KEYSPACE:batch
  Range,        // /v1/KEYSPACE:range
  Watch,        // /v1/KEYSPACE:watch
  Nodes,        // /v1/KEYSPACE:nodes
  Keyspace,     // /v1/KEYSPACE:keyspace
  Keyspaces,    // /v1/:keyspaces
  Status,       // /v1/status
};

struct ApiPath {
  Resource resource = Resource::Key;
  std::string_view methods;   // They are listed as in the header Allow.
  std::string keyspace = {};  // It is the name before the colon, if the path has one.
};

ApiPath path_of(std::string_view target);
HttpReply wrong_method(std::string_view taken);

}  // namespace parley::api
