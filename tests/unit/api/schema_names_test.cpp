// The names in api/parley.capnp have to suit the code generators of other languages.
#include <capnp/schema.h>

#include <fstream>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "api/schema/parley.capnp.h"
#include "base/text.h"
#include "tests/catch.h"
#include "tests/paths.h"

namespace parley::api {
namespace {

// Rust's generator makes a module in snake case of each declaration, of each group, and of the
// parameters and results of each method. So two names in one scope must differ in more than case.
std::vector<std::string> colliding_names(std::istream&& schema) {
  const std::regex token(R"(\b(?:struct|enum|interface|annotation)\s+(\w+))"
                         R"(|(\w+)\s*:\s*(?:group|union)\b|(\w+)\s*@\d+\s*\(|[{}])");
  std::vector<std::set<std::string>> scopes(1);
  std::vector<std::string> colliding;
  const auto declare = [&](const std::string& name) {
    if (!scopes.back().insert(lower_case(name)).second) colliding.push_back(name);
  };
  for (std::string line; std::getline(schema, line);) {
    line = line.substr(0, line.find('#'));
    for (std::sregex_iterator at(line.begin(), line.end(), token), end; at != end; ++at) {
      if (at->str() == "{") {
        scopes.emplace_back();
      } else if (at->str() == "}") {
        scopes.pop_back();
      } else if (at->length(3) > 0) {
        for (const char* suffix : {"Params", "Results"}) declare(at->str(3) + suffix);
      } else {
        declare(at->str(1) + at->str(2));
      }
    }
  }
  return colliding;
}

TEST_CASE("schema names: no two in a scope differ only in case", "[api][parley.capnp]") {
  std::ifstream schema(source_dir() + "/api/parley.capnp");
  REQUIRE(schema.is_open());
  const auto collisions = colliding_names(std::move(schema));
  CHECK(collisions.empty());
}

TEST_CASE("schema names: each kind of collision is found (a planted schema)", "[api]") {
  const auto found = colliding_names(std::istringstream(R"(
    annotation right(method) :Right;
    enum Right { none @0; }
    struct Value { struct Expiry {}
      expiry :union { never @0 :Void; after @1 :UInt32; } }
    struct Expiry {}  # struct Value
    interface Store { struct GetResults {}
      get @0 () -> (); })"));
  CHECK(found == std::vector<std::string>{"Right", "expiry", "getResults"});
}

TEST_CASE("schema names: the annotation of rights has its released id", "[api][parley.capnp]") {
  const auto method = capnp::Schema::from<schema::Admin>().getMethodByName("status");
  CHECK(method.getProto().getAnnotations()[0].getId() == 0xdc7fe6cafdd187a6U);
}

}  // namespace
}  // namespace parley::api
