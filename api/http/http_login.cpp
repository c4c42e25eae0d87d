#include "api/http/http_login.h"

#include <kj/encoding.h>
#include <strings.h>

#include "base/text.h"

namespace parley::api {

std::string password_in(std::string_view authorization) {
  const auto blank = authorization.find(' ');
  if (blank == authorization.npos) return "";
  const std::string scheme = lower_case(authorization.substr(0, blank));
  const std::string_view rest = trimmed(authorization.substr(blank));
  if (scheme == "bearer") return std::string(rest);
  if (scheme != "basic") return "";
  const auto decoded = kj::decodeBase64(kj::arrayPtr(rest.data(), rest.size()));
  const std::string pair(decoded.begin(), decoded.end());
  const auto colon = pair.find(':');
  if (decoded.hadErrors || colon == pair.npos) return "";
  // `curl -u TOKEN:` is a habit from other services.
  return colon + 1 == pair.size() ? pair.substr(0, colon) : pair.substr(colon + 1);
}

Status log_in(const kv::Access& access, kv::Caller& caller, const kj::HttpHeaders& headers) {
  if (!access.needs_login(caller)) return Done{};
  std::string password;
  headers.forEach([&password](kj::StringPtr name, kj::StringPtr value) {
    if (strcasecmp(name.cStr(), "Authorization") == 0)
      password = password_in({value.begin(), value.size()});
  });
  if (!password.empty()) return access.log_in(caller, password);
  Error error = access.authorize(caller, Right::Login).error();
  if (runtime::is_encrypted(caller.login.connection))
    error.message += ", as `Authorization: Bearer PASSWORD` or by Basic";
  return error;
}

void add_challenge(HttpReply& reply, bool offers_basic) {
  if (reply.status != 401) return;
  reply.headers.emplace_back("WWW-Authenticate",
                             offers_basic ? "Basic realm=\"Parley\"" : "Bearer");
}

}  // namespace parley::api
