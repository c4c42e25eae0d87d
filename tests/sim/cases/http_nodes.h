// Three whole nodes that are asked over HTTP.
#pragma once

#include "api/json/result_json.h"
#include "tests/sim/cases/directed_cluster.h"

namespace parley::sim {

struct HttpNodes {
  explicit HttpNodes(const std::function<void(SimProcess&)>& configure = [](SimProcess&) {})
      : cluster("ABC", 3, configure) {}

  // The JSON of the answer, with its "status" and "etag".
  api::Json ask(char at, const std::string& line, const std::string& headers = "",
                const std::string& body = "") {
    const std::string address = DirectedCluster::address(at);
    std::string answer;
    std::unique_ptr<runtime::Connection> link;
    cluster.world().node("127.0.9.1").network().connect("", {address, 7404}, 1s, [&](auto made) {
      REQUIRE(made.ok());
      link = std::move(*made);
      link->listen_to([&](ByteView bytes) { answer += bytes; }, [](const Error&) {});
      link->send(line + " HTTP/1.1\r\nHost: " + address + "\r\n" + headers +
                 "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
    });
    REQUIRE(cluster.world().run_until([&] { return answer.ends_with("}\n"); }, 5s));
    api::Json json = api::Json::parse(answer.substr(answer.find("\r\n\r\n")));
    json["status"] = std::stoi(answer.substr(9, 3));
    if (const auto tag = answer.find("ETag: "); tag != answer.npos)
      json["etag"] = answer.substr(tag + 6, answer.find('\r', tag) - tag - 6);
    return json;
  }
  int status(char at, const std::string& line, const std::string& headers = "",
             const std::string& body = "") {
    return ask(at, line, headers, body).value("status", 0);
  }
  api::Json increment(char at, const std::string& headers) {
    return ask(at, "POST /v1/default/n?incr", headers);
  }
  std::string op_id() { return "Parley-Op-Id: " + to_text(cluster.door('A').mint_op()) + "\r\n"; }
  std::string first_sent(std::int64_t ahead_ms = 0) {
    return "Parley-First-Sent: " + std::to_string(cluster['A'].wall().millis + ahead_ms) + "\r\n";
  }
  std::string once() { return op_id() + first_sent(); }

  DirectedCluster cluster;
};

}  // namespace parley::sim
