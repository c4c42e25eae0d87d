// How a client gets into a secured cluster.
#pragma once

#include <string>

namespace parley::client {

// With a password or a secret, all connections speak TLS 1.3 and log in. The files are read once.
struct Credentials {
  std::string password = {};  // as `parley user add` has printed it
  // The root that `parley ca` prints, or that of the nodes' --tls-cert. Empty: those of the system.
  std::string ca_file = {};
  // Instead of both: the cluster's secret, which gives all rights.
  std::string secret_file = {};
  // A node's --tls-cert has to list its address, the host of one of the endpoints, or this name.
  std::string server_name = {};

  bool operator==(const Credentials&) const = default;
};

}  // namespace parley::client
