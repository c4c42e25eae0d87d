// `parley export` and `import`: any bytes survive, files are read as people save them, and an
// import that is repeated changes nothing.
#include <algorithm>
#include <fstream>
#include <thread>

#include "tests/paths.h"
#include "tests/process/expected.h"
#include "tests/process/own_cluster.h"
#include "tests/process/typing_terminal.h"

using namespace parley;
using namespace parley::process_test;

namespace {

using Words = std::vector<std::string>;

struct Transfer {
  explicit Transfer(Words flags = {}) : cluster(options(std::move(flags))) {
    REQUIRE(cluster.start());
  }
  static LocalClusterOptions options(Words flags) {
    LocalClusterOptions out;
    out.nodes = 3;
    out.flags = std::move(flags);
    return out;
  }
  std::string file(const std::string& name) const { return folder.path() + "/" + name; }
  std::string save(const std::string& name, const std::string& text) const {
    std::ofstream(file(name), std::ios::binary) << text;
    return file(name);
  }
  RunResult run(Words words) { return cluster.cli(0, std::move(words)); }
  Json import(const std::string& name, Words more = {}) {
    more.insert(more.begin(), {"import", file(name)});
    const auto result = cli_json(cluster, 1, more);
    INFO(result.err);
    REQUIRE(result.json.contains("written"));
    return result.json;
  }
  std::string value(const std::string& key) { return run({"get", key, "-o", "raw"}).out; }

  local::ScratchDirectory folder;
  LocalCluster cluster;
};

std::vector<std::string> sorted_lines(const std::string& text) {
  std::vector<std::string> out;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) out.push_back(line);
  std::sort(out.begin(), out.end());
  return out;
}

}  // namespace

TEST_CASE("import: a terminal shows how far it is, and a pipe does not", "[transfer]") {
  Transfer transfer({"--allow-faults"});
  REQUIRE(transfer.run({"fault", "slow-disk", "all", "300ms"}).exit_code == 0);
  std::string rows = "key,value\n";
  for (int i = 0; i < 1500; ++i) rows += std::to_string(i) + ",v\n";
  const std::string file = transfer.save("many.csv", rows);
  const std::string program = binary_dir() + "/bin/parley";
  Terminal terminal({program, "import", file, "-e", transfer.cluster.client_endpoint(0)}, {});
  CHECK(terminal.shows(" a second"));
  CHECK(terminal.end(std::chrono::seconds(60)) == 0);
  CHECK(terminal.screen().rfind("\r\x1b[K") > terminal.screen().rfind(" %, "));  // it is gone
  CHECK(transfer.run({"import", file}).err.find('\x1b') == std::string::npos);
}

TEST_CASE("transfer: what was exported is the same in another cluster", "[transfer]") {
  Transfer from;
  const auto client = from.cluster.client({}, 20s);
  std::string every_byte;
  for (int c = 0; c < 256; ++c) every_byte += static_cast<char>(c);
  const std::map<std::string, std::string> odd = {{"plain", "text"},
                                                  {"empty", ""},
                                                  {"bytes", every_byte},
                                                  {every_byte, "bytes in the key"},
                                                  {"lines", "one\r\ntwo\n\"three\",\t;"},
                                                  {" spaces ", " around "},
                                                  {"control", std::string("a\0\x01", 3)},
                                                  {"gr\xc3\xbc\xc3\x9f", "\xe2\x82\xac"},
                                                  {"large", std::string(1'000'000, 'x')}};
  for (const auto& [key, value] : odd) REQUIRE_FALSE(client->put(key, value).error);
  Expected many;
  write_all(*client, "k", 2000, "value ", many);
  for (const char* name : {"all.jsonl", "all.csv"}) {
    INFO(name);
    const auto exported = from.run({"export", from.file(name)});
    INFO(exported.err);
    CHECK(exported.exit_code == 0);
    CHECK(says(exported, "2009 keys exported"));
    Transfer to;
    std::ofstream(to.file(name), std::ios::binary) << local::read_file(from.file(name));
    CHECK(to.import(name).at("written") == 2009);
    const auto reader = to.cluster.client({}, 20s);
    for (const auto& [key, value] : odd) {
      INFO(key);
      const auto got = reader->get(key);
      REQUIRE(got.values.size() == 1);
      CHECK(got.values[0].value == value);
    }
    CHECK(count_wrong(*reader, many) == 0);
    const Json again = to.import(name);
    CHECK(again.at("written") == 0);
    CHECK(again.at("unchanged") == 2009);
    const auto back = to.run({"export", "-"});
    CHECK(sorted_lines(back.out) == sorted_lines(from.run({"export", "-"}).out));
  }
}

TEST_CASE("transfer: an import keeps what others have written, unless it is told to replace it",
          "[transfer]") {
  Transfer to;
  to.save("f.jsonl", R"({"key":"a","value":"1"}
{"key":"b","value":"2"}
{"key":"s","values":[{"value":"x"},{"value":"y"}]}
)");
  REQUIRE(to.run({"put", "b", "other"}).exit_code == 0);
  const Json first = to.import("f.jsonl");
  CHECK(first.at("written") == 2);
  CHECK(first.at("kept") == 1);
  CHECK(first.at("lines").at(0).at("line") == 2);
  CHECK(to.value("b") == "other");
  CHECK(values_of(cli_json(to.cluster, 0, {"get", "s"}).json) == std::set<std::string>{"x", "y"});
  CHECK(to.run({"import", to.file("f.jsonl")}).exit_code == 6);
  const Json replaced = to.import("f.jsonl", {"--replace"});
  CHECK(replaced.at("written") == 1);
  CHECK(replaced.at("unchanged") == 2);
  CHECK(to.value("b") == "2");
  // CSV has no room for several values of a key.
  const auto csv = to.run({"export", to.file("f.csv")});
  CHECK(csv.exit_code == 6);
  CHECK(says(csv, "left out: s has 2 values"));
  const std::string saved = local::read_file(to.file("f.csv"));
  CHECK(sorted_lines(saved).size() == 3);
  CHECK(saved.starts_with("\xef\xbb\xbfkey,"));  // or Excel takes it for an old encoding
  CHECK(to.run({"export", "-", "--form", "csv"}).out.starts_with("key,"));
}

TEST_CASE("transfer: an export lacks nothing, though reads are usually at one", "[transfer]") {
  Transfer from;
  REQUIRE(from.run({"put", "k", "v", "-c", "all"}).exit_code == 0);
  REQUIRE(from.run({"consistency", "set", "--read", "one"}).exit_code == 0);
  from.cluster.kill9(1);
  from.cluster.kill9(2);
  REQUIRE(from.cluster.wait_settled());
  CHECK(from.run({"scan"}).out == "k\n");
  const auto refused = from.run({"export", "-"});
  CHECK(refused.exit_code == 4);
  CHECK(says(refused, "level quorum needs 2 replicas"));
  CHECK(from.run({"export", "-", "-c", "one"}).exit_code == 0);
}

TEST_CASE("transfer: files are read as people save them", "[transfer]") {
  Transfer to;
  const std::vector<std::pair<std::string, std::string>> files = {
      {"plain", "key,value\na,1\nb,\"2,\n\"\"3\"\"\"\n"},
      {"crlf", "key,value\r\na,1\r\nb,\"2,\n\"\"3\"\"\"\r\n"},
      {"no last line end", "key,value\na,1\nb,\"2,\n\"\"3\"\"\""},
      {"mark", "\xef\xbb\xbfkey,value\na,1\nb,\"2,\n\"\"3\"\"\"\n"},
      {"semicolons", "Key;Value\na;1\nb;\"2,\n\"\"3\"\"\"\n"},
      {"tabs", "key\tvalue\na\t1\nb\t\"2,\n\"\"3\"\"\"\n"},
      {"title", "My keys,\n,\nkey,value\na,1\n\n,,\nb,\"2,\n\"\"3\"\"\"\n"},
      {"other columns", "id,value,note,key\n7,1,x,a\n8,\"2,\n\"\"3\"\"\",y,b\n"},
      {"old mac", "key,value\ra,1\rb,\"2,\n\"\"3\"\"\"\r"},
      {"json",
       "\xef\xbb\xbf{\"key\":\"a\",\"value\":\"1\"}\r\n\r\n{\"key\":\"b\",\"value\":\"2,"
       "\\n\\\"3\\\"\"}"}};
  for (const auto& [name, text] : files) {
    INFO(name);
    for (const char* key : {"a", "b"}) to.run({"del", key});
    to.save("file", text);
    const Json said = to.import("file");
    CHECK(said.at("written") == 2);
    CHECK(said.at("refused") == 0);
    CHECK(to.value("a") == "1");
    CHECK(to.value("b") == "2,\n\"3\"");
  }
  std::string wide = "\xff\xfe";
  for (const char c : std::string("key\tvalue\r\nw\t1\r\n")) wide += {c, '\0'};
  to.save("file", wide);
  CHECK(to.import("file", {"--encoding", "UTF-16"}).at("written") == 1);
  CHECK(to.value("w") == "1");
  to.save("file", "sku;price\nx1;5\n");
  CHECK(to.import("file", {"--columns", "sku,price"}).at("written") == 1);
  CHECK(to.value("x1") == "5");
  to.save("file", "x2,7\nx3,8\n");
  CHECK(to.import("file", {"--columns", "1,2"}).at("written") == 2);
  CHECK(to.value("x3") == "8");
}

TEST_CASE("transfer: each line that is refused is named with its reason", "[transfer]") {
  Transfer to;
  to.save("f.jsonl",
          "{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"val\":1}\nnonsense\n"
          "{\"key\":\"c\"}\n{\"key\":\"d\",\"value\":{}}\n{\"value\":\"x\"}\n"
          "{\"key\":\"e\",\"value\":\"" +
              std::string(2'000'000, 'x') + "\"}\n{\"key\":\"z\",\"value\":\"26\"}\n");
  const auto run = to.run({"import", to.file("f.jsonl")});
  INFO(run.err);
  CHECK(run.exit_code == 2);
  for (const char* line :
       {"line 2: the field 'val' is not known", "line 3: it is no JSON, from column",
        "line 4: a value is wanted", "line 5: value must be a string", "line 6: there is no key",
        "line 7: not written: ", "2 written", "6 refused"}) {
    INFO(line);
    CHECK(says(run, line));
  }
  CHECK(to.value("z") == "26");
  to.save("f.csv", "key,value\na2,1\nb2\n,x\nc2,\"open\n");
  const auto csv = to.run({"import", to.file("f.csv")});
  INFO(csv.err);
  CHECK(csv.exit_code == 2);
  CHECK(says(csv, "line 3: the row has 1 cell, and the header has 2"));
  CHECK(says(csv, "line 4: there is no key"));
  CHECK(says(csv, "line 5: a quoted field begins in this row and does not end"));
  to.save("latin.csv", "key,value\nm,M\xfcller\n");
  CHECK(says(to.run({"import", to.file("latin.csv")}), "line 2: this is no text in UTF-8"));
  to.save("names.csv", "id,name\n1,x\n");
  CHECK(says(to.run({"import", to.file("names.csv")}), "--columns"));
  CHECK(to.run({"import", "/nonexistent"}).exit_code == 2);
  CHECK(to.run({"export", "/nonexistent/file"}).exit_code == 9);
  CHECK(to.run({"export", "/dev/full/x"}).exit_code == 9);
}

TEST_CASE("transfer: an import goes on while a node is killed and started again", "[transfer]") {
  Transfer to;
  std::string lines;
  Expected expected;
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = "k" + std::to_string(i);
    expected[key] = "v" + key;
    lines += "{\"key\":\"" + key + "\",\"value\":\"v" + key + "\"}\n";
  }
  to.save("f.jsonl", lines);
  RunResult run;
  std::jthread importing([&] { run = to.run({"import", to.file("f.jsonl")}); });
  const auto client = to.cluster.client({0, 1}, 5s);
  REQUIRE(eventually(20s, [&] { return client->get("k600").found; }));
  to.cluster.kill9(2);
  REQUIRE(eventually(20s, [&] { return client->get("k9000").found; }));
  to.cluster.launch(2);
  importing.join();
  INFO(run.err);
  CHECK(run.exit_code == 0);
  CHECK(says(run, "refused") == false);
  CHECK(count_wrong(*client, expected) == 0);
}

TEST_CASE("transfer: where the last writer wins a key has one value", "[transfer]") {
  Transfer to({"--conflict-rule", "lww"});
  to.save("f.jsonl", R"({"key":"s","values":[{"value":"x"},{"value":"y"}]}
{"key":"a","value":"1"}
)");
  const auto run = to.run({"import", to.file("f.jsonl")});
  CHECK(run.exit_code == 2);
  CHECK(says(run, "line 1: not written: keys have one value in this cluster"));
  CHECK(to.value("a") == "1");
}

TEST_CASE("transfer: a doubt ends an import, which says what it has written", "[transfer]") {
  Transfer to;
  const auto early = to.run({"import", to.save("f.csv", "key,value\na,1\nvalue,key\n2,b\n")});
  CHECK(early.exit_code == 2);
  CHECK(says(early, "nothing was written: " + to.file("f.csv") + ": line 3: "));
  CHECK(to.value("a").empty());
  const std::string start = "key,value\na," + std::string(200'000, 'x');
  const auto late = to.run({"import", to.save("f.csv", start + "\nvalue,key\n2,b\n")});
  CHECK(late.exit_code == 2);
  CHECK(says(late, "1 written"));
  CHECK(says(late, "the rest of the file is not written"));
}
