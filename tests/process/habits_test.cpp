// What people type who know other programs, in scripts and on terminals: it works, or one line says
// what does.
#include <arpa/inet.h>
#include <sys/socket.h>

#include <thread>

#include "tests/process/harness.h"
#include "tests/process/terminal.h"

using namespace parley;
using namespace parley::process_test;

namespace {

using Words = std::vector<std::string>;

const std::string kParley = local::program_folder() + "/parley";

// Of no node: nobody may be asked.
RunResult typed(Words words) {
  words.insert(words.begin(), kParley);
  return local::run(words, {}, 20s, {"PARLEY_ENDPOINTS=127.0.0.1:1"});
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

std::size_t lines_of(const std::string& text) {
  return static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

LocalClusterOptions of_nodes(std::size_t nodes) {
  LocalClusterOptions options;
  options.nodes = nodes;
  return options;
}

// Greets the first who comes, as some other service does, and waits until he leaves.
class Greeter {
 public:
  Greeter(const std::string& address, std::uint16_t port, std::string greeting)
      : listener_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_port = htons(port);
    REQUIRE(inet_pton(AF_INET, address.c_str(), &at.sin_addr) == 1);
    REQUIRE(bind(listener_, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
    REQUIRE(listen(listener_, 4) == 0);
    thread_ = std::thread([this, greeting = std::move(greeting)] {
      const int visitor = accept(listener_, nullptr, nullptr);
      if (visitor < 0) return;
      [[maybe_unused]] const auto sent = send(visitor, greeting.data(), greeting.size(), 0);
      char buffer[512];
      while (recv(visitor, buffer, sizeof buffer, 0) > 0) {
      }
      close(visitor);
    });
  }
  ~Greeter() {
    shutdown(listener_, SHUT_RDWR);
    thread_.join();
    close(listener_);
  }

 private:
  const int listener_;
  std::thread thread_;
};

}  // namespace

TEST_CASE("habits: a line that makes no sense is answered with one that does", "[habits]") {
  const std::vector<std::pair<Words, std::string>> habits = {
      {{"set", "k", "v"}, "no verb `set`; did you mean `put`?"},
      {{"stauts"}, "did you mean `status`?"},
      {{"nodetool", "status"}, "did you mean `parley status`?"},
      {{"help", "set"}, "did you mean `put`?"},
      {{"-h", "10.0.0.1", "status"}, "-e 10.0.0.1"},
      {{"get", "k", "--consistancy", "one"}, "did you mean `--consistency`?"},
      {{"get", "k", "-c", "LOCAL_ONE"}, "use one,"},
      {{"get", "k", "-c", "\xff\n"}, "unknown consistency level"},
      {{"put", "k", "v", "w"}, "'w' is one argument too many"},
      {{"conflicts", "--limit", "many"}, "a whole number is wanted, not 'many'"}};
  for (const auto& [words, text] : habits) {
    const auto run = typed(words);
    INFO(run.out << run.err);
    CHECK(run.exit_code == 2);
    CHECK(run.out.empty());
    CHECK(has(run.err, text));
    CHECK(lines_of(run.err) == 1);
    Words json = {"-o", "json"};
    json.insert(json.end(), words.begin(), words.end());
    CHECK(Json::parse(typed(json).out, nullptr, false).at("error").at("code") == "usage");
  }
}

TEST_CASE("habits: help is help, by any of its names", "[habits]") {
  const auto all = typed({"--help"}), put = typed({"put", "--help"});
  CHECK(has(all.out, "Data goes to standard output"));
  CHECK(has(put.out, "KEY"));
  for (const Words& words : {Words{"help"}, Words{"-h"}, Words{"--help", "--no-such"}}) {
    CHECK(typed(words).out == all.out);
    CHECK(typed(words).exit_code == 0);
  }
  for (const Words& words : {Words{"help", "put"}, Words{"put", "k", "-h"}, Words{"-h", "put"}}) {
    CHECK(typed(words).out == put.out);
    CHECK(typed(words).exit_code == 0);
  }
  CHECK(typed({"help", "consistency", "set"}).out == typed({"consistency", "set", "-h"}).out);
}

TEST_CASE("habits: keys and values are the bytes that were typed", "[habits]") {
  LocalCluster cluster(of_nodes(1));
  REQUIRE(cluster.start());
  for (const std::string text :
       {"[]", "[[]]", "[[11]]", "[a,b]", "{}", "{\"a\":[[1,2],[3]]}", "a=b", "\"quoted\"", "'",
        "-5", "get", "%%", "++", "\xff\xfe", "two\nlines", "\\n", "$HOME", "w1"}) {
    INFO(text);
    REQUIRE(cluster.cli(0, {"put", text, text}).exit_code == 0);
    CHECK(cluster.cli(0, {"get", text}).out == text);
    CHECK(cluster.cli(0, {"conflicts", text}).out == text);
  }
  const std::string at = cluster.client_endpoint(0);
  REQUIRE(local::run({kParley, "-e", at, "put", "k", "--", "--blind"}).exit_code == 0);
  CHECK(cluster.cli(0, {"get", "k"}).out == "--blind");
  REQUIRE(cluster.cli(0, {"put", "k", ""}).exit_code == 0);
  CHECK(cluster.cli(0, {"get", "k"}).out.empty());
  // One that would be an option is not taken for a text, nor for help.
  CHECK(cluster.cli(0, {"put", "k", "-hello"}).exit_code == 2);
  CHECK(has(cluster.cli(0, {"put", "k", "-hello"}).err, "goes behind --"));
}

TEST_CASE("habits: a value in a file is its bytes, among other lines it is a line", "[habits]") {
  LocalCluster cluster(of_nodes(1));
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"put", "k", "v"}).exit_code == 0);
  const std::string at = cluster.client_endpoint(0);
  const auto in_shell = [&](const std::string& words) {
    return local::run({"sh", "-c", kParley + " -e " + at + " " + words}, {}, 20s).out;
  };
  CHECK(in_shell("get k") == "v");
  CHECK(in_shell("get k -o raw") == "v");
  CHECK(in_shell("get k -o table") == "v\n");
  CHECK(has(in_shell("get k 2>&1"), "repaired 0\nv\n"));
  CHECK(in_shell("shell -x 'get k' -x 'get k'") == "v\nv\n");
  const auto seen = run_on_terminal({kParley, "-e", at, "get", "k"}, {}, 200, 24, 20s);
  CHECK(has(seen.sent, "\r\nv\r\n"));
  REQUIRE(cluster.cli(0, {"put", "k", "w", "--blind"}).exit_code == 0);
  const std::string both = in_shell("get k");
  CHECK((both == "v\nw\n" || both == "w\nv\n"));
}

TEST_CASE("habits: a write that went well is quiet in a script", "[habits]") {
  LocalCluster cluster(of_nodes(3));
  REQUIRE(cluster.start());
  REQUIRE(cluster.wait_settled());
  for (const Words& words : {Words{"put", "k", "v"}, Words{"del", "k"}}) {
    const auto run = cluster.cli(0, words);
    CHECK(run.out == "ok\n");
    CHECK(run.err.empty());
  }
  CHECK(lines_of(cluster.cli(0, {"put", "k", "v", "-v"}).err) == 4);
  const auto seen = run_on_terminal({kParley, "-e", cluster.client_endpoint(0), "put", "k", "v"},
                                    {}, 200, 24, 20s);
  CHECK(seen.screen.size() >= 5);
  CHECK(has(seen.sent, "durable"));
  cluster.kill9(2);
  REQUIRE(cluster.wait_settled());
  const auto hinted = cluster.cli(0, {"put", "k", "w"});
  CHECK(hinted.exit_code == 0);
  CHECK(has(hinted.err, cluster.address(2) + "  "));
  CHECK(has(hinted.err, "hinted"));
}

TEST_CASE("habits: a level is taken in any case, wherever one is typed", "[habits]") {
  LocalCluster cluster(of_nodes(1));
  REQUIRE(cluster.start());
  CHECK(cli_json(cluster, 0, {"put", "k", "v", "-c", "QUORUM"}).json.at("level") == "quorum");
  CHECK(cli_json(cluster, 0, {"get", "k", "-c", "All"}).json.at("level") == "all");
  CHECK(cluster.cli(0, {"get", "k", "-c", "one ", "-o", " RAW"}).out == "v");
  const auto set = cli_json(cluster, 0, {"consistency", "set", "--read", "ONE", "--write", "Any"});
  CHECK(set.json.at("read") == "one");
  CHECK(set.json.at("write") == "any");
  const auto shell = cluster.cli(0, {"shell", "-c", "QUORUM", "-x", "consistency", "-x",
                                     "CONSISTENCY All", "-x", "get k -c ONE"});
  CHECK(shell.out == "read quorum\nwrite quorum\nread all\nwrite all\nv\n");
}

TEST_CASE("habits: another port than the clients' is named, and costs no deadline", "[habits]") {
  LocalCluster cluster(of_nodes(1));
  REQUIRE(cluster.start());
  const std::string address = cluster.address(0);
  const Greeter greeter(address, 7499, "SSH-2.0-Test_1\r\n");
  for (const auto& [port, text] : std::vector<std::pair<std::string, std::string>>{
           {"7401", "that is the peers' port; clients use 7400"},
           {"7402", "that is an HTTP port; clients use 7400"},
           {"7499", "no Parley: \"SSH-2.0-Test_1\""}}) {
    const auto begun = std::chrono::steady_clock::now();
    const auto put = local::run({kParley, "-e", address + ":" + port, "--timeout", "15s", "put",
                                 "k", "v", "--blind", "-c", "one"});
    INFO(port << ": " << put.out << put.err);
    CHECK(put.exit_code == 3);
    CHECK(has(put.err, text));
    CHECK(lines_of(put.err) == 1);
    CHECK(std::chrono::steady_clock::now() - begun < 10s);
  }
  // One that is wrong among others is passed by.
  const auto either = local::run({kParley, "-e", address + ":7401," + address + ":7400", "status"});
  CHECK(either.exit_code == 0);
}

TEST_CASE("habits: status fits a terminal, and is whole in a pipe", "[habits]") {
  LocalCluster cluster(of_nodes(3));
  REQUIRE(cluster.start());
  const std::string id = cli_json(cluster, 0, {"status"}).json.at("nodes")[0].at("node");
  const Words words = {kParley, "-e", cluster.client_endpoint(0), "status"};
  const auto wide = run_on_terminal(words, {}, 200, 24, 20s);
  CHECK(has(wide.sent, id));
  for (const int columns : {80, 56}) {
    const auto seen = run_on_terminal(words, {}, static_cast<unsigned short>(columns), 24,
                                      20s);  // which fails where a line wraps
    CHECK(seen.exit_code == 0);
    CHECK_FALSE(has(seen.sent, id));
    CHECK(has(seen.sent, id.substr(0, 8)));
    CHECK(has(seen.sent, "Rack"));
  }
  CHECK(has(cluster.cli(0, {"status"}).out, id));
}

TEST_CASE("habits: who reads only the beginning is not complained to", "[habits]") {
  LocalCluster cluster(of_nodes(1));
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"put", "k", "-"}, std::string(500'000, 'x')).exit_code == 0);
  const std::string words = kParley + " -e " + cluster.client_endpoint(0) + " get k -o raw";
  const auto run = local::run({"sh", "-c", words + " | head -c 3"}, {}, 20s);
  CHECK(run.out == "xxx");
  CHECK(run.err.empty());
}

TEST_CASE("habits: a name that is no text comes back as one", "[habits]") {
  LocalCluster cluster(of_nodes(1));
  REQUIRE(cluster.start());
  const auto client = cluster.client();
  client::ReadOptions options;
  options.keyspace = "no\xff\xfe";
  const auto read = client->get("k", options);
  REQUIRE(read.error);
  CHECK(is_utf8(read.error->message));
  CHECK(has(read.error->message, "there is no keyspace \"no"));
  CHECK(cli_json(cluster, 0, {"get", "k", "-k", "no\xff"}).exit_code == 2);
}
