// What a connection of the client library needs for a secured node.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "api/client/credentials.h"
#include "base/crypto/tls_context.h"
#include "base/ids.h"

namespace parley::client {

struct ClientLogin {
  crypto::TlsContextPtr tls;
  std::string password;
  std::string second_password = {};  // of the other secret, during a rotation
};
// Asked for each new connection. Null: connections are plain, and nobody logs in.
using LoginSource = std::function<ClientLogin()>;

ClientLogin operator_login(const crypto::Secrets& secrets);
// Reads the files. `given`: the endpoints that the program has named. Error: InvalidArgument.
Result<LoginSource> login_source(const Credentials& credentials,
                                 const std::vector<Endpoint>& given);

}  // namespace parley::client
