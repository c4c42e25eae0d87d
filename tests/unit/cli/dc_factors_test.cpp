#include "tools/cli/verbs/dc_factors.h"

#include "tests/catch.h"

namespace parley::cli {
namespace {

TEST_CASE("dc factors: the usual spellings mean the same", "[cli]") {
  for (const char* text :
       {"east=3,us-2=0", "east:3,us-2:0", " east = 3, us-2 = 0,\r\n", "east=03 us-2=0",
        "{'east': 3, 'us-2': '0'}", R"({"east":3,"us-2":0})"}) {
    INFO(text);
    const auto factors = parse_dc_factors(text);
    REQUIRE(factors.ok());
    CHECK(factors_text(*factors) == "east=3,us-2=0");
  }
}

TEST_CASE("dc factors: a mistake is refused with its cause", "[cli]") {
  for (const auto& row : {std::pair{"", "name each"},
                          {"east=3,west", "a name and a number"},
                          {"3,west=3", "a name and a number"},
                          {"east=,west=3", "not 'west'"},
                          {"east=3,East=2", "twice"},
                          {"east=-1", "not '-1'"},
                          {"east=2.5", "not '2.5'"},
                          {"east=4294967299", "small"},
                          {"a/b=3", "not 'a/b'"}}) {
    INFO(row.first);
    const auto factors = parse_dc_factors(row.first);
    REQUIRE_FALSE(factors.ok());
    CHECK(factors.error().message.find(row.second) != std::string::npos);
  }
}

TEST_CASE("dc names: lists add up, and none may be empty or repeated", "[cli]") {
  CHECK(client::dcs_text(*parse_dc_names({"east, west", "north"})) == "east,west,north");
  for (const char* wrong : {"", "east,east", "east=3"}) CHECK_FALSE(parse_dc_names({wrong}).ok());
}

}  // namespace
}  // namespace parley::cli
