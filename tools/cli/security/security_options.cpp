#include "tools/cli/security/security_options.h"

#include <sys/mman.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <filesystem>

#include "api/client.h"
#include "base/address.h"
#include "base/crypto/secret.h"
#include "base/text.h"
#include "tools/cli/security/saved_logins.h"

namespace parley::cli {
namespace {

std::string variable_text(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : std::string(trimmed(value));
}

Result<std::string> read_password_file(const std::string& path) {
  const auto file = crypto::read_key_file(path == "-" ? "/dev/stdin" : path);
  if (!file) return file.error();
  auto password = crypto::parse_password(*file);
  if (!password) return invalid(path + ": " + password.error().message);
  return password;
}

// Some verbs make several clients, and a pipe such as <(vault read ...) can be read only once.
Status copy_if_pipe(std::string& path) {
  std::error_code unknown;
  if (path == "-") path = "/dev/stdin";
  if (!std::filesystem::is_fifo(path, unknown)) return Done{};
  const auto contents = crypto::read_key_file(path);
  if (!contents) return contents.error();
  const int copy = memfd_create("parley", MFD_CLOEXEC);
  if (copy < 0 || write(copy, contents->data(), contents->size()) != std::ssize(*contents)) {
    return invalid("cannot keep the contents of " + path + " in memory: name a file");
  }
  path = "/proc/self/fd/" + std::to_string(copy);
  return Done{};
}

bool has_login(const client::Credentials& credentials) {
  return !credentials.password.empty() || !credentials.secret_file.empty();
}

// A user's password goes before the secret, which has more rights.
Result<client::Credentials> named_login(const TypedSecurity& typed, const CommandLine& line) {
  if (typed.secret_file && typed.password_file)
    return invalid("--secret-file and --password-file exclude each other");
  if (typed.secret_file) return client::Credentials{.secret_file = *typed.secret_file};
  if (!typed.password_file && has_login(line.credentials)) return line.credentials;
  client::Credentials out{variable_text("PARLEY_PASSWORD"), line.credentials.ca_file};
  const std::string file = typed.password_file.value_or(variable_text("PARLEY_PASSWORD_FILE"));
  if (!file.empty()) {
    const auto password = read_password_file(file);
    if (!password) return password.error();
    out.password = *password;
  } else if (const auto set = crypto::parse_password(out.password); !set && !out.password.empty()) {
    return invalid("PARLEY_PASSWORD: " + set.error().message);
  }
  if (out.password.empty() && line.verb != "login")
    out.secret_file = variable_text("PARLEY_SECRET_FILE");
  return out;
}

Status understand_login(const TypedSecurity& typed, CommandLine& line) {
  const auto named = named_login(typed, line);
  if (!named) return named.error();
  client::Credentials& out = line.credentials = *named;
  if (!out.secret_file.empty()) return copy_if_pipe(out.secret_file);
  if (typed.ca_file || out.ca_file.empty())
    out.ca_file = typed.ca_file.value_or(variable_text("PARLEY_CA_FILE"));
  if (out.password.empty() || out.ca_file.empty()) {
    const auto saved = saved_login(line.endpoints);
    if (!saved && line.verb != "login") return saved.error();
    if (saved && out.password.empty() && line.verb != "login") out.password = saved->password;
    if (saved && out.ca_file.empty()) out.ca_file = saved->ca_file;
  }
  if (out.password.empty() && !out.ca_file.empty() && line.verb != "login" && line.verb != "ca") {
    return invalid(
        "--ca-file and PARLEY_CA_FILE need a password: add --password-file, or run `parley login`");
  }
  // Some verbs go on to the addresses of other nodes.
  const std::string host = parse_place(line.endpoints.front(), client::kClientPort)->address;
  if (!out.password.empty()) out.server_name = host == "127.0.0.1" ? "localhost" : host;
  return copy_if_pipe(out.ca_file);
}

Status understand_new_user(const TypedSecurity& typed, CommandLine& line) {
  for (const auto& [lists, names] :
       {std::pair{&typed.read, &line.user.read}, std::pair{&typed.write, &line.user.write}}) {
    for (const std::string& list : *lists) {
      const auto some = split_list(list);
      if (some.empty())
        return invalid("--read and --write want the name of a keyspace, such as default");
      names->insert(names->end(), some.begin(), some.end());
    }
  }
  if (!typed.password_file) return Done{};
  const auto password = read_password_file(*typed.password_file);
  if (!password) return password.error();
  line.new_password = *password;
  return Done{};
}

void declare_user_verbs(CLI::App& users, TypedSecurity& typed, CommandLine& line) {
  CLI::App* add = users.add_subcommand("add", "Add a user, and print its password once");
  add->add_option("--read", typed.read, "Let it read these keyspaces")
      ->type_name("KEYSPACE")
      ->allow_extra_args(false);
  add->add_option("--write", typed.write, "Let it read and write these keyspaces")
      ->type_name("KEYSPACE")
      ->allow_extra_args(false);
  add->add_flag("--observe", line.user.observe,
                "Let it see the status, the metrics and the console");
  add->add_flag("--admin", line.user.admin, "Let it do everything");
  add->footer(
      "Here --password-file gives the new user its password, from `parley password\nnew`. The "
      "command can then be repeated.");
  users.add_subcommand("list", "List the users and their rights");
  CLI::App* remove = users.add_subcommand("remove", "Revoke a user's password for good");
  for (CLI::App* verb : {add, remove})
    verb->add_option("NAME", line.user.name, "The user's name")->required()->type_name("");
}

}  // namespace

void declare_security(CLI::App& app, TypedSecurity& typed, CommandLine& line) {
  const auto add_file = [&app](const char* name, std::optional<std::string>& path,
                               const char* help) {
    app.add_option_function<std::string>(
           name, [&path](const std::string& word) { path = word; }, help)
        ->type_name("FILE");
  };
  add_file("--secret-file", typed.secret_file,
           "Log in with the cluster's secret [PARLEY_SECRET_FILE]");
  add_file("--password-file", typed.password_file,
           "Log in as a user [PARLEY_PASSWORD_FILE, or PARLEY_PASSWORD]");
  add_file("--ca-file", typed.ca_file, "Trust this root certificate [PARLEY_CA_FILE]");
  CLI::App* secret = app.add_subcommand("secret", "Make the secret of a cluster");
  secret->add_subcommand("new", "Print a new secret, for parleyd --secret-file");
  app.add_subcommand("ca", "Print the root certificate that clients have to trust");
  CLI::App* users = app.add_subcommand("user", "Add, list or remove users");
  declare_user_verbs(*users, typed, line);
  CLI::App* password = app.add_subcommand("password", "Make a password before its user exists");
  password->add_subcommand("new", "Print a new password, for user add --password-file");
  app.add_subcommand("login", "Check a password, and save it for these endpoints");
  app.add_subcommand("logout", "Delete the password that is saved for these endpoints");
  for (CLI::App* group : {secret, users, password}) {
    group->require_subcommand(1);
    for (CLI::App* verb : group->get_subcommands({})) verb->fallthrough();
  }
}

Status understand_security(const TypedSecurity& typed, CommandLine& line) {
  if (typed.secret_file == "" || typed.password_file == "" || typed.ca_file == "") {
    return invalid("--secret-file, --password-file and --ca-file must not be empty");
  }
  const bool is_offline = line.verb.ends_with(" new") || line.verb == "logout" ||
                          line.verb == "demo" || line.verb == "completion" ||
                          !line.scan.data_dir.empty();
  if (is_offline) return Done{};
  if (line.verb != "user add") return understand_login(typed, line);
  if (Status user = understand_new_user(typed, line); !user) return user;
  TypedSecurity own = typed;
  own.password_file.reset();
  Status login = understand_login(own, line);
  if (login || !typed.password_file) return login;
  return invalid(
      login.error().message +
      " (here --password-file is that of the new user: name your own by PARLEY_PASSWORD_FILE)");
}

}  // namespace parley::cli
