// The writes of an atomic batch as JSON: the objects of an import, which may also have
// "keyspace", and "delete":true or "touch":true in place of a value. Pure.
#pragma once

#include <string>
#include <vector>

#include "api/schema/requests.h"
#include "base/result.h"

namespace parley::api {

// `keyspace` is for writes that name none. InvalidArgument or TooLarge. An error about one write
// begins "write N: ".
Result<std::vector<client::BatchWrite>> read_batch_rows(ByteView text, const std::string& keyspace);

}  // namespace parley::api
