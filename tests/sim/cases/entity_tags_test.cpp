// The versions of equal plain puts in conditions.
#include "base/plain_op.h"
#include "tests/sim/cases/http_nodes.h"

namespace parley::sim {
namespace {

struct EqualPuts : HttpNodes {
  // Each letter is a plain put that has seen no other.
  explicit EqualPuts(std::string_view letters)
      : HttpNodes([](SimProcess& node) {
          // So no put absorbs the others.
          REQUIRE(node.config().replication.max_siblings.set(128).ok());
        }) {
    Door& door = cluster.door('A');
    for (const char letter : letters) {
      const Bytes value(1, letter);
      const auto put =
          door.write({"k", value, Bytes()}, "all", make_plain_op(value, door.mint_op()));
      REQUIRE(put.outcome == client::Outcome::Ok);
      versions.push_back(put.version);
    }
  }
  // It has every version, in the order of the puts.
  std::string full_list() const { return list_of(versions); }
  api::Json put_if_match(const std::string& tag) {
    return ask('B', "PUT /v1/default/k", "If-Match: " + tag + "\r\n", "new");
  }
  static std::string list_of(const std::vector<std::string>& some) {
    std::string list;
    for (const std::string& one : some) list += (list.empty() ? "" : ",") + one;
    return list;
  }
  static std::string list_of(const std::vector<client::Value>& values) {
    std::vector<std::string> some;
    some.reserve(values.size());
    for (const client::Value& one : values) some.push_back(one.version);
    return list_of(some);
  }

  std::vector<std::string> versions;
};

TEST_CASE("entity tags: a leader takes the list of a read or the full one, and no shorter one") {
  EqualPuts http(GENERATE("xwx", "xx", "xwxw", "xxxxxxxxxxxxxxxxxx"));
  const std::string own = EqualPuts::list_of(http.cluster.door('B').read("k", "all").values);
  CHECK(std::ranges::count(own, ',') < 16);
  for (const char* condition : {"IFMATCH", "IFVERSION"}) {
    const auto holds = [&](const std::string& list) {
      return !http.cluster.door('B').apply("k", {{condition, list}}, {}, "serial").error;
    };
    CHECK(holds(own));
    CHECK(holds(http.full_list()));
    CHECK_FALSE(holds(own.substr(0, own.rfind(','))));
  }
  CHECK(http.put_if_match('"' + http.full_list() + '"').value("status", 0) == 200);
}

}  // namespace
}  // namespace parley::sim
