#include "api/client/client_login.h"

namespace parley::client {
namespace {

Result<ClientLogin> read_login(const Credentials& credentials, const std::vector<Endpoint>& given) {
  if (!credentials.secret_file.empty()) {
    if (!credentials.password.empty())
      return invalid("give a password or the cluster's secret, not both");
    const auto secrets = crypto::read_secrets(credentials.secret_file);
    if (!secrets) return secrets.error();
    return operator_login(*secrets);
  }
  const auto password = crypto::parse_password(credentials.password);
  if (!password) return password.error();
  Result<std::string> roots = std::string();
  if (!credentials.ca_file.empty()) roots = crypto::read_certificates(credentials.ca_file);
  if (!roots) return roots.error();
  std::vector<std::string> names;
  for (const Endpoint& endpoint : given) {
    names.push_back(endpoint.address);
    if (endpoint.address == "127.0.0.1") names.emplace_back("localhost");  // as it may be typed
  }
  if (!credentials.server_name.empty()) names.push_back(credentials.server_name);
  return ClientLogin{crypto::client_context(*roots, std::move(names)).value(), *password};
}

}  // namespace

ClientLogin operator_login(const crypto::Secrets& secrets) {
  return {crypto::client_context(crypto::root_certificates(secrets), {}).value(),
          secrets.front().operator_password(),
          secrets.size() > 1 ? secrets.back().operator_password() : ""};
}

Result<LoginSource> login_source(const Credentials& credentials,
                                 const std::vector<Endpoint>& given) {
  if (credentials == Credentials{}) return LoginSource();
  auto login = read_login(credentials, given);
  if (!login) return login.error();
  return LoginSource([login = std::move(*login)] { return login; });
}

}  // namespace parley::client
