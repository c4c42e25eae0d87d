// Writes one row of an import that is not to replace anything. Loop thread only.
#pragma once

#include "api/http/kv_work.h"

namespace parley::api {

// It reads the key first, and answers 409 if that has another value. `job` is a put.
kj::Promise<HttpReply> put_unless_different(KvWork& work, KvJob job, Bytes value);

}  // namespace parley::api
