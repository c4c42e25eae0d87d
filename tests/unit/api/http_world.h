// The HTTP service in the virtual world, and clients of bare bytes.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/console/http_service.h"
#include "runtime/kj/kj_port.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"

namespace parley::fake {

// A client of bare bytes.
struct Visitor {
  std::unique_ptr<runtime::Connection> connection;
  std::string received;
  bool closed = false;
};

std::unique_ptr<Visitor> visit(World& world, Node& from, const Endpoint& at);

struct HttpWorld {
  World world{3};
  Node& node = world.node("127.0.0.1");
  Node& outside = world.node("127.0.0.9");
  const Endpoint at{"127.0.0.1", 7402};
  MetricRegistry registry;
  runtime::KjPort port{node.loop()};
  std::string metrics_text = "# HELP parley_x X.\nparley_x 1\n";
  std::optional<std::string> not_ready;
  std::unique_ptr<api::HttpService> service;

  explicit HttpWorld(const api::HttpLimits& limits = {}, api::Console* console = nullptr,
                     std::string token = "");

  std::unique_ptr<Visitor> visit() { return fake::visit(world, outside, at); }
  // What comes back within 100 ms for these bytes on a new connection.
  std::string ask(const std::string& bytes);
  std::string get(const std::string& path);
};

bool starts(const std::string& text, const std::string& with);
bool has(const std::string& text, const std::string& part);
std::string body_of(const std::string& response);

}  // namespace parley::fake
