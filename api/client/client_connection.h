// ClientConnection: one node as the client library talks to it. Dials on demand, keeps the RPC
// session, notices its end. Nothing is asked of what turns out to be no node's client port. A
// driver; loop thread only, with a KjPort on it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/client/client_login.h"
#include "api/client/known_cluster.h"
#include "api/schema/parley.capnp.h"
#include "base/ids.h"
#include "base/lifetime.h"
#include "base/result.h"
#include "runtime/loop.h"
#include "runtime/network.h"

namespace parley::client {

class ClientConnection {
 public:
  // `cluster`, unless it is null, outlives this. A node that is not of it counts as unreachable.
  ClientConnection(Endpoint endpoint, runtime::Loop& loop, runtime::Network& network,
                   LoginSource login = {}, const KnownCluster* cluster = nullptr);
  ~ClientConnection();

  // Exactly once, never inside the call, unless this is destroyed first. After an error nothing can
  // have been sent: it is Unreachable, NotReady, or why the login was refused. A node that refused
  // a moment ago is not dialled again at once: the same error.
  //
  // `needs_clock`: it also waits until date_write() can tell a time, and so do the calls behind it.
  // The clocks then have to be compared at `since` or later.
  void when_ready(std::function<void(Status)> ready, bool needs_clock = false,
                  Instant since = Instant::min());
  // True if a node has answered on a connection that still stands.
  bool is_open() const {
    return session_ != nullptr && !first_word_.pending() && (is_node_ || login_);
  }
  // Dials if that is due, with nobody waiting for it.
  void open_in_background();
  // Only in the turn in which when_ready() said yes.
  api::schema::KeyValue::Client key_value();
  api::schema::Admin::Client admin();
  std::uint32_t date_write();  // as in NodeClock

  void forget_clock();
  void check_cluster_again() { is_checked_ = cluster_ == nullptr; }

  // The greeting is the node's answer to keyValue(). It tells the clock and the centre.
  bool is_greeted() const;
  const std::string& dc() const { return dc_; }

  // A call was refused as Unauthenticated, as happens when the secret of the login is removed.
  void log_in_again();

  const Endpoint& endpoint() const { return endpoint_; }

 private:
  struct Session;
  struct Waiting {
    std::function<void(Status)> ready;
    Instant since;
  };

  void dial();
  void dialled(Result<std::unique_ptr<runtime::Connection>> result);
  void begin_session(std::unique_ptr<runtime::Connection> connection);
  void log_in(std::unique_ptr<runtime::Connection> wire);
  void send_login(const std::string& password, const std::string& second);
  void check_cluster();
  void reject(const Error& error);
  void ask_clock();
  void release_waiting();
  void heard(const std::optional<std::string>& stranger);
  void refuse(const Error& error);
  void tell_waiting(const Status& status);
  void broken();

  const Endpoint endpoint_;
  runtime::Loop& loop_;
  runtime::Network& network_;
  const LoginSource login_;
  const KnownCluster* const cluster_;
  bool is_checked_ = false;  // the session's node is of that cluster, or need not be
  std::unique_ptr<Session> session_;
  std::vector<std::unique_ptr<Session>> dying_;  // broken; destroyed in a later turn
  bool dialling_ = false;
  std::vector<Waiting> waiting_;
  Duration back_off_{};
  Instant dial_not_before_{};
  Error last_error_;
  bool is_node_ = false;        // it has spoken Cap'n Proto
  runtime::Timer first_word_;   // while that, the login or the check of the cluster is awaited
  bool needs_clock_ = false;    // one of `waiting_` does
  runtime::Timer clock_timer_;  // while they wait for it
  std::string tls_failure_, dc_;
  Lifetime lifetime_;
};

}  // namespace parley::client
