#include "api/auth/authenticator.h"

#include <algorithm>

#include "base/hash.h"
#include "base/text.h"

namespace parley::api::auth {
namespace {

constexpr const char* kNeedsTls =
    "this node needs TLS and a login: use `parley login` or --secret-file, https:// or rediss://";

Endpoint remote_of(const Login& login) {
  return login.connection ? login.connection->remote : Endpoint{};
}

std::string flag_of(Right right, std::string_view keyspace) {
  if (right == Right::Observe) return "observe";
  if (right == Right::Admin) return "admin";
  return (right == Right::Read ? "read " : "write ") + std::string(keyspace);
}

std::string why_no_user(const Login& login, const User* user) {
  if (!runtime::is_encrypted(login.connection)) return kNeedsTls;
  if (login.password_hash.empty())
    return "this node needs a login: send the password that `parley user add` has printed";
  if (user == nullptr) return "the secret of this login was removed: use the present one";
  return "user " + user->name + " was removed: ask an admin for a new one";
}

}  // namespace

Authenticator::Authenticator(const crypto::Secrets& secrets, const runtime::Clock& clock,
                             const Logger& log, MetricRegistry& metrics)
    : audit_(clock, log, metrics) {
  set_secrets(secrets);
}

void Authenticator::set_secrets(const crypto::Secrets& secrets) {
  operator_hashes_.clear();
  for (const auto& secret : secrets) operator_hashes_.push_back(sha256(secret.operator_password()));
}

// The time that this takes tells something of hashes, and so nothing of passwords.
const User* Authenticator::find(const Bytes& password_hash) const {
  if (std::ranges::find(operator_hashes_, password_hash) != operator_hashes_.end())
    return &operator_;
  return users_ == nullptr ? nullptr : users_->find(password_hash);
}

Status Authenticator::log_in(Login& login, std::string_view password) {
  if (!runtime::is_encrypted(login.connection)) {
    return refuse_login(
        login, std::string(kNeedsTls) + "; this password has travelled unencrypted, so replace it");
  }
  Login next{login.connection, sha256(trimmed(password))};
  const User* const user = find(next.password_hash);
  if (user == nullptr && users_ == nullptr) {
    return Error{
        ErrorCode::NotReady,
        "this node has not asked the others for revoked users yet: try again, or ask another node",
        200};
  }
  if (user == nullptr) {
    return refuse_login(login,
                        "this node knows no user with this password: use the one that `parley user "
                        "add` has printed, which begins with plk_");
  }
  if (user->is_removed) return refuse_login(login, why_no_user(next, user));
  const runtime::LoginState& connection = *login.connection;
  if (connection.is_stranger && connection.take_place && !connection.take_place()) {
    return Error{ErrorCode::Overloaded,
                 "too many connections are active here: try again, or ask another node", 1000};
  }
  connection.on_login();
  login = std::move(next);
  return Done{};
}

Error Authenticator::refuse_login(const Login& login, const std::string& why) {
  audit_.login_failed(remote_of(login), why);
  if (login.connection && !permits(login, Right::Login)) login.connection->on_refusal();
  return {ErrorCode::Unauthenticated, why};
}

bool Authenticator::permits(const Login& login, Right right, const KeyspaceId& keyspace) const {
  if (right == Right::None || needs_no_login(login)) return true;
  const User* const user = find(login.password_hash);
  return user != nullptr && user->has(right, keyspace);
}

Status Authenticator::authorize(const Login& login, Right right, const Keyspace& keyspace) {
  if (right != Right::None && needs_no_login(login)) audit_.plain_client(login.connection->remote);
  if (permits(login, right, keyspace.id)) return Done{};
  const User* const user = find(login.password_hash);
  Error error;
  if (user == nullptr || user->is_removed) {
    error = {ErrorCode::Unauthenticated, why_no_user(login, user)};
    if (login.connection) login.connection->on_refusal();
  } else {
    const std::string flag = flag_of(right, keyspace.name);
    error = {ErrorCode::PermissionDenied, "user " + user->name + " lacks the right '" + flag +
                                              "': an admin gives it with `parley user grant " +
                                              user->name + " --" + flag + "`"};
  }
  audit_.denied(remote_of(login), user == nullptr ? "-" : user->name, error.message);
  return error;
}

std::string_view Authenticator::user_name(const Login& login) const {
  const User* const user = find(login.password_hash);
  return user == nullptr ? std::string_view() : user->name;
}

void Authenticator::audit(const Login& login, std::string_view call) const {
  const User* const user = find(login.password_hash);
  audit_.admin_call(remote_of(login), user == nullptr ? "-" : user->name, call);
}

}  // namespace parley::api::auth
