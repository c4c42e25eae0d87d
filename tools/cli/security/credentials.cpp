#include "tools/cli/security/credentials.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "base/address.h"
#include "base/crypto/secret.h"
#include "base/crypto/tls_context.h"
#include "base/text.h"
#include "tools/cli/print/output.h"
#include "tools/cli/security/saved_logins.h"

namespace parley::cli {
namespace {

std::string variable_text(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : std::string(trimmed(value));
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
Result<client::Credentials> named_login(const CommandLine& line, LoginUse use) {
  if (line.secret_file && line.password_file)
    return invalid("--secret-file and --password-file exclude each other");
  if (line.secret_file) return client::Credentials{.secret_file = *line.secret_file};
  if (!line.password_file && has_login(line.credentials)) return line.credentials;
  client::Credentials out{variable_text("PARLEY_PASSWORD"), line.credentials.ca_file};
  const std::string file = line.password_file.value_or(variable_text("PARLEY_PASSWORD_FILE"));
  if (!file.empty()) {
    const auto password = read_password_file(file);
    if (!password) return password.error();
    out.password = *password;
  } else if (const auto set = crypto::parse_password(out.password); !set && !out.password.empty()) {
    return invalid("PARLEY_PASSWORD: " + set.error().message);
  }
  if (out.password.empty() && use != LoginUse::Saving)
    out.secret_file = variable_text("PARLEY_SECRET_FILE");
  return out;
}

Status find_login(CommandLine& line, LoginUse use) {
  const auto named = named_login(line, use);
  if (!named) return named.error();
  client::Credentials& out = line.credentials = *named;
  if (!out.secret_file.empty()) return copy_if_pipe(out.secret_file);
  if (line.ca_file || out.ca_file.empty())
    out.ca_file = line.ca_file.value_or(variable_text("PARLEY_CA_FILE"));
  if (out.password.empty() || out.ca_file.empty()) {
    const auto saved = saved_login(line.endpoints);
    if (!saved && use != LoginUse::Saving) return saved.error();
    if (saved && out.password.empty() && use != LoginUse::Saving) out.password = saved->password;
    if (saved && out.ca_file.empty()) out.ca_file = saved->ca_file;
  }
  if (out.password.empty() && !out.ca_file.empty() && use == LoginUse::Requests) {
    return invalid(
        "--ca-file and PARLEY_CA_FILE need a password: add --password-file, or run `parley login`");
  }
  // Some verbs go on to the addresses of other nodes.
  const std::string host = parse_place(line.endpoints.front(), client::kClientPort)->address;
  if (!out.password.empty()) out.server_name = host == "127.0.0.1" ? "localhost" : host;
  return copy_if_pipe(out.ca_file);
}

}  // namespace

UsageError read_endpoints(CommandLine& line) {
  std::string endpoints = line.endpoints_text;
  if (endpoints.empty()) {
    const char* from_environment = std::getenv("PARLEY_ENDPOINTS");
    endpoints = from_environment != nullptr ? from_environment : "";
  }
  line.names_endpoints = !endpoints.empty();
  if (endpoints.empty()) endpoints = "127.0.0.1";
  const auto places = parse_places(endpoints, client::kClientPort);
  if (!places) return "endpoint " + places.error().message;
  for (const Endpoint& place : *places) line.endpoints.push_back(to_text(place));
  if (line.endpoints.empty()) return "no endpoint given";
  if (const char* dc = line.dc.empty() ? std::getenv("PARLEY_DC") : nullptr) line.dc = dc;
  line.dc = std::string(trimmed(line.dc));
  if (!line.dc.empty() && !is_name(line.dc))
    return "--dc and PARLEY_DC take the name of one data centre, not '" + line.dc + "'";
  if (line.secret_file == "" || line.password_file == "" || line.ca_file == "") {
    return "--secret-file, --password-file and --ca-file must not be empty";
  }
  return std::nullopt;
}

UsageError read_login(CommandLine& line, LoginUse use) {
  const Status found = find_login(line, use);
  return found ? std::nullopt : UsageError(found.error().message);
}

Result<std::string> read_password_file(const std::string& path) {
  const auto file = crypto::read_key_file(path == "-" ? "/dev/stdin" : path);
  if (!file) return file.error();
  auto password = crypto::parse_password(*file);
  if (!password) return invalid(path + ": " + password.error().message);
  return password;
}

// The shell has made the file of `> FILE` by its umask, which usually lets everybody read it.
void protect_new_output() {
  struct stat file {};
  if (fstat(STDOUT_FILENO, &file) != 0 || !S_ISREG(file.st_mode) || file.st_size > 0) return;
  if (fchmod(STDOUT_FILENO, file.st_mode & S_IRWXU) != 0)
    print_note("note: others may be able to read the output file");
}

}  // namespace parley::cli
