// Export and import return every key and value: in each format, from each way out to each way in,
// and with the options spelled out. PARLEY_ROUND_TRIP_SEED chooses other keys and values.
#include <cstdlib>
#include <filesystem>
#include <regex>
#include <sstream>

#include "base/random.h"
#include "tests/process/own_cluster.h"
#include "tests/process/sockets.h"

using namespace parley;
using namespace parley::process_test;

namespace {

using Words = std::vector<std::string>;
using Keys = std::map<Bytes, std::multiset<Bytes>>;

// Made of pieces that mean something to a reader of files or to a spreadsheet.
Bytes random_bytes(Random& random) {
  static const Words kPieces = {",",
                                ";",
                                "\t",
                                "|",
                                "\"",
                                "'",
                                "\r",
                                "\n",
                                "\r\n",
                                " ",
                                "\\",
                                "\\N",
                                "\\\"",
                                "key",
                                "value",
                                "sep=",
                                "=1+1",
                                "007",
                                "---",
                                "(1 row)",
                                "{",
                                "[",
                                "/",
                                "..",
                                "%41",
                                "+",
                                "?",
                                "€",
                                "\xef\xbb\xbf",
                                "\xff\xfe",
                                "\x1f\x8b",
                                Bytes(1, '\0')};
  Bytes out;
  for (auto left = 1 + random.below(4); left > 0; --left) {
    out += random.below(8) == 0 ? Bytes(1, static_cast<char>(random.next()))
                                : kPieces[random.below(kPieces.size())];
  }
  return out;
}

Keys random_keys(std::uint64_t seed) {
  Random random(seed);
  Keys keys = {{"key", {"value"}},
               {"value", {"key"}},
               {" ", {""}},
               {"siblings", {"", "a", "\xff"}},
               {"long", {Bytes(40'000, '"')}}};
  while (keys.size() < 80) {
    const Bytes key = random_bytes(random);
    keys.insert({key, {random_bytes(random)}});
  }
  return keys;
}

struct Node {
  Node() {
    REQUIRE(cluster.start());
    client = cluster.client({}, 20s);
  }
  std::string file(const std::string& name) const { return folder.path() + "/" + name; }
  std::string redis(const Words& words) {
    std::string sent = "*" + std::to_string(words.size()) + "\r\n";
    for (const Bytes& word : words)
      sent += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    return send_tcp(cluster.address(0), 7403, sent + "QUIT\r\n", 20s).answer;
  }
  // All that it holds, which is then deleted.
  Keys take_all() {
    Keys keys;
    Words remove = {"DEL"};
    client::ScanOptions options;
    options.wants = client::ScanWants::Values;
    do {
      const client::ScanPage page = client->scan(options);
      REQUIRE_FALSE(page.error);
      for (const auto& row : page.rows) {
        remove.push_back(row.key);
        for (const auto& one : row.values) keys[row.key].insert(one.value);
      }
      options.from = page.next;
    } while (options.from != 0);
    http_ask(cluster.address(0), 7404, "DELETE", "/v1/default/siblings?replace");  // DEL refuses it
    REQUIRE(redis(remove).starts_with(':'));
    return keys;
  }

  local::ScratchDirectory folder;
  LocalCluster cluster{LocalClusterOptions{.nodes = 1, .flags = {"--redis-port", "7403"}}};
  std::unique_ptr<client::Client> client;
};

Bytes export_by_cli(Node& node, const std::string& name, Words more = {}) {
  if (!std::ranges::contains(more, "--spreadsheet")) more.emplace_back("--exact");
  more.insert(more.begin(), {"export", node.file(name)});
  const RunResult run = node.cluster.cli(0, more);
  INFO(run.err);
  const bool holds_siblings = name.find("jsonl") != name.npos;
  CHECK(run.exit_code == (holds_siblings ? 0 : 6));
  CHECK(says(run, "left out: siblings") != holds_siblings);
  Bytes file = local::read_file(node.file(name));
  CHECK(file.starts_with("\x1f\x8b") == name.ends_with(".gz"));
  return file;
}

Bytes export_by_http(Node& node, const std::string& format) {
  Bytes file;
  const std::string path = "/v1/default?values&limit=30&spreadsheet=false&exact&format=" + format +
                           (format == "jsonl" ? "" : "&skip_siblings"),
                    name = "Parley-Next: ";
  for (std::uint64_t from = 0;;) {
    const HttpAnswer page =
        http_get(node.cluster.address(0), 7404, path + "&from=" + std::to_string(from));
    REQUIRE(page.status == 200);
    file += page.body;
    const auto at = page.head.find(name);
    if (at == page.head.npos) return file;
    from = std::stoull(page.head.substr(at + name.size()));
  }
}

Bytes export_by_redis(Node& node, const std::string& format) {
  Bytes file;
  Words words = {"PARLEY.EXPORT", "0", "FORMAT", format, "COUNT", "30", "EXACT"};
  if (format != "jsonl") words.emplace_back("SKIP_SIBLINGS");
  do {
    std::istringstream answer(node.redis(words));
    std::string length;
    answer >> length >> length >> words[1] >> length;
    file += answer.str().substr(static_cast<std::size_t>(answer.tellg()) + 2,
                                std::stoul(length.substr(1)));
  } while (words[1] != "0");
  return file;
}

// `options`: names and values in turn.
void check_imports(Node& node, const std::string& format, const Bytes& file, const Words& options,
                   const Keys& expected) {
  CAPTURE(options);
  Words cli = {"import", "-"}, redis = {"PARLEY.IMPORT", file, "FORMAT", format, "STRICT"};
  std::string path = "/v1/default?format=" + format;
  for (std::size_t i = 0; i < options.size(); i += 2) {
    cli.insert(cli.end(), {"--" + options[i], options[i + 1]});
    path += "&" + options[i] + "=" + options[i + 1];
  }
  redis.insert(redis.end(), options.begin(), options.end());
  const std::string count = std::to_string(expected.size());
  CHECK(node.cluster.cli(0, cli, file).err == count + " written, 0 were there already\n");
  CHECK((node.take_all() == expected));
  CHECK(http_ask(node.cluster.address(0), 7404, "POST", path, file).status == 200);
  CHECK((node.take_all() == expected));
  CHECK(node.redis(redis) == ":" + count + "\r\n+OK\r\n");
  CHECK((node.take_all() == expected));
}

}  // namespace

TEST_CASE("round trip: every key and value returns (each format, way and option)", "[transfer]") {
  const std::string format = GENERATE("jsonl", "csv", "tsv"), name = "all." + format;
  const char* chosen = std::getenv("PARLEY_ROUND_TRIP_SEED");
  const std::uint64_t seed = chosen == nullptr ? 1 : std::stoull(chosen);
  CAPTURE(format, seed);
  Keys keys = random_keys(seed);
  Node from, to;
  for (const auto& [key, values] : keys) {
    for (const Bytes& value : values) REQUIRE_FALSE(from.client->put(key, value).error);
  }
  std::map<std::string, Bytes> files = {
      {"cli", export_by_cli(from, name)},
      {"gzip", export_by_cli(from, name + ".gz",
                             {"--form", format, "-k", "default", "-c", "quorum", "--match", "*"})},
      {"http", export_by_http(from, format)},
      {"redis", export_by_redis(from, format)}};
  if (format != "jsonl") {
    keys.erase("siblings");
    check_imports(
        to, format, files["cli"],
        {"columns", "1,2", "separator", format == "csv" ? "comma" : "tab", "quoting", "standard"},
        keys);
  }
  REQUIRE(from.cluster.terminate(0) == 0);
  files["directory"] = export_by_cli(from, name + ".gz", {"--data-dir", from.cluster.data_dir(0)});
  check_imports(to, format, files["cli"],
                {"columns", "key,value", "separator", "auto", "quoting", "auto"}, keys);
  for (const auto& [way, file] : files) {
    INFO(way);
    check_imports(to, format, file, {}, keys);
  }
  if (format == "jsonl") return;

  // No mark can protect a formula within a cell of CSV, so the export would refuse these keys.
  const auto has_inner_formula = [&format](const auto& one) {
    const std::regex inner("[;\r\n][^\\w]*[-+=@]");
    return format == "csv" &&
           (std::regex_search(one.first, inner) || std::regex_search(*one.second.begin(), inner));
  };
  std::erase_if(keys, has_inner_formula);
  REQUIRE(keys.size() > 50);
  for (const auto& [key, values] : keys) REQUIRE_FALSE(to.client->put(key, *values.begin()).error);
  REQUIRE(to.cluster.cli(0, {"export", to.file(name), "--spreadsheet"}).exit_code == 0);
  to.take_all();
  check_imports(to, format, local::read_file(to.file(name)), {}, keys);
}

TEST_CASE("round trip: the command line names what would spoil it", "[transfer]") {
  Node node;
  const auto run = [&node](const Words& words, const Bytes& input = "") {
    return node.cluster.cli(0, words, input);
  };
  const Bytes twice = "key,value\na,1\na,=2\nb," + Bytes(200'000, 'x');
  CHECK(says(run({"import", "-"}, twice),
             "line 3: not written: the key has another value in line 2"));
  CHECK(run({"import", "-", "--replace"}, twice).exit_code == 6);
  CHECK(run({"import", "-", "--replace", "--last-wins"}, twice).exit_code == 0);
  CHECK(run({"import", "-"}, "key,value\nvalue,key\n1,c\n").exit_code == 2);
  check_refused(run({"export", node.file("all.xlsx")}), 2, "end it with .jsonl");
  const std::string name = node.file("all.csv.gz");
  CHECK(run({"export", name, "--spreadsheet"}).exit_code == 0);
  const Bytes marked = local::read_file(name);
  check_refused(run({"export", name}), 2, "nothing was exported: a spreadsheet would run");
  CHECK((local::read_file(name) == marked));
  CHECK(node.take_all().size() == 2);
  std::filesystem::resize_file(name, std::filesystem::file_size(name) - 1);
  check_refused(run({"import", name}), 2,
                "nothing was written: " + name + ": the gzip data is cut");
}
