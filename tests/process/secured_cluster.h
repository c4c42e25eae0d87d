// Real nodes with a secret, which never run as root, and a folder in which a test types commands.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/crypto/tls_session.h"
#include "tools/local/local_cluster.h"

namespace parley::process_test {

inline constexpr int kRpcPort = 7400, kPeerPort = 7401, kConsolePort = 7402, kRedisPort = 7403,
                     kApiPort = 7404;

// The folder holds `secret`, its root `ca.pem`, and `wrong.pw`, a password of no user. Node i has
// its data in `data<i>`, and all nodes are seeds.
class SecuredCluster {
 public:
  // Starts nothing yet. The flags may name files of the folder.
  explicit SecuredCluster(std::size_t size, std::vector<std::string> flags = {});

  local::LocalCluster& nodes() { return nodes_; }
  std::string path(const std::string& name) const { return folder_.path() + "/" + name; }
  std::string first_line(const std::string& name) const;

  // Later commands and launches take `parley` and `parleyd` from there. Running nodes go on.
  void use_programs(const std::string& folder) const;
  // Shell commands that precede the node from its next launch on. They may change $secret.
  void before_launch(std::size_t i, const std::string& commands);
  // Launches all, and waits until each sees all as up.
  void start();
  void restart(std::size_t i);
  void wait_all_up();

  // Runs `sh -e` in the folder, as the nodes' user. $N0, $N1 and so on are the addresses. `parley`
  // asks node 0, `operator` adds the secret, and `as NAME` adds the password in NAME.pw.
  local::RunResult sh(const std::string& commands) const;
  // Their standard output. They must succeed.
  std::string ok(const std::string& commands) const;
  // They must end with this code, and print `text` somewhere.
  void check_fails(const std::string& commands, int exit_code, const std::string& text) const;
  // Writes NAME.pw. `rights`: flags of `parley user add`.
  client::Credentials add_user(const std::string& name, const std::string& rights) const;

  std::unique_ptr<client::Client> client(std::size_t i, client::Credentials credentials,
                                         bool learn_ring = false) const;
  crypto::Secrets secrets() const;
  crypto::TlsContextPtr client_tls() const;
  double metric_at(std::size_t i, const std::string& name) const;

  // Waits for a line of the node's log that has all these parts.
  void check_logged(std::size_t i, const std::vector<std::string>& parts) const;
  // The nodes log at the level debug.
  void check_no_secret_logged() const;

 private:
  local::ScratchDirectory folder_;
  local::LocalCluster nodes_;
};

// One connection that stays open, and that no library dials again behind the test's back.
class HeldConnection {
 public:
  // With a context, it waits for the handshake.
  HeldConnection(const std::string& address, int port, crypto::TlsContextPtr tls = {},
                 const std::string& from = "127.0.0.1");
  ~HeldConnection();
  HeldConnection(const HeldConnection&) = delete;
  HeldConnection& operator=(const HeldConnection&) = delete;

  // What the socket does not take at once is dropped.
  void send(const std::string& bytes);
  // What has come when `until` is among it, or when the connection has ended ("": only then).
  std::string ask(const std::string& bytes, const std::string& until = "\r\n");
  bool wait_closed();

 private:
  bool receive();
  void send_raw(const std::string& bytes) const;

  const int fd_;
  std::unique_ptr<crypto::TlsSession> tls_;
  std::string received_;
  bool is_closed_ = false;
};

// Reports a skip if this shell command fails.
bool has_tool(const std::string& command);

}  // namespace parley::process_test
