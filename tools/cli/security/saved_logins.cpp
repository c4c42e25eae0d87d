#include "tools/cli/security/saved_logins.h"

#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>

#include "base/crypto/tls_context.h"

namespace parley::cli {

std::string logins_folder() {
  const char* config = std::getenv("XDG_CONFIG_HOME");
  if (config != nullptr && *config == '/') return std::string(config) + "/parley/logins";
  const char* home = std::getenv("HOME");
  return home != nullptr && *home == '/' ? std::string(home) + "/.config/parley/logins" : "";
}

Result<client::Credentials> saved_login(const std::vector<std::string>& endpoints) {
  const std::string folder = logins_folder();
  for (const std::string& endpoint : endpoints) {
    const std::string path = folder + "/" + endpoint;
    std::error_code unknown;
    if (folder.empty() || !std::filesystem::exists(path, unknown)) continue;
    const auto file = crypto::read_key_file(path);
    if (!file) return file.error();
    const auto roots = file->find("-----BEGIN");
    const auto password = crypto::parse_password(file->substr(0, roots));
    if (!password)
      return invalid(path + " is damaged: run `parley login` again, or `parley logout`");
    return client::Credentials{*password, roots == file->npos ? "" : path};
  }
  return client::Credentials{};
}

Status save_login(const std::vector<std::string>& endpoints, const client::Credentials& login) {
  const std::string folder = logins_folder();
  if (folder.empty())
    return invalid("HOME is not set: set it, or use PARLEY_PASSWORD_FILE instead");
  const auto roots =
      login.ca_file.empty() ? std::string() : crypto::read_certificates(login.ca_file);
  if (!roots) return roots.error();
  std::error_code error;
  const mode_t before = umask(077);
  std::filesystem::create_directories(folder, error);
  umask(before);
  if (error) return invalid("cannot make " + folder + ": " + error.message());
  for (const std::string& endpoint : endpoints) {
    Status written =
        crypto::write_key_file(folder + "/" + endpoint, login.password + "\n" + *roots);
    if (!written) return written;
  }
  return Done{};
}

Result<std::size_t> delete_logins(const std::vector<std::string>& endpoints) {
  const std::string folder = logins_folder();
  std::size_t deleted = 0;
  for (const std::string& endpoint : endpoints) {
    std::error_code error;
    if (!folder.empty() && std::filesystem::remove(folder + "/" + endpoint, error)) ++deleted;
    if (error) return invalid("cannot delete " + folder + "/" + endpoint + ": " + error.message());
  }
  return deleted;
}

}  // namespace parley::cli
