// The JSON body of a PUT or DELETE, which has room for a context of any length. Pure.
#pragma once

#include "api/http/kv_request.h"

namespace parley::api {

// Completes a request that `has_json_body`, and returns the value of a PUT. A DELETE may have an
// empty body.
Result<Bytes> read_json_body(std::string_view body, KvRequest& request);

}  // namespace parley::api
