// `parley secret new`, `password new` and `ca`, none of which asks a node.
#include "base/crypto/secret.h"
#include "base/crypto/tls_context.h"
#include "base/text.h"
#include "runtime/asio/asio_loop.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"
#include "tools/cli/security/credentials.h"

namespace parley::cli {
namespace {

ExitCode print_named(const CommandLine& line, const char* name, const std::string& text) {
  return print_answer_line(line, {{name, text}}, text);
}

ExitCode secret_new(const CommandLine& line) {
  protect_new_output();
  return print_named(line, "secret", crypto::Secret(runtime::os_entropy32()).text());
}

ExitCode password_new(const CommandLine& line) {
  protect_new_output();
  return print_named(line, "password", client::Client::new_password());
}

struct CaArgs {
  static UsageError check(CommandLine& line) {
    if (auto wrong = read_endpoints(line)) return wrong;
    return read_login(line, LoginUse::Roots);
  }
};

// No node is asked: whoever answers in its place could name a root of their own.
ExitCode print_ca(const CommandLine& line, const CaArgs&) {
  Result<std::string> roots =
      invalid("the root is derived from the cluster's secret: add --secret-file FILE");
  if (!line.credentials.secret_file.empty()) {
    const auto secrets = crypto::read_secrets(line.credentials.secret_file);
    if (!secrets) return fail(line, secrets.error());
    roots = crypto::root_certificates(*secrets);
  } else if (!line.credentials.ca_file.empty()) {
    roots = crypto::read_certificates(line.credentials.ca_file);
  }
  if (!roots) return fail(line, roots.error());
  return print_named(line, "pem", std::string(trimmed(*roots)));
}

}  // namespace

void declare_secret(Verb& verb) { verb.define_family("Make the secret of a cluster"); }

void declare_secret_new(Verb& verb) {
  verb.define("Print a new secret, for parleyd --secret-file", secret_new);
}

void declare_ca(Verb& verb) {
  verb.define("Print the root certificate that clients have to trust", print_ca);
}

void declare_password(Verb& verb) { verb.define_family("Make a password before its user exists"); }

void declare_password_new(Verb& verb) {
  verb.define("Print a new password, for user add --password-file", password_new);
}

}  // namespace parley::cli
