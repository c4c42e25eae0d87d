// GET and DELETE /v1/KEYSPACE:range read or delete one page of a partition's rows. Pure.
#pragma once

#include <string>
#include <string_view>

#include "api/http/scan_request.h"

namespace parley::api {

// The errors are InvalidArgument. kv::Access checks whether the range fits its keyspace.
Result<ListRequest> read_range_request(std::string keyspace, std::string_view query, bool deletes);

}  // namespace parley::api
