// Visitor: whoever has sent one request to the HTTP port. It lives while that is being routed.
#pragma once

#include "api/http/http_login.h"
#include "api/http/request_head.h"

namespace parley::api {

class Visitor {
 public:
  // `access`: null if everybody may see everything.
  Visitor(const kv::Access* access, runtime::LoginStatePtr connection,
          const kj::HttpHeaders& headers)
      : access_(access), headers_(headers) {
    caller_.login.connection = std::move(connection);
  }

  // Logs in if the right needs that.
  Status authorize(Right right, std::string_view keyspace = {}) {
    if (access_ == nullptr || right == Right::None) return Done{};
    // A browser sends its password only after a challenge, so its first request is no refusal.
    if (is_encrypted() && is_browser() && !has_password()) {
      caller_.login.connection->on_refusal();
      return Error{ErrorCode::Unauthenticated, "log in with any name and a user's password"};
    }
    const Status known = log_in(*access_, caller_, headers_);
    return known ? access_->authorize(caller_, right, keyspace) : known;
  }
  // A request without a password is no failed login here.
  bool may_observe() {
    if (access_ == nullptr || !access_->needs_login(caller_)) return true;
    return has_password() && authorize(Right::Observe).ok();
  }
  // For an order, once its body has come: checks the right again, and logs the call.
  std::function<Status(std::string_view call)> admin_check() const {
    return [access = access_, caller = caller_](std::string_view call) -> Status {
      if (access == nullptr) return Done{};
      Status allowed = access->authorize(caller, Right::Admin);
      if (allowed) access->audit(caller, call);
      return allowed;
    };
  }

  const kv::Caller& caller() const { return caller_; }
  bool is_encrypted() const { return runtime::is_encrypted(caller_.login.connection); }
  bool has_password() const { return !header_items(headers_, "Authorization").empty(); }
  // A script in a page has sent the request.
  bool is_script() const { return is_browser() && destinations().front() == "empty"; }

 private:
  // Only browsers send this header, while Node.js sends Sec-Fetch-Mode too.
  std::vector<std::string> destinations() const { return header_items(headers_, "Sec-Fetch-Dest"); }
  bool is_browser() const { return !destinations().empty(); }

  const kv::Access* const access_;
  const kj::HttpHeaders& headers_;
  kv::Caller caller_;
};

}  // namespace parley::api
