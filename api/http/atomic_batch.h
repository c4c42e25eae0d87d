// POST /v1/KEYSPACE:batch, whose writes are all carried out or none. Loop thread only.
#pragma once

#include <kj/async.h>

#include "api/http/http_reply.h"
#include "api/http/kv_request.h"
#include "api/kv/access.h"

namespace parley::api {

struct AtomicBatchRequest {
  std::string keyspace;  // of the lines that name none
  kv::Options options = {};
  OpId op = {};  // nil: none was given
  bool is_retry = false;
  std::string encoding = {};  // of the body; empty: UTF-8
};

// As check_header().
Status check_atomic_batch_header(std::string_view name);
Result<AtomicBatchRequest> read_atomic_batch(std::string keyspace, std::string_view query,
                                             const KvHeaders& headers);
kj::Promise<HttpReply> run_atomic_batch(kv::Access& access, const kv::CallerPtr& caller,
                                        const AtomicBatchRequest& request, ByteView body);

}  // namespace parley::api
