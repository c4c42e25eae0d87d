// The answers of the HTTP API: which status says what, and the JSON of the command line. Pure.
//
// Of a write: 200 says that it is done, 504 that it may yet appear, and every other status that it
// was not written and never will be.
#pragma once

#include "api/http/http_reply.h"
#include "api/http/preconditions.h"
#include "api/json/result_json.h"
#include "api/kv/update.h"
#include "api/schema/requests.h"

namespace parley::api {

inline constexpr const char* kDegradedHeader = "Parley-Degraded";

// What the answer to a failed write tells a client that may repeat it.
struct RetryAdvice {
  bool is_decided = false;   // The outcome holds for all attempts under the op-id.
  WallTime first_sent = {};  // This time will do for a new op-id, if the old one's was wrong.

  void add_to(Json& receipt, const std::optional<Error>& error) const;
};

HttpReply json_reply(const Json& json, unsigned status = 200);
client::WriteResult result_of(const replication::WriteReply& reply);
client::ReadResult result_of(const replication::ReadReply& reply);
std::vector<client::Value> values_of(const std::vector<replication::ReadValue>& values);

// The ETag of a key that has these values, if it has any.
void add_entity_tag(const std::vector<client::Value>& values, HttpReply& reply);
// Those of a write that has a version. `has_value`: that version is an ETag too.
void add_version_headers(const client::WriteResult& result, bool has_value, HttpReply& reply);
// Leaves out the context and versions that would take the head of the answer to 4 KiB, which nginx
// refuses, and names them in Parley-Omitted. The JSON has them all.
void omit_long_headers(HttpReply& reply);

// `read_trace`: of the read before the write.
HttpReply write_reply(const replication::WriteReply& reply, bool is_put = false,
                      const std::vector<replication::TraceRow>& read_trace = {},
                      const RetryAdvice& advice = {});
HttpReply update_reply(kv::Updated updated, bool is_put = false);
HttpReply atomic_batch_reply(const replication::BatchReply& reply, const RetryAdvice& advice);
// The answer to a read that only prepares a put or delete. It has the context to write with, or
// else the refusal that the write would get if the node had made this read for it.
HttpReply context_reply(const kv::Plan& plan, const kv::Update& update,
                        const replication::ReadReply& seen);
// The receipt has only outcome, error and level, since each row was a write of its own.
replication::WriteReply receipt_of(const kv::RangeDeleted& page);
HttpReply range_delete_reply(const kv::RangeDeleted& page);
// Of the answer to a write that is not ok.
inline bool may_be_written(const HttpReply& reply) {
  return reply.status >= 500 && reply.status != 503;
}
// 200 with one value, 409 with several, 404 with none. `json`: also where it is one string.
// The conditions may turn 200 into 304 or 412.
HttpReply read_reply(const replication::ReadReply& reply, bool json,
                     const Preconditions& conditions = {});
// `receipt`: what is known besides.
HttpReply error_reply(unsigned status, Error error, Json receipt);
// Of a request that was not begun. `writes`: it may have been a write, of which nothing is there.
HttpReply refusal_reply(const Error& error, bool writes = false);
// 409: a key has several values, and only one can be meant. `receipt`: what is known besides.
HttpReply conflict_reply(const std::string& message, const Json& receipt = Json::object());

}  // namespace parley::api
