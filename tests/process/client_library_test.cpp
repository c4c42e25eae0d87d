// The client library as other people's programs get it: without a server, without a database.
#include <chrono>
#include <regex>
#include <sstream>

#include "tests/catch.h"
#include "tests/process/client_program.h"

using namespace parley;
using namespace parley::process_test;

TEST_CASE("client library: a program gets neither SQLite nor any of the server's code",
          "[client_library]") {
  const local::ScratchDirectory scratch;
  const auto built = build_client_program(
      "#include \"api/client.h\"\n"
      "using namespace parley::client;  // Options that are left out must cause no warning.\n"
      "WriteOptions a{.trace = true}; ReadOptions b{.trace = true}; ScanOptions c{.limit = 1};\n"
      "PutItem d{.op = {}}; RingOrder e{.vnodes = 1}; FaultSpec f{.cut = true};\n"
      "User g{.admin = true}; Range h{.limit = 1}; KeyspaceSettings i{.ttl_ms = 1};\n"
      "int main() {\n"
      "  const auto client = parley::client::Client::make({.endpoints = {\"127.0.0.1:7400\"}});\n"
      "  return client.ok() && (*client)->status().ok() ? 0 : 1;\n"
      "}\n",
      scratch.path());
  INFO(built.err);
  REQUIRE(built.exit_code == 0);
  const std::string program = scratch.path() + "/program";
  const auto libraries = local::run({"ldd", program});
  REQUIRE(libraries.exit_code == 0);
  CHECK(libraries.out.find("libkj") != std::string::npos);  // it is the list
  CHECK(libraries.out.find("sqlite") == std::string::npos);

  const auto symbols = local::run({"nm", "--demangle", program}, {}, std::chrono::seconds(60));
  REQUIRE(symbols.exit_code == 0);
  CHECK(symbols.out.find("parley::client::Client::status") != std::string::npos);
  // In parley::api the client knows the generated schema, and nothing else.
  const std::regex server(R"(sqlite3_|lua_|parley::(storage|membership|replication|repair)::|)"
                          R"(parley::api::(?!schema::))");
  std::istringstream lines(symbols.out);
  for (std::string line; std::getline(lines, line);) {
    INFO(line);
    CHECK_FALSE(std::regex_search(line, server));
  }
}
