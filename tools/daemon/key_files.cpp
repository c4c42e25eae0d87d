#include "tools/daemon/key_files.h"

#include <unistd.h>

#include <array>
#include <condition_variable>
#include <cstdlib>
#include <filesystem>
#include <mutex>

#include "base/address.h"
#include "base/crypto/certificate_check.h"
#include "base/thread_name.h"
#include "runtime/asio/asio_loop.h"
#include "storage/disk/data_directory.h"

namespace parley::daemon {
namespace {

constexpr Duration kKeyPollInterval = 500ms;
constexpr std::int64_t kJudgeIntervalMs = 5000;

std::filesystem::file_status status_of_file(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::status(path, unknown);
}

bool is_rereadable(const std::string& path) {
  return !path.empty() && !std::filesystem::is_other(status_of_file(path));
}

Result<crypto::Secrets> read_secret_file(const std::string& path) {
  auto secrets = crypto::read_secrets(path);
  if (!secrets) return invalid("--secret-file: " + secrets.error().message);
  return secrets;
}

Result<crypto::OwnCertificate> read_pair(const std::string& tls_cert, const std::string& tls_key) {
  const auto chain = crypto::read_key_file(tls_cert), key = crypto::read_key_file(tls_key);
  if (!chain) return invalid("--tls-cert: " + chain.error().message);
  if (!key) return invalid("--tls-key: " + key.error().message);
  return crypto::OwnCertificate{*chain, *key};
}

// Empty: there is none.
std::string pair_error(const Status& checked) {
  return checked ? "" : "--tls-cert and --tls-key: " + checked.error().message;
}

void log_unusable(const std::string& error, const Logger& log) {
  log.error("security.certificate_unusable",
            {{"reason", error}, {"advice", "replace the files; no restart is needed"}});
}

Result<crypto::Secrets> read_or_make_secret(const DaemonConfig& config) {
  const node::NodeConfig& node = config.node;
  if (!config.has_own_secret || std::filesystem::exists(status_of_file(node.secret_file)))
    return read_secret_file(node.secret_file);
  const crypto::Secret secret(runtime::os_entropy32());
  if (config.check_only) return crypto::Secrets{secret};
  Status made = storage::make_data_directory(node.data_dir);
  if (made) made = crypto::write_key_file(node.secret_file, secret.text() + "\n");
  if (!made) return made.error();
  storage::give_to_owner(node.secret_file);
  return crypto::Secrets{secret};
}

// No refusal: Compose and Kubernetes mount secrets that way.
void warn_if_open(const std::string& path, const Logger& log) {
  using std::filesystem::perms;
  const auto status = status_of_file(path);
  if (!std::filesystem::is_regular_file(status)) return;
  if ((status.permissions() & (perms::others_read | perms::others_write)) == perms::none) return;
  log.warn(
      "security.file_open_to_others",
      {{"file", path}, {"advice", "give it to the user or group of this node, and chmod o-rw"}});
}

}  // namespace

WallTime system_time() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

Status load_keys(DaemonConfig& config, const Logger& log) {
  node::NodeConfig& node = config.node;
  if (node.secret_file.empty()) return Done{};
  if (!node.tls_cert.empty()) {
    const auto pair = read_pair(node.tls_cert, node.tls_key);
    if (!pair) return pair.error();
    if (const Status loads = crypto::check_certificate(*pair); !loads)
      return invalid(pair_error(loads));
    node.keys.certificate = *pair;
    node.keys.certificate_error = pair_error(crypto::check_for_clients(*pair, system_time()));
    if (!node.keys.certificate_error.empty()) log_unusable(node.keys.certificate_error, log);
    warn_if_open(node.tls_key, log);
  }
  const auto secrets = read_or_make_secret(config);
  if (!secrets) return secrets.error();
  node.keys.secrets = *secrets;
  warn_if_open(node.secret_file, log);
  if (config.has_own_secret) {
    log.warn("security.secret_in_data_dir", {{"file", node.secret_file},
                                             {"advice",
                                              "parley and other machines need it as --secret-file; "
                                              "move it elsewhere, or backups will contain it"}});
  }
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) == 0) {
    if (const auto host = parse_host(name.data())) node.own_names.push_back(*host);
  }
  if (config.advertise) node.own_names.push_back(config.advertise->address);
  return Done{};
}

template <typename T>
bool KeyFiles::Watched<T>::settles_on(Result<T> read) {
  const bool is_same = read.ok() == seen.ok() &&
                       (read ? *read == *seen : read.error().message == seen.error().message);
  seen = std::move(read);
  return !std::exchange(is_settled, is_same) && is_same;
}

KeyFiles::KeyFiles(const node::NodeConfig& node, const Logger& log)
    : secret_file_(node.secret_file),
      tls_cert_(node.tls_cert),
      tls_key_(node.tls_key),
      log_(log),
      keys_(node.keys),
      secrets_{keys_.secrets, is_rereadable(secret_file_)},
      certificate_{keys_.certificate, is_rereadable(tls_cert_) && is_rereadable(tls_key_)} {}

void KeyFiles::complain(const Error& error) const {
  log_.error("security.not_reloaded",
             {{"reason", error.message}, {"now", "the last good contents stay in use"}});
}

void KeyFiles::judge_certificate(WallTime now) {
  judged_at_ = now;
  const auto& pair = certificate_.seen;
  const std::string error =
      pair ? pair_error(crypto::check_for_clients(*pair, now, keys_.certificate))
           : pair.error().message;
  if (error.empty()) keys_.certificate = *pair;
  if (std::exchange(keys_.certificate_error, error) == error || error.empty()) return;
  const bool is_in_use = pair && *pair == keys_.certificate;
  is_in_use ? log_unusable(error, log_) : complain(invalid(error));
}

std::optional<node::NodeKeys> KeyFiles::poll(WallTime now) {
  const node::NodeKeys before = keys_;
  if (secrets_.is_rereadable && secrets_.settles_on(read_secret_file(secret_file_))) {
    if (secrets_.seen) keys_.secrets = *secrets_.seen;
    if (!secrets_.seen) complain(secrets_.seen.error());
  }
  const bool is_new =
      certificate_.is_rereadable && certificate_.settles_on(read_pair(tls_cert_, tls_key_));
  const bool is_due = std::abs(now.millis - judged_at_.millis) >= kJudgeIntervalMs;
  if (!tls_cert_.empty() && certificate_.is_settled && (is_new || is_due)) judge_certificate(now);
  if (keys_ == before) return std::nullopt;
  return keys_;
}

std::jthread watch_keys(const node::NodeConfig& node, const Logger& log,
                        std::function<void(node::NodeKeys)> changed) {
  if (node.secret_file.empty()) return {};
  return std::jthread([files = KeyFiles(node, log),
                       changed = std::move(changed)](const std::stop_token& stop) mutable {
    name_thread("keys");
    std::mutex mutex;
    std::condition_variable_any stopped;
    std::unique_lock lock(mutex);
    while (!stopped.wait_for(lock, stop, kKeyPollInterval,
                             [&stop] { return stop.stop_requested(); })) {
      if (auto keys = files.poll()) changed(std::move(*keys));
    }
  });
}

}  // namespace parley::daemon
