// The versions of equal plain puts in conditions, between the nodes of several releases.
#include "base/plain_op.h"
#include "tests/sim/cases/http_nodes.h"

namespace parley::sim {
namespace {

struct EqualPuts : HttpNodes {
  // Each letter is a plain put that has seen no other.
  EqualPuts(std::string_view letters, bool has_older_member)
      : HttpNodes([has_older_member](SimProcess& node) {
          // So no put absorbs the others, as none does at a node of an earlier release.
          REQUIRE(node.config().replication.max_siblings.set(128).ok());
          if (has_older_member && node.name() == DirectedCluster::address('A'))
            node.config().features = membership::kFeaturesOfRelease4;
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
  // One node has made all dots, so this is their order, in which 0.4.0 reads and compares them.
  std::string list_of_release4() const { return list_of(versions); }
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

std::string letters_of_puts() { return GENERATE("xwx", "xx", "xwxw", "xxxxxxxxxxxxxxxxxx"); }

TEST_CASE("entity tags: beside 0.4 every answer has the list that its leader compares") {
  EqualPuts http(letters_of_puts(), true);
  const std::string list = http.list_of_release4(), tag = '"' + list + '"';
  CHECK(http.ask('B', "GET /v1/default/k?format=json").value("etag", "") == tag);
  CHECK(EqualPuts::list_of(http.cluster.door('B').read("k", "all").values) == list);
  client::ScanOptions scan;
  scan.wants = client::ScanWants::Values;
  CHECK(EqualPuts::list_of(http.cluster.door('B').list(scan).rows.at(0).values) == list);
  CHECK(http.put_if_match("\"stale\"").value("etag", "") == tag);
  CHECK(http.put_if_match(tag).value("status", 0) == 200);
}

TEST_CASE("entity tags: a leader takes the list of any release and no shorter one") {
  EqualPuts http(letters_of_puts(), false);
  const std::string own = EqualPuts::list_of(http.cluster.door('B').read("k", "all").values);
  CHECK(std::ranges::count(own, ',') < 16);
  for (const char* condition : {"IFMATCH", "IFVERSION"}) {
    const auto holds = [&](const std::string& list) {
      return !http.cluster.door('B').apply("k", {{condition, list}}, {}, "serial").error;
    };
    CHECK(holds(own));
    CHECK(holds(http.list_of_release4()));
    CHECK_FALSE(holds(own.substr(0, own.rfind(','))));
  }
  CHECK(http.put_if_match('"' + http.list_of_release4() + '"').value("status", 0) == 200);
}

}  // namespace
}  // namespace parley::sim
