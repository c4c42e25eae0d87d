// Ranges and scans of sorted partitions, by the command line and the C++ client.
#include "tests/process/chat_site.h"
#include "tests/process/metrics.h"

namespace parley::process_test {
namespace {

client::ReadOptions chat_read() {
  client::ReadOptions options;
  options.keyspace = "chat";
  return options;
}

client::WriteOptions chat_write() {
  client::WriteOptions options;
  options.keyspace = "chat";
  return options;
}

// Each page is asked of the next node, and its cursor is pasted without quotes.
std::string in_pages(const ChatSite& at, const std::string& command) {
  std::string out, cursor;
  for (std::size_t page = 0; page < 50; ++page) {
    const RunResult result = at.sh(command + " -e " + at.address(page % at.size()) + cursor);
    INFO(result.err);
    REQUIRE(result.exit_code == 0);
    out += result.out;
    if (!result.err.starts_with("there may be more")) return out;
    cursor = result.err.substr(result.err.find(" --"));
  }
  return "it does not end";
}

TEST_CASE("range: bounds, directions and limits choose the rows", "[range]") {
  const ChatSite at;
  for (const char* prefix : {"ann/", "anna/", "ann"}) at.add(prefix, 8, 11);
  at.ok("parley put -k chat ann profile");
  CHECK(at.range("ann/") == "ann/0008 v ann/0009 v ann/0010 v ann/0011 v");
  CHECK(at.range("ann/001") == "ann/0010 v ann/0011 v");
  CHECK(at.range("ann/ --reverse --limit 1") == "ann/0011 v");
  CHECK(at.range("ann/ --from ann/0009 --to ann/0011") == "ann/0009 v ann/0010 v");
  CHECK(at.range("ann/ --from ann/0009 --to ann/0011 --reverse") == "ann/0010 v ann/0009 v");
  CHECK(at.range("--hex 616e6e2f --to 616e6e2f30303039 --after ''") == "ann/0008 v");
  CHECK(at.json("range -k chat bob/") ==
        Json::parse(R"({"rows":[],"count":0,"skipped":0,"level":"quorum","next":null})"));

  for (const std::string verb : {"parley range -k chat ", "parley range -k chat --delete "}) {
    at.ends(verb + "ann", 2, "separator");
    at.ends(verb + "ann/ -k default", 2, "separator");
    at.ends(verb + "''", 2, "PREFIX must");
    at.ends(verb + "ann/ --from 0009", 2, "whole key that begins with ann/");
    at.ends(verb + "ann/ --to ''", 2, "whole key");
    at.ends(verb + "ann/ --reverse --from ann/2 --to ann/1", 2, "swap them");
    at.ends(verb + "ann/ --after bob/1", 2, "no cursor");
    at.ends(verb + "ann/ --limit 0", 2, "1 or more");
  }
  CHECK(at.json("range -k chat ann/ --delete --reverse --limit 1") ==
        Json{{"deleted", 1}, {"level", "quorum"}, {"next", "ann/0011"}});
  CHECK(at.range("ann/ --delete --to ann/0010") == "2 rows deleted");
  CHECK(at.range("ann/") == "ann/0010 v");
  CHECK(at.ok("parley count -k chat") == "10\n");
}

TEST_CASE("range: its contexts replace what it has shown (also in the shell)", "[range]") {
  const ChatSite at;
  const std::string sibling = "parley put -k chat ann/1 b --blind; ";
  at.ok("parley put -k chat ann/1 a; " + sibling);
  CHECK(at.range("ann/") == "ann/1 a ann/1 b");
  const Json row = at.json("range -k chat ann/").at("rows").at(0);
  CHECK(values_of(row) == std::set<std::string>{"a", "b"});
  const auto context = row.at("context").get<std::string>();
  CHECK(at.ok("parley range -k chat ann/ -v | cut -f3 | uniq") == context + "\n");
  at.ok(sibling + "parley put -k chat ann/1 c --context " + context);
  CHECK(at.range("ann/") == "ann/1 b ann/1 c");
  at.ok("parley shell -x 'use chat' -x 'range ann/' -x 'put ann/1 d'");
  CHECK(at.range("ann/") == "ann/1 d");
  const std::string shell =
      "parley shell -o json -k chat -x 'consistency read one' -x 'consistency write all' -x ";
  CHECK(Json::parse(at.ok(shell + "'range ann/' | tail -1")).at("level") == "one");
  CHECK(Json::parse(at.ok(shell + "'range ann/ --delete' | tail -1")).at("level") == "all");
}

TEST_CASE("range: any node takes a pasted cursor (binary keys, then a node down)", "[range]") {
  ChatSite at({.nodes = 3});
  const auto db = at.client({}, 60s);
  const std::vector<Bytes> ends{"", Bytes(1, '\0'), "\n", " $x'", "a", "é", "\xff", "\xff\xff"};
  for (const Bytes& end : ends) REQUIRE_FALSE(db->put("0xab/" + end, "\t", chat_write()).error);
  const client::RangePage all = db->range({.prefix = "0xab/"}, chat_read());
  REQUIRE(all.rows.size() == ends.size());
  for (std::size_t i = 0; i < ends.size(); ++i) CHECK(all.rows[i].key == "0xab/" + ends[i]);
  at.add("bob/", 1, 3);
  const std::string range = "parley range -k chat 0xab/";
  CHECK(at.ok(range + " | cut -f2 | uniq -c | xargs") == "8 0x09\n");
  CHECK(in_pages(at, range + " --limit 1") == at.ok(range));
  CHECK(in_pages(at, range + " --limit 3 --reverse") == at.ok(range + " | tac"));
  const std::string scan = "parley scan -k chat";
  CHECK(at.ok(scan + " | wc -l") == "11\n");
  CHECK(in_pages(at, scan + " --limit 2") == at.ok(scan));
  CHECK(in_pages(at, scan + " --limit 3 --prefix 0xab/") == at.ok(range + " | cut -f1"));
  CHECK(at.json("range -k chat 0xab/ --reverse").at("rows").at(0).contains("key_base64"));

  const Bytes cursor = db->range({.prefix = "0xab/", .limit = 3}, chat_read()).next;
  at.kill9(2);
  for (int turn = 0; turn < 3; ++turn)
    CHECK(db->range({.prefix = "0xab/", .after = cursor}, chat_read()).rows.size() == 5);
  CHECK(at.range("0xab/ --delete") == "8 rows deleted");
  CHECK(at.ok("parley count -k chat") == "3\n");
}

TEST_CASE("range: rows are as fresh as the level (differing replicas, a node down)", "[range]") {
  ChatSite at({.nodes = 3, .flags = {"--allow-faults"}}, "--rf 2");
  at.add("ann/", 1, 40);
  const auto owners = at.client({}, 60s)->endpoints("ann/", "chat");
  REQUIRE(owners);
  const std::string a = owners->at(0).address, b = owners->at(1).address;
  const std::string via_third = "ann/ -e " + at.address(3 - at.index_of(a) - at.index_of(b));
  // The replicas cannot repair each other, but the third node reaches both.
  at.ok("parley fault partition --for 5m " + a + " / " + b);
  CHECK(at.range("ann/ --delete --to ann/0039 -c one -e " + a) == "38 rows deleted");
  at.ok("for n in 40 41; do parley put -k chat ann/00$n new -c one -e " + b + "; done");
  REQUIRE(at.range("ann/ -c one -e " + a) == "ann/0039 v ann/0040 v");
  REQUIRE(at.range("ann/ -c one --limit 1 -e " + b) == "ann/0001 v");
  CHECK(at.range(via_third + " --limit 1") == "ann/0039 v");
  CHECK(at.range(via_third + " --reverse --limit 2") == "ann/0041 new ann/0040 new");

  at.kill9(at.index_of(a));
  REQUIRE(at.wait_settled());
  CHECK(at.ends("parley range -k chat " + via_third, 4).empty());
  at.ends("parley range -k chat --delete " + via_third, 4, "nothing was deleted");
  CHECK(at.range(via_third + " -c one") == "ann/0039 v ann/0040 new ann/0041 new");
}

TEST_CASE("range: a delete that fails midway says whether a repeat is safe", "[range]") {
  ChatSite at({.nodes = 2}, "--rf 2");
  at.ok("parley put -k chat ann/z v -c serial");
  at.kill9(1);
  REQUIRE(at.wait_settled());
  // The serial row needs both replicas.
  const std::string line =
      "parley put -k chat ann/a v -c one; parley range -k chat ann/ --delete -c one";
  at.ends(line, 5, "at least 1 row deleted: run it again");
  at.ends(line + " --limit 2", 5, "--limit counts anew");
}

TEST_CASE("range: a partition of several pages is listed, and its tombstones are crossed",
          "[range]") {
  const ChatSite at;
  at.add("ann/", 1, 2300);
  at.add("bob/", 1, 5);
  at.ok("seq -f ann/%04g 2300 >keys; parley range -k chat ann/ | cut -f1 | cmp - keys");
  at.ok("parley scan -k chat --prefix ann/ | cmp - keys");
  at.ok("parley export - -k chat | cut -d'\"' -f4 | grep ann/ | cmp - keys");
  CHECK(at.ok("parley count -k chat; parley count -k chat --prefix ann/1") == "2305\n1000\n");
  CHECK(at.json("range -k chat ann/ --limit 1001").at("rows").size() == 1001);

  const auto db = at.client({}, 60s);
  CHECK(db->range({.prefix = "ann/", .wants = client::ScanWants::Count}, chat_read()).count ==
        2300);
  const auto deletion = db->delete_range({.prefix = "ann/", .limit = 1100}, chat_write());
  CHECK((deletion.outcome == client::Outcome::Ok && deletion.deleted == 1100));
  CHECK(at.range("ann/ --delete --to ann/2300") == "1199 rows deleted");
  const Json first = at.json("range -k chat ann/ --limit 1");
  CHECK(first.at("rows").at(0).at("key") == "ann/2300");
  CHECK(first.at("skipped") == 2299);
  CHECK(at.range("ann/ --reverse --limit 2") == "ann/2300 v");

  // A program that passes on only `next` would skip or repeat rows.
  client::ScanOptions by_tokens;
  by_tokens.keyspace = "chat";
  by_tokens.limit = 2;
  CHECK(db->scan(by_tokens).error.value_or(Error{}).message.find("separator") != Bytes::npos);
}

TEST_CASE("range: the client sends each call to a replica of its partition", "[range]") {
  const ChatSite at({.nodes = 3}, "--rf 1");
  const auto db = at.client({}, 60s);
  const auto owners = db->endpoints("ann/", "chat");
  REQUIRE(owners);
  const auto requests_of_others = [&] {
    double sum = 0;
    for (std::size_t i = 0; i < at.size(); ++i) {
      if (at.address(i) != owners->at(0).address)
        sum += metric(http_get(at.address(i), 7402, "/metrics").body, "parley_requests_total");
    }
    return sum;
  };
  const auto strays = [&](client::Client& client) {
    const double before = requests_of_others();
    client::ScanOptions scan;
    scan.keyspace = "chat";
    scan.after.emplace();
    for (int i = 0; i < 6; ++i) {
      const Bytes key = scan.prefix = "ann/" + client::sortable(i);
      REQUIRE_FALSE(client.put(key, "v", chat_write()).error);
      REQUIRE(client.get(key, chat_read()).found);
      REQUIRE_FALSE(client.increment(key + "n", 1, chat_write()).error);
      client.put_batch({{key + "a", "v", {}}, {key + "b", "v", {}}}, chat_write());
      REQUIRE(client.get_batch({key + "a", key + "b"}, chat_read()).at(1).found);
      REQUIRE(client.range({.prefix = key}, chat_read()).count == 4);
      const client::ScanPage page = client.scan(scan);
      REQUIRE((page.count == 4 && page.is_last()));
      REQUIRE(client.delete_range({.prefix = key}, chat_write()).deleted == 4);
    }
    return requests_of_others() - before;
  };
  const std::size_t other = (at.index_of(owners->at(0).address) + 1) % at.size();
  CHECK(strays(*at.client({other}, 60s, false)) >= 6 * 8);
  // The first calls are sent before the ring and the separator are known.
  CHECK(eventually(30s, [&] { return strays(*db) == 0; }));
}

}  // namespace
}  // namespace parley::process_test
