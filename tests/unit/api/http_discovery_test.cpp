// The list of nodes, and the headers by which a client names the node and the release it needs.
#include "api/http/discovery.h"

#include "tests/unit/api/secured_world.h"

namespace parley::api {
namespace {

using fake::has;
using fake::node_id;
using fake::starts;
using membership::Liveness;
using Texts = std::vector<std::string>;

constexpr ring::DcId kEast = 0, kWest = 1;

struct Members {
  Members() {
    view.self = node_id(1);
    view.keyspaces.emplace_back().name = "default";
  }
  membership::Member& add(std::uint8_t number, const std::string& address,
                          std::uint16_t port = 7404, ring::DcId dc = kEast) {
    membership::Member& member = view.members.emplace_back();
    member.record.node = member.record.ring.node = node_id(number);
    member.record.address = address;
    member.record.ring.dc = dc;
    if (port != 0) member.record.items = with_api_port({}, port);
    return member;
  }
  Json ask(const std::string& query = "", const std::string& keyspace = "default") const {
    const auto request = read_nodes_request(keyspace, query);
    REQUIRE(request.ok());
    return Json::parse(nodes_reply(view, *request).body);
  }
  Texts listed(const std::string& query = "", const char* field = "address") const {
    Texts out;
    const Json answer = ask(query);
    for (const Json& node : answer.at("nodes")) out.push_back(node.at(field));
    return out;
  }

  membership::View view;
};

TEST_CASE_METHOD(Members, "node list: it has the members that are up, serve and offer their port",
                 "[api][http_api]") {
  add(1, "10.0.0.1");
  add(2, "fd00:0::2", 8404).liveness = Liveness::Suspect;
  add(3, "10.0.0.3").liveness = Liveness::Dead;
  add(4, "10.0.0.4").liveness = Liveness::Left;
  add(5, "10.0.0.5").record.serves = false;
  add(6, "10.0.0.6", 0);
  CHECK(listed() == Texts{"10.0.0.1:7404", "[fd00::2]:8404"});
  CHECK(listed("dc=west", "host") == Texts{"10.0.0.1", "fd00::2"});
  CHECK(ask().at("dc").is_null());
  CHECK(ask().at("self") == to_text(node_id(1)));
  CHECK(ask("", "missing").at("error").at("code") == "not_found");
}

TEST_CASE_METHOD(Members, "node list: it has one centre", "[api][http_api]") {
  view.dcs = {{kEast, "east"}, {kWest, "west"}};
  add(1, "10.0.0.1");
  add(2, "10.0.1.2", 7404, kWest);
  add(3, "10.0.1.3", 0, kWest).liveness = Liveness::Left;
  add(4, "10.0.0.1", 8404, kWest);
  const Texts east = {"10.0.0.1:7404"}, west = {"10.0.1.2:7404", "10.0.0.1:8404"};
  for (const char* query : {"", "dc=east", "dc=east&near=10.0.1.2", "near=db.example",
                            "near=10.9.9.9", "near=127.1:7404", "near=a..b",
                            "near=[fe80::1%25eth0]:7404", "near=10.0.0.1", "near=10.0.0.1:7404"}) {
    CAPTURE(query);
    CHECK(listed(query) == east);
    CHECK(ask(query).at("dc") == "east");
  }
  for (const char* query :
       {"dc=west", "near=10.0.1.2", "near=10.0.1.3:7404", "near=10.0.0.1:8404"}) {
    CAPTURE(query);
    CHECK(listed(query) == west);
    CHECK(ask(query).at("dc") == "west");
  }
  CHECK(has(ask("dc=north").dump(), "the cluster has east, west"));
  for (const char* query : {"near=", "dc=", "level=one"})
    CHECK_FALSE(read_nodes_request("default", query).ok());
}

TEST_CASE_METHOD(Members, "node list: the nodes of a machine are one (its first node is down)",
                 "[api][http_api]") {
  const std::uint64_t machine = ring::machine_begun_by(node_id(3));
  add(1, "10.0.0.1").record.ring.machine = machine;
  add(2, "10.0.0.1").record.ring.machine = machine;
  add(3, "10.0.0.1").liveness = Liveness::Dead;
  add(4, "10.0.0.4");
  const std::string first = to_text(node_id(3)), other = to_text(node_id(4));
  CHECK(listed("", "id") == Texts{first, other});
  CHECK(ask().at("self") == first);
  CHECK_FALSE(refuse_misdirected(&view, first, true).has_value());
  CHECK(refuse_misdirected(&view, other, true).value_or(HttpReply{}).status == 421);
}

TEST_CASE("Parley-Node: every route serves the named node, and does nothing at another",
          "[api][http_api]") {
  fake::ApiWorld http;
  const std::string own = "Parley-Node: " + to_text(NodeId{}) + "\r\nParley-Needs: 0.6\r\n";
  const std::string other = "Parley-Node: " + to_text(node_id(9)) + "\r\n";
  const std::vector<std::pair<std::string, std::string>> requests = {
      {"PUT /v1/default/k", "v"},
      {"GET /v1/default/k", ""},
      {"POST /v1/default/n?incr", ""},
      {"POST /v1/default", R"({"requests":[{"key":"k"}]})"},
      {"POST /v1/default:batch", R"({"key":"k","value":"v"})"},
      {"GET /v1/default", ""},
      {"DELETE /v1/default:range?prefix=z/", ""},
      {"GET /v1/default:nodes", ""},
      {"GET /v1/default:keyspace", ""},
      {"GET /v1/status", ""}};
  for (const auto& [line, body] : requests) {
    CAPTURE(line);
    const std::string answer = http.ask(line, other + fake::with_text(body));
    CHECK(starts(answer, "HTTP/1.1 421 "));
    CHECK(has(answer, R"("code":"wrong_node")"));
    CHECK(has(answer, R"("outcome":"not_written")") == !starts(line, "GET"));
  }
  const fake::Coordinator& asked = http.coordinator;
  CHECK(asked.writes + asked.reads + asked.applies + asked.batches == 0);
  for (const auto& [line, body] : requests) {
    CAPTURE(line);
    CHECK(starts(http.ask(line, own + fake::with_text(body)), "HTTP/1.1 200 "));
  }
}

TEST_CASE("Parley-Node: it is checked before the login, and tells a stranger nothing",
          "[api][http_api]") {
  fake::SecuredWorld node;
  node.view->self = node_id(1);
  const auto ask = [&](const NodeId& id) {
    return node.ask(*node.visit(fake::kApiPort),
                    "PUT /v1/default/k HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " +
                        node.password("guesser") + "\r\nParley-Node: " + to_text(id) + "\r\n" +
                        fake::with_text("v"));
  };
  CHECK(starts(ask(node_id(1)), "HTTP/1.1 401 "));
  const std::string misdirected = ask(node_id(2));
  CHECK(starts(misdirected, "HTTP/1.1 421 "));
  CHECK_FALSE(has(misdirected, to_text(node_id(1))));
  node.view = nullptr;
  const std::string early = ask(node_id(1));
  CHECK(starts(early, "HTTP/1.1 503 "));
  CHECK_FALSE(has(early, "its seeds"));
  CHECK(node.calls() == 0);
}

TEST_CASE("Parley-Needs: a later release is refused, and both are named", "[api][http_api]") {
  for (const char* release : {"0.1", "0.6", " 0.6 "}) CHECK(check_needed_release(release).ok());
  for (const char* release : {"0.99", "1.0"})
    CHECK(check_needed_release(release).error().code == ErrorCode::Unsupported);
  for (const char* release : {"", "6", "0.6.0", "0.x", "-1.0", "0.6, 0.6"})
    CHECK(check_needed_release(release).error().code == ErrorCode::InvalidArgument);
  fake::ApiWorld http;
  const std::string answer =
      http.ask("PUT /v1/default/k", "Parley-Needs: 9.10\r\n" + fake::with_text("v"));
  CHECK(starts(answer, "HTTP/1.1 400 "));
  CHECK(has(answer, "needs release 9.10, and this node runs 0."));
  CHECK(http.coordinator.writes == 0);
}

TEST_CASE("Parley-Time: every answer has the cluster's time (also one that the port gives)",
          "[api][http_api]") {
  fake::ApiWorld http(1);
  // The date of the cluster is after its purge mark, whatever the own clock says.
  const std::int64_t mark = http.node.loop().wall().millis + 3'600'000;
  http.kv_parts.purge_numbers.mark = {mark};
  const std::string header = "\r\nParley-Time: " + std::to_string(mark + 1) + "\r\n";
  for (const char* line : {"GET /v1/default/k", "GET /v1/missing/k", "BREW /v1/default/k",
                           "PUT /v1/status", "GET /v1/default/k extra"}) {
    CAPTURE(line);
    CHECK(has(http.ask(line), header));
  }
  http.coordinator.be_silent();
  const auto busy = http.visit();
  busy->connection->send("DELETE /v1/default/k?blind HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
  http.world.run_for(50ms);
  const std::string turned_away = http.ask("GET /v1/default/k");
  CHECK(starts(turned_away, "HTTP/1.1 503 "));
  CHECK(has(turned_away, header));
}

}  // namespace
}  // namespace parley::api
