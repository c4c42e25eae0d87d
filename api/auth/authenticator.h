// Authenticator: decides who a caller is and what it may do, from this node's memory alone, so it
// works in every partition. A login only remembers the hash of the password. Each request looks
// that up anew, so a revocation ends logins that exist already. Loop thread only.
#pragma once

#include <string>
#include <vector>

#include "api/auth/audit_log.h"
#include "api/auth/user_table.h"
#include "base/crypto/secret.h"
#include "runtime/tls/login_state.h"

namespace parley::api::auth {

// Of one connection, or with HTTP of one request. As it is made, it has no rights.
struct Login {
  runtime::LoginStatePtr connection = {};
  Bytes password_hash = {};  // empty: there was no login
};

// What a request is about, for Read and Write.
struct Keyspace {
  KeyspaceId id = {};
  std::string_view name = {};
};

class Authenticator {
 public:
  Authenticator(const crypto::Secrets& secrets, const runtime::Clock& clock, const Logger& log,
                MetricRegistry& metrics);

  void set_secrets(const crypto::Secrets& secrets);
  // Null while this node may have missed revocations: until then only the operator gets in.
  void set_users(const UserTable* users) { users_ = users; }

  // After an error `login` is as it was. Errors: Unauthenticated, NotReady, Overloaded.
  Status log_in(Login& login, std::string_view password);
  // Errors: Unauthenticated, PermissionDenied.
  Status authorize(const Login& login, Right right, const Keyspace& keyspace = {});
  // The same without a reason, and without a line in the log.
  bool permits(const Login& login, Right right, const KeyspaceId& keyspace = {}) const;
  // Empty if nobody has logged in.
  std::string_view user_name(const Login& login) const;
  void audit(const Login& login, std::string_view call) const;

 private:
  const User* find(const Bytes& password_hash) const;
  Error refuse_login(const Login& login, const std::string& why);

  const User operator_{.name = std::string(kOperator), .admin = true};
  std::vector<Bytes> operator_hashes_;
  const UserTable* users_ = nullptr;
  AuditLog audit_;
};

// A plain connection under --insecure, which may do what it could before there was a secret.
inline bool needs_no_login(const Login& login) {
  return login.connection && !login.connection->is_encrypted && !login.connection->is_stranger;
}

}  // namespace parley::api::auth
