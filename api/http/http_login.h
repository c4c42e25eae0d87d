// The login of one HTTP request: its Authorization header, as Bearer or Basic.
#pragma once

#include <kj/compat/http.h>

#include <string>

#include "api/http/http_reply.h"
#include "api/kv/access.h"

namespace parley::api {

// The password alone identifies a user, so Basic may have any name. Empty: the header has none.
std::string password_in(std::string_view authorization);

// Done if the caller is a user now, or needs no login.
Status log_in(const kv::Access& access, kv::Caller& caller, const kj::HttpHeaders& headers);

// Tells the receiver of a 401 how to log in. A browser is asked for a password only over TLS.
void add_challenge(HttpReply& reply, bool offers_basic);

}  // namespace parley::api
