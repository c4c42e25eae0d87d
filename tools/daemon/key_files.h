// The files of --secret-file, --tls-cert and --tls-key: read at the start, and again while the node
// runs.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <thread>

#include "tools/daemon/daemon_config.h"

namespace parley::daemon {

WallTime system_time();

// Fills in the keys and the own names of the node. InvalidArgument names the flag and the cause.
// A certificate that only clients would refuse is no error, so that no date keeps a replica away.
Status load_keys(DaemonConfig& config, const Logger& log);

// Finds out whether the files have changed. New contents count once they were read twice in a row,
// so half a file or half a pair does not. While they are wrong, the last good ones stay in use.
// A certificate is judged again as time passes, since it may become valid or expire.
class KeyFiles {
 public:
  KeyFiles(const node::NodeConfig& node, const Logger& log);
  // The keys, if they are new.
  std::optional<node::NodeKeys> poll(WallTime now = system_time());

 private:
  template <typename T>
  struct Watched {
    Result<T> seen;
    bool is_rereadable = true;  // a pipe is not
    bool is_settled = true;

    bool settles_on(Result<T> read);
  };
  void complain(const Error& error) const;
  void judge_certificate(WallTime now);

  const std::string secret_file_, tls_cert_, tls_key_;
  const Logger log_;
  node::NodeKeys keys_;
  Watched<crypto::Secrets> secrets_;
  Watched<crypto::OwnCertificate> certificate_;
  WallTime judged_at_;
};

// Polls twice a second on a thread of its own, since a disk may take its time, and calls `changed`
// there. A node without a secret gets no thread.
std::jthread watch_keys(const node::NodeConfig& node, const Logger& log,
                        std::function<void(node::NodeKeys)> changed);

}  // namespace parley::daemon
