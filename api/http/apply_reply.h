// The answer to a request that was carried out as commands. Pure.
#pragma once

#include "api/http/http_reply.h"
#include "api/http/kv_request.h"

namespace parley::api {

// `reply`: to the commands of the request's preconditions, followed by its own.
HttpReply apply_reply(const KvRequest& request, replication::ApplyReply reply);

// In place of an answer for which the node has no room.
HttpReply no_room_reply(const Error& why, bool may_have_written);

}  // namespace parley::api
