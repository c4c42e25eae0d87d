// SharedPorts: the supervisor's side of the configured ports. It accepts each connection, and puts
// it unread into the inbox of a node, a Unix socket. It is the driver of node_choice.h.
//
// The supervisor has both ends of each inbox, so it takes back what a node that ends or hangs has
// not taken. A port is open only while some node listens, so that clients are refused otherwise.
#pragma once

#include <deque>
#include <map>

#include "base/log.h"
#include "base/log_pause.h"
#include "runtime/descriptor.h"
#include "tools/daemon/machine/node_choice.h"
#include "tools/daemon/machine/port_request.h"

namespace parley::daemon {

class SharedPorts {
 public:
  // A connection goes to another node after so long in an inbox.
  static constexpr Duration kMaxInboxTime = 1s;

  // Nodes send their PortRequests to the other end of `requests`.
  SharedPorts(int requests, Logger log) : requests_(requests), log_(log) {}

  // Blocks for so long.
  void serve(Duration span);
  void on_report(NodeNumber number, const NodeReport& report) { choice_.on_report(number, report); }
  void on_exit(NodeNumber number);

 private:
  struct Port {
    // No node could take these yet. The kernel's backlog holds further ones meanwhile.
    std::deque<runtime::Descriptor> waiting;
    runtime::Descriptor listener;
    std::map<NodeNumber, runtime::SocketPair> inboxes;
    bool is_round_robin = false;
    NodeNumber last = 0;

    void take_back(NodeNumber number);
    void close_inbox(NodeNumber number);
  };

  void read_requests();
  Status add_inbox(const PortRequest& request, runtime::SocketPair inbox);
  void check_inboxes();
  bool hand_over(const Endpoint& at, Port& port);

  const int requests_;
  const Logger log_;
  LogPause failures_;
  NodeChoice choice_;
  std::map<Endpoint, Port> ports_;
};

}  // namespace parley::daemon
