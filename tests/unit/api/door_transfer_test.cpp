// Export and import through the HTTP API and the Redis port, in virtual time.
#include "api/http/batch.h"
#include "api/http/scan_request.h"
#include "tests/unit/api/doors.h"
#include "tests/unit/api/rows_text.h"

namespace parley::api {
namespace {

using fake::body_of;
using fake::has;
using fake::resp;
using fake::starts;

constexpr const char* kSiblings =
    R"({"key":"k","values":[{"value":""},{"value":"b"},{"value_base64":"/w=="}]})";

std::multiset<Bytes> values_in(Cluster& cluster) {
  std::multiset<Bytes> values;
  for (const auto& one : cluster.get(0, "k", "all").values) values.insert(one.value);
  return values;
}

TEST_CASE("doors: the values of an imported line become siblings, and it can be repeated",
          "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  if (GENERATE(false, true)) REQUIRE(doors.redis("SET k b") == "+OK\r\n");
  const std::multiset<Bytes> all = {"", "b", "\xff"};
  CHECK(doors.load(kSiblings).at("status") == 200);
  CHECK(values_in(cluster) == all);
  CHECK(doors.load(kSiblings).at("body").at("unchanged") == true);
  CHECK(doors.load(kSiblings, "&replace").at("status") == 200);
  CHECK(values_in(cluster) == all);
}

TEST_CASE("doors: an import keeps another value, type or expiry, unless it is to replace it",
          "[api][doors]") {
  Cluster cluster;
  if (GENERATE(false, true)) cluster.let_the_last_writer_win();
  Doors doors(cluster, 0);
  const std::string level = GENERATE("quorum", "one", "any"), old = R"({"key":"k","value":"old"})";
  REQUIRE(doors.redis("SET k new") == "+OK\r\n");
  for (const std::string& line : {old, Bytes(R"({"key":"k","value":"new","ttl":"1h"})"),
                                  Bytes(R"({"key":"k","type":"set","value":["new"]})")}) {
    const Json answer = doors.load(line, "&level=" + level);
    CHECK((answer.at("status") == 409 && answer.at("body").at("outcome") == "not_written"));
    CHECK(has(doors.redis(resp({"PARLEY.IMPORT", line, "LEVEL", level})),
              "line 1: CONFLICT written=no"));
  }
  CHECK(has(doors.http("POST /v1/default?format=csv", "key,value\nk,old\n"),
            "unless you say replace"));
  CHECK(doors.redis(resp({"PARLEY.IMPORT", "key,value\nk,new\n", "FORMAT", "csv"})) == ":1\r\n");
  CHECK(values_in(cluster) == std::multiset<Bytes>{"new"});
  CHECK(doors.load(old, "&replace").at("status") == 200);
  CHECK(values_in(cluster) == std::multiset<Bytes>{"old"});
  CHECK(doors.load(R"({"method":"PUT","key":"k","value":"put"})").at("status") == 200);
}

TEST_CASE("doors: an import at one finds a value that only the other replicas have",
          "[api][doors]") {
  Cluster cluster;
  if (GENERATE(false, true)) cluster.let_the_last_writer_win();
  const auto owners = cluster.owners("k");
  Doors near(cluster, owners[0]);
  cluster.dead = {owners[0]};
  cluster.publish();
  REQUIRE_FALSE(cluster.put(owners[1], "k", "new", "quorum").error);
  cluster.dead.clear();
  cluster.publish();
  CHECK(near.load(R"({"key":"k","value":"old"})", "&level=one").at("status") == 409);
}

TEST_CASE("doors: a list from a Redis tool arrives with its expiry, in any encoding",
          "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  const std::string dump =
      "[\n{\"db\":0,\"key\":\"a\",\"ttl\":-1,\"type\":\"string\",\"value\":\"\xfc\"},\n"
      "{\n\"db\":0,\"key\":\"k\",\"ttl\":900,\"type\":\"set\",\"value\":[\"x\"]}]";
  CHECK(has(doors.http("POST /v1/default?format=jsonl&encoding=latin1", dump),
            "line 3: ttl is '900', whose unit is not clear: say expiry=ttl:s"));
  CHECK(doors.redis("EXISTS a") == ":0\r\n");
  if (GENERATE(false, true)) {
    doors.http("POST /v1/default?format=jsonl&encoding=latin1&expiry=ttl:s&db=0", dump);
  } else {
    doors.redis(resp({"PARLEY.IMPORT", dump, "ENCODING", "latin1", "EXPIRY", "ttl:s", "DB", "0"}));
  }
  CHECK(starts(doors.redis("GET a\r\nTTL a\r\nSCARD k\r\nTTL k"), "$2\r\nü\r\n:-1\r\n:1\r\n:89"));
}

TEST_CASE("doors: a number as a key keeps every digit", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  CHECK(doors.load(R"([{"key":1790123456789012345,"value":"x"}])").at("status") == 200);
  CHECK(doors.redis("GET 1790123456789012345") == "$1\r\nx\r\n");
}

TEST_CASE("doors: a line that is imported in part ends as unknown (too many siblings)",
          "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  Json line = {{"key", "k"}};
  for (int i = 0; i < 65; ++i) line["values"].push_back({{"value", std::to_string(i)}});
  const Json answer = doors.load(line.dump());
  CHECK(answer.at("status") == 504);
  CHECK(answer.at("body").at("outcome") == "unknown");
  CHECK(has(answer.dump(), "written in part; value 65: "));
  const std::string redis =
      doors.redis(resp({"PARLEY.IMPORT", line.dump(), "REPLACE"}) + "PARLEY.RECEIPT");
  CHECK(starts(redis,
               "-PARTIAL ok=0 not_written=0 unknown=1; the first: line 1: UNKNOWN written=maybe"));
  CHECK(has(redis, R"("outcome":"unknown")"));
}

TEST_CASE("doors: a line whose values cannot be siblings writes none of them", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  for (const char* rest :
       {"[]", "1", "[{}]", R"([{"value":"a"},{"value":1}])", R"([{"value":"a","level":"one"}])",
        R"([{"value":"a"}],"value":"b")", R"([{"value":"a"}],"method":"DELETE")",
        R"([{"value":"a"}],"blind":true,"op_id":"7d0a3f52-5f0e-4b61-9d0e-0b3f5a1c2d3e")"}) {
    INFO(rest);
    CHECK(doors.load(std::string(R"({"key":"k","values":)") + rest + "}").at("status") == 400);
  }
  Json large = Json::parse(kSiblings);
  large["values"][1]["value"] = std::string(1001, 'x');
  CHECK(doors.load(large.dump()).at("status") == 413);
  cluster.let_the_last_writer_win();
  CHECK(doors.load(kSiblings).at("status") == 400);
  CHECK(values_in(cluster).empty());
}

TEST_CASE("doors: an export reads at quorum unless it is told otherwise (the default is one)",
          "[api][doors]") {
  Cluster cluster;
  cluster.base.keyspaces[0].read_level =
      replication::level_code({replication::Level::Kind::One, 0});
  cluster.publish();
  Doors doors(cluster, 0);
  const auto level_of = [&doors](const std::string& query) {
    const Json page = Json::parse(body_of(doors.http("GET /v1/default" + query)));
    return page.at("level").get<std::string>();
  };
  CHECK(level_of("") == "one");
  CHECK(level_of("?values") == "quorum");
  CHECK(level_of("?values&level=one") == "one");
}

Json answers_to_csv(Doors& doors, const std::string& csv, const std::string& query = "") {
  return Json::parse(body_of(doors.http("POST /v1/default?format=csv" + query, csv))).at("answers");
}

TEST_CASE("doors: CSV is written row by row, and a wrong row is named (as a spreadsheet saves it)",
          "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  const std::string csv =
      "\xef\xbb\xbfStock\r\n\r\nPrice €;sku\r\n1,5;a/b?\r\n2;\r\n\"x\r\ny\";c\r\n3;a/b?\r\n";
  if (GENERATE(false, true)) {
    const Json answers =
        answers_to_csv(doors, csv, "&last_wins&columns=sku,price+%E2%82%AC&level=all&replace");
    REQUIRE(answers.size() == 4);
    CHECK(answers[0].at("body").at("level") == "all");
    CHECK(answers[1].at("status") == 400);
    CHECK(answers[1].at("line") == 5);
    CHECK(answers[3].at("line") == 8);
  } else {
    CHECK(doors.redis(resp({"parley.import", csv, "format", "CSV", "columns", "sku,price €",
                            "replace", "last_wins"})) ==
          "-PARTIAL ok=3 not_written=1 unknown=0; the first: line 5: INVALIDARGUMENT written=no: "
          "there is no key\r\n");
  }
  CHECK(doors.redis("MGET a/b? c") == resp({"3", "x\r\ny"}));
}

TEST_CASE("doors: an import that cannot be read writes nothing, and says why", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  std::string many = "key,value\n";
  for (std::size_t i = 0; i <= 1000; ++i) many += "k,v\n";
  struct Wrong {
    std::string text, format, columns, why;
  };
  for (const Wrong& wrong : std::vector<Wrong>{
           {"k,v\n", "csv", "", "no line names the columns 'key' and 'value'"},
           {"k,v\n", "csv", "1", "columns wants two"},
           {"k,v\n", "jsonl", "1,2", "only the format csv has columns"},
           {"k,v\n", "xml", "", "format must be"},
           {"\xff\xfek", "csv", "", "line 1: this is no text in UTF-8"},
           {"key,value\nk,v\n a ,1\n", "csv", "", "line 3: there are spaces"},
           {"key,value,ttl\nk,v,5\n", "csv", "", "may tell when the value expires"},
           {gzipped(Bytes(8_MiB + 1, ' ')), "csv", "", "more than 8388608 bytes"},
           {gzipped("key,value\nk,v\n").substr(0, 30), "csv", "", "cut short"},
           {"key,value\nk,v\nvalue,key\n", "csv", "", "line 3: this may be a second header"},
           {"k;1,5\n", "csv", "1,2", "say separator"},
           {R"({"key":"k","value":"v"})", "csv", "1,2", "this is JSON"},
           {R"([{"key":"k","value":"v"})", "jsonl", "", "the list is cut short"},
           {many, "csv", "", "at most 1000"},
           {"key,value" + std::string(20'000, '\n') + "k,v", "csv", "", "too many blank rows"},
           {"k,v\n", "csv", std::string(600, 'x') + ",2", "columns wants two"}}) {
    const std::string http = doors.http(
        "POST /v1/default?format=" + wrong.format + "&columns=" + wrong.columns, wrong.text);
    const std::string redis = doors.redis(
        resp({"PARLEY.IMPORT", wrong.text, "FORMAT", wrong.format, "COLUMNS", wrong.columns}));
    INFO(http << redis);
    CHECK((starts(http, "HTTP/1.1 4") && has(http, "not_written") && has(http, wrong.why)));
    CHECK((starts(redis, "-") && has(redis, "written=no") && has(redis, wrong.why)));
  }
  const std::string line = R"({"key":"k","value":"v"})";
  CHECK(starts(doors.redis(resp({"PARLEY.IMPORT", line, "NX"})), "-ERR syntax error written=no"));
  CHECK(
      starts(doors.redis(resp({"PARLEY.IMPORT", line, "LEVEL"})), "-ERR syntax error written=no"));
  CHECK_FALSE(has(doors.redis(resp({"PARLEY.IMPORT", line, "NX"}) + "PARLEY.RECEIPT"), "\"key\""));
  const std::string endless(2000, 'x');
  CHECK(has(doors.redis(resp({"PARLEY.IMPORT", line, "TIMEOUT", endless})), "timeout is too long"));
  CHECK(has(doors.http("POST /v1/default?format=jsonl&timeout=" + endless, line), "are too long"));
  CHECK(has(doors.redis(resp({"PARLEY.IMPORT", R"({"key":"k"})"})), "there is no value"));
  CHECK(values_in(cluster).empty());
}

TEST_CASE("doors: an import keeps its place in a Redis pipeline, and WAIT counts it",
          "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  const std::string import =
      resp({"PARLEY.IMPORT", "key,value\nk,new\n", "FORMAT", "csv", "REPLACE"});
  CHECK(doors.redis("SET k old\r\n" + import + "GET k") == "+OK\r\n:1\r\n$3\r\nnew\r\n");
  CHECK(doors.redis(import + "WAIT 2 500") == ":1\r\n:2\r\n");
  CHECK(has(doors.redis("SELECT 4\r\n" + import + "PARLEY.RECEIPT"), R"("level":"all")"));
  for (const std::size_t owner : cluster.owners("k")) {
    if (owner != 0) cluster.kill(owner);
  }
  cluster.publish();
  CHECK(starts(doors.redis(import),
               "-PARTIAL ok=0 not_written=1 unknown=0; the first: line 2: UNAV"));
}

TEST_CASE("doors: the receipt of an import is that of the row that failed", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  REQUIRE(doors.load(kSiblings).at("status") == 200);
  const std::string import = resp({"PARLEY.IMPORT", "key,value\na,1\nk,2\nb,3", "FORMAT", "csv"});
  CHECK(has(doors.redis(import + "PARLEY.RECEIPT"), R"({"key":"k","outcome":"not_written")"));
}

TEST_CASE("doors: a later command of a pipeline does not overtake a listing", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  std::string set = "MSET", del = "DEL";
  for (int i = 0; i < 50; ++i) {
    set += " k" + std::to_string(i) + " v";
    del += " k" + std::to_string(i);
  }
  const std::string list =
      GENERATE("PARLEY.EXPORT 0", "PARLEY.COUNT 0", "SCAN 0 COUNT 99", "KEYS *");
  CAPTURE(list);
  REQUIRE(doors.redis(set) == "+OK\r\n");
  CHECK(doors.redis("PARLEY.COUNT 0 MATCH k1*") == "*2\r\n$1\r\n0\r\n:11\r\n");
  const std::string whole = doors.redis(list);
  CHECK(doors.redis(list + "\r\n" + del) == whole + ":50\r\n");
}

TEST_CASE("doors: CSV leaves out a key with siblings only when it is told to", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  REQUIRE(doors.redis(resp({"PARLEY.IMPORT", kSiblings}) + "SET one 1") == ":1\r\n+OK\r\n");
  const std::string why = "the key k has several values";
  const std::string refused = doors.http("GET /v1/default?values&format=csv");
  CHECK((starts(refused, "HTTP/1.1 409 ") && has(refused, why)));
  CHECK(starts(doors.redis("PARLEY.EXPORT 0 FORMAT csv"), "-CONFLICT: " + why));
  const std::string csv = "key,value,key_base64,value_base64\r\none,1,,\r\n";
  const std::string page = doors.http("GET /v1/default?values&format=csv&skip_siblings");
  CHECK(has(page, "Parley-Skipped: 1\r\n"));
  CHECK(body_of(page) == csv);
  CHECK(doors.redis("PARLEY.EXPORT 0 FORMAT csv SKIP_SIBLINGS") ==
        "*3" + resp({"0", csv}).substr(2) + ":1\r\n");
  CHECK(has(doors.redis("PARLEY.EXPORT 0 MATCH k"), R"({"key":"k","values":[)"));
  for (const char* query : {"format=csv", "count&format=csv", "values&skip_siblings"}) {
    CHECK(starts(doors.http(std::string("GET /v1/default?") + query), "HTTP/1.1 400 "));
  }
  for (const char* words :
       {"x", "0 FORMAT json", "0 COUNT", "0 COUNT x", "0 VALUES", "0 SKIP_SIBLINGS"}) {
    CHECK(starts(doors.redis(std::string("PARLEY.EXPORT ") + words), "-ERR "));
  }
}

TEST_CASE("doors: the type of a body tells its format, unless a parameter does", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  const auto value_after = [&](const std::string& type, const Bytes& body,
                               const std::string& query = "") {
    doors.http("POST /v1/default?replace" + query, body, "Content-Type: " + type + "\r\n");
    return body_of(doors.http("GET /v1/default/k"));
  };
  CHECK(value_after("Text/CSV; charset=utf-8", "key,value\nk,1") == "1");
  CHECK(value_after("application/x-ndjson", R"({"key":"k","value":"2"})") == "2");
  CHECK(value_after("text/tab-separated-values", "k\t3,5\n", "&columns=1,2") == "3,5");
  CHECK(value_after("application/json", "key,value\nk,4", "&format=csv") == "4");
  CHECK(value_after("text/csv", R"({"requests":[{"key":"k","value":"5"}]})") == "5");
  CHECK(value_after("text/csv\r\nContent-Encoding: gzip", gzipped("key,value\nk,6")) == "6");
  CHECK(has(doors.http("POST /v1/default", "key,value\nk,7"), "format=csv"));
}

TEST_CASE("doors: a body that has lost its line ends writes nothing (curl -d)", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  for (const auto& [format, body] : std::vector<std::pair<std::string, Bytes>>{
           {"csv", "key,value,key_base64,value_base64k,1,,b,2,,"},
           {"csv", "key,valuek,1b,2"},
           {"csv", "key,value,notek,1,x"},
           {"csv&columns=1,2", "k,1b,2"}}) {
    INFO(body);
    CHECK(has(doors.http("POST /v1/default?format=" + format, body), "--data-binary"));
  }
  CHECK(has(doors.http("POST /v1/default?format=jsonl", std::string(kSiblings) + '\0' + kSiblings),
            "this is no text"));
  CHECK(values_in(cluster).empty());
}

TEST_CASE("doors: a named header makes a line like a header a row", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  const std::string csv = "key,value\nvalue,key\n";
  CHECK(has(doors.http("POST /v1/default?format=csv", csv), "say header=1"));
  CHECK(has(doors.redis(resp({"PARLEY.IMPORT", csv, "FORMAT", "csv", "HEADER", "1", "STRICT"})),
            ":1\r\n"));
  CHECK(has(doors.http("POST /v1/default?format=csv&header=1", csv), R"("status":200)"));
}

TEST_CASE("doors: a row replaces an earlier one only when it is told to", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  const std::string csv = "key,value\nk,1\nk,2\n", why = "the key has another value in line 2";
  CHECK(has(doors.redis(resp({"PARLEY.IMPORT", csv, "FORMAT", "csv", "REPLACE"})), why));
  for (const char* query : {"", "&replace", "&last_wins", "&replace&last_wins=false"})
    CHECK(has(answers_to_csv(doors, csv, query).at(1).dump(), why));
  CHECK(values_in(cluster) == std::multiset<Bytes>{"1"});
}

TEST_CASE("doors: CSV hands out a formula only marked, or when it is asked to", "[api][doors]") {
  Cluster cluster;
  Doors doors(cluster, 0);
  REQUIRE(doors.redis("SET n 007") == "+OK\r\n");
  CHECK(has(doors.http("GET /v1/default?values&format=csv"), "Parley-Warning: a spreadsheet"));
  REQUIRE(doors.redis("SET k =2") == "+OK\r\n");
  CHECK(starts(doors.http("GET /v1/default?values&format=csv"), "HTTP/1.1 409"));
  CHECK(starts(doors.redis("PARLEY.EXPORT 0 FORMAT tsv"), "-CONFLICT: a spreadsheet would run"));
  CHECK(has(doors.http("GET /v1/default?values&format=csv&exact"), "k,=2,,"));
  CHECK(has(doors.redis("PARLEY.EXPORT 0 FORMAT csv EXACT"), "k,=2,,"));
  CHECK(has(doors.http("GET /v1/default?values&format=csv&spreadsheet"), "k,'=2,,"));
  CHECK(has(doors.redis("PARLEY.EXPORT 0 FORMAT tsv SPREADSHEET"), "k\t'=2\t\t"));
}

TEST_CASE("doors: a page of an export ends before it is too large for an import", "[api][doors]") {
  const Bytes zeros(800'000, '\0');  // six bytes each in JSON
  replication::ScanReply page;
  page.rows = {
      {"a", {{zeros, "1"}, {zeros + "x", "2"}}}, {"b", {{zeros, "1"}}}, {"c", {{zeros, "1"}}}};
  ListAnswer answer(page, *read_list_request("/v1/default?values&format=jsonl"));
  while (!answer.write_part()) {
  }
  const HttpReply reply = answer.take();
  CHECK(reply.headers.at(0).second == std::to_string(kWholeKeys.token_of("c")));
  const auto batch = read_batch("/v1/default?format=jsonl", reply.body);
  REQUIRE((batch.ok() && batch->items.size() == 2));
  CHECK((batch->items[0].request->siblings.at(0).value == zeros + "x"));
}

}  // namespace
}  // namespace parley::api
