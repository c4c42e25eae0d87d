// The answers of the HTTP API: which status says what, and the JSON of the command line. Pure.
//
// Of a write: 200 says that it is done, 504 that it may yet appear, and every other status that it
// was not written and never will be.
#pragma once

#include "api/http/http_reply.h"
#include "api/json/result_json.h"
#include "api/kv/update.h"
#include "api/schema/requests.h"

namespace parley::api {

client::WriteResult result_of(const replication::WriteReply& reply);
client::ReadResult result_of(const replication::ReadReply& reply);

HttpReply write_reply(const replication::WriteReply& reply);
HttpReply update_reply(kv::Updated updated);
// Of the answer to a write that is not ok.
inline bool may_be_written(const HttpReply& reply) {
  return reply.status >= 500 && reply.status != 503;
}
// 200 with one value, 409 with several, 404 with none. `json`: also where it is one value.
HttpReply read_reply(const replication::ReadReply& reply, bool json);
// Of a request that was not begun. `writes`: it may have been a write, of which nothing is there.
HttpReply refusal_reply(const Error& error, bool writes = false);
// 409: a key has several values, and only one can be meant. `receipt`: what is known besides.
HttpReply conflict_reply(const std::string& message, const Json& receipt = Json::object());

}  // namespace parley::api
