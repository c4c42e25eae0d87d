#include "tools/cli/security/verbs_security.h"

#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <map>

#include "base/crypto/tls_context.h"
#include "base/text.h"
#include "runtime/asio/asio_loop.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/security/saved_logins.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli {
namespace {

std::string with_commas(const std::vector<std::string>& names) {
  return names.empty() ? "-" : fmt::format("{}", fmt::join(names, ", "));
}

// The shell has made the file of `> FILE` by its umask, which usually lets everybody read it.
void protect_new_output() {
  struct stat file {};
  if (fstat(STDOUT_FILENO, &file) != 0 || !S_ISREG(file.st_mode) || file.st_size > 0) return;
  if (fchmod(STDOUT_FILENO, file.st_mode & S_IRWXU) != 0)
    fmt::print(stderr, "note: others may be able to read the output file\n");
}

ExitCode print_named(const CommandLine& line, const char* name, const std::string& text) {
  line.output == OutputForm::Json ? print_json({{name, text}}) : print_line(text);
  return kOk;
}

Result<std::string> ask_password() {
  if (isatty(STDIN_FILENO) == 0) return read_standard_input(64_KiB);
  const char* typed = getpass("Password: ");
  return std::string(typed == nullptr ? "" : typed);
}

Json user_change_json(const CommandLine& line, const client::UserChange& change) {
  return {{"name", line.user.name}, {"members", change.members}, {"pending", change.pending}};
}

ExitCode user_change_failed(const CommandLine& line, Error error, Json known = Json::object()) {
  if (exit_code_of(error.code) == kUnknown)
    error.message += "; it may have been done, and `parley user list` tells";
  return fail(line, error, error.code != ErrorCode::Unreachable, std::move(known));
}

}  // namespace

ExitCode secret_new(const CommandLine& line) {
  protect_new_output();
  return print_named(line, "secret", crypto::Secret(runtime::os_entropy32()).text());
}

ExitCode password_new(const CommandLine& line) {
  protect_new_output();
  return print_named(line, "password", client::Client::new_password());
}

// No node is asked: whoever answers in its place could name a root of their own.
ExitCode print_ca(const CommandLine& line) {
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

ExitCode log_in(const CommandLine& line) {
  client::ClientOptions options = client_options(line);
  client::Credentials& login = options.credentials;
  if (!login.secret_file.empty()) {
    return fail(line, invalid("login saves a user's password, and never the secret: for that, set "
                              "PARLEY_SECRET_FILE"));
  }
  auto password = login.password.empty() ? ask_password() : login.password;
  if (password) password = crypto::parse_password(*password);
  if (!password) return fail(line, password.error());
  login.password = *password;
  const auto client = client::Client::make(options);
  if (!client) return fail(line, client.error());
  // Every user may ask this.
  if (const auto asked = (*client)->keyspace("default"); !asked) return failed(line, asked.error());
  if (const Status saved = save_login(line.endpoints, login); !saved)
    return fail(line, saved.error());
  fmt::print(stderr, "logged in to {}; the password is saved in {}\n", with_commas(line.endpoints),
             logins_folder());
  if (line.output == OutputForm::Json) print_json({{"endpoints", line.endpoints}});
  return kOk;
}

ExitCode log_out(const CommandLine& line) {
  const auto deleted = delete_logins(line.endpoints);
  if (!deleted) return fail(line, deleted.error());
  fmt::print(stderr, "{} {}\n", *deleted > 0 ? "logged out of" : "no login was saved for",
             with_commas(line.endpoints));
  if (line.output == OutputForm::Json) print_json({{"deleted", *deleted}});
  return *deleted > 0 ? kOk : kNegative;
}

ExitCode user_add(client::Client& client, const CommandLine& line) {
  const bool is_made = line.new_password.empty();
  const std::string password = is_made ? client::Client::new_password() : line.new_password;
  const auto change = client.add_user(line.user, password);
  if (!change && exit_code_of(change.error().code) != kUnknown)
    return user_change_failed(line, change.error());
  // The password is printed even if the outcome is unknown, since nobody could tell it later.
  Json json = change ? user_change_json(line, *change) : Json::object();
  if (is_made) {
    protect_new_output();
    json["password"] = password;
    if (line.output != OutputForm::Json) print_line(password);
  }
  if (!change) return user_change_failed(line, change.error(), json);
  const std::string added = "added user " + line.user.name;
  const std::string pending =
      "; it has not reached " + with_commas(change->pending) + " yet, and will by itself";
  if (2 * change->pending.size() >= change->members) {
    return fail(line, {ErrorCode::Unknown, added + ", but not on a majority" + pending}, true,
                json);
  }
  fmt::print(stderr, "{}{}{}\n", added, is_made ? ", whose password is shown only this once" : "",
             change->pending.empty() ? "" : pending);
  if (line.output == OutputForm::Json) print_json(json);
  return kOk;
}

ExitCode user_remove(client::Client& client, const CommandLine& line) {
  const auto change = client.remove_user(line.user.name);
  if (!change) return user_change_failed(line, change.error());
  const std::string removed = "removed user " + line.user.name;
  if (!change->pending.empty()) {
    return fail(line,
                {ErrorCode::Unknown,
                 removed + " on the other nodes, but its password may still work at " +
                     with_commas(change->pending) +
                     "; the revocation arrives there by itself, but misses a password that is "
                     "known only there, so repeat this command until it succeeds"},
                true, user_change_json(line, *change));
  }
  line.output == OutputForm::Json ? print_json(user_change_json(line, *change))
                                  : print_line(removed + " on all nodes");
  return kOk;
}

ExitCode user_list(client::Client& client, const CommandLine& line) {
  const auto users = client.users();
  if (!users) return failed(line, users.error());
  Json json = Json::array();
  Rows rows = {{"Name", "Read", "Write", "Observe", "Admin"}};
  for (const client::User& user : users->rows) {
    json.push_back({{"name", user.name},
                    {"read", user.read},
                    {"write", user.write},
                    {"observe", user.observe},
                    {"admin", user.admin}});
    auto readable = user.write;
    readable.insert(readable.end(), user.read.begin(), user.read.end());
    rows.push_back({user.name, user.admin ? "*" : with_commas(readable),
                    user.admin ? "*" : with_commas(user.write),
                    user.observe || user.admin ? "yes" : "-", user.admin ? "yes" : "-"});
  }
  if (line.output == OutputForm::Json) {
    print_json({{"users", json}, {"no_answer", users->no_answer}});
    return kOk;
  }
  print_table(rows);
  if (!users->no_answer.empty())
    fmt::print(stderr, "no answer from {}\n", with_commas(users->no_answer));
  return kOk;
}

Json security_json(const std::vector<client::NodeSecurity>& nodes) {
  Json out = Json::array();
  for (const auto& node : nodes) {
    const bool is_known = node.insecure || !node.fingerprints.empty();
    out.push_back({{"address", node.address},
                   {"fingerprints", node.fingerprints},
                   {"insecure", is_known ? Json(node.insecure) : Json()}});
  }
  return out;
}

void name_secrets(const std::vector<client::NodeSecurity>& nodes) {
  std::map<std::string, std::vector<std::string>> by_state;
  for (const auto& node : nodes) {
    std::string state = node.insecure ? "no secret" : "secret not known";
    if (!node.fingerprints.empty()) {
      state = fmt::format("secret {}{}", fmt::join(node.fingerprints, ", also accepts "),
                          node.insecure ? ", still --insecure" : "");
    }
    by_state[state].push_back(node.address);
  }
  for (const auto& [state, addresses] : by_state) {
    fmt::print(stderr, "{}: {}\n", state,
               by_state.size() == 1 ? "all nodes" : with_commas(addresses));
  }
}

}  // namespace parley::cli
