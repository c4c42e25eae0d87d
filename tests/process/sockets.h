// Raw sockets for hostile bytes and plain HTTP.
#pragma once

#include <chrono>
#include <string>

namespace parley::process_test {

// Connects, sends, and reads until the peer closes, `patience` has passed or `until` has come.
// `connected` is false when the connection was refused.
struct Exchange {
  bool connected = false;
  bool closed_by_peer = false;
  std::string answer;
};
Exchange send_tcp(const std::string& address, int port, const std::string& bytes,
                  std::chrono::milliseconds patience = std::chrono::milliseconds(300),
                  const std::string& until = {});
void send_udp(const std::string& address, int port, const std::string& bytes);
// The whole answer to GET `path`; status 0 when there was none.
struct HttpAnswer {
  int status = 0;
  std::string head, body;
};
HttpAnswer http_get(const std::string& address, int port, const std::string& path);
// The same for any method; `headers` are whole lines.
HttpAnswer http_ask(const std::string& address, int port, const std::string& method,
                    const std::string& path, const std::string& body = {},
                    const std::string& headers = {});

}  // namespace parley::process_test
