// Whoever reads a node's output may stand still, be gone, or have no room: the node serves on, and
// what it ends with still gets out.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "tests/process/harness.h"
#include "tests/process/metrics.h"
#include "tests/process/run_damage.h"

using namespace parley;
using namespace parley::process_test;
namespace fs = std::filesystem;

namespace {

// A pipe with a name, full to the last byte; nobody reads it until the test does.
class FullPipe {
 public:
  explicit FullPipe(const std::string& path) : path_(path) {
    REQUIRE(mkfifo(path.c_str(), 0600) == 0);
    descriptor_ = open(path.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
    REQUIRE(descriptor_ >= 0);
    const std::string page(4096, 'f');
    while (write(descriptor_, page.data(), page.size()) > 0) {
    }
    while (write(descriptor_, "f", 1) > 0) {
    }
  }
  ~FullPipe() { close(descriptor_); }
  FullPipe(const FullPipe&) = delete;
  FullPipe& operator=(const FullPipe&) = delete;
  const std::string& path() const { return path_; }
  // What is there now, and what comes until it has `text`.
  bool gives(const std::string& text) {
    return eventually(10s, [&] {
      char part[65536];
      for (ssize_t got = 0; (got = read(descriptor_, part, sizeof part)) > 0;) {
        read_.append(part, static_cast<std::size_t>(got));
      }
      return read_.find(text) != std::string::npos;
    });
  }

 private:
  std::string path_;
  std::string read_;
  int descriptor_ = -1;
};

struct LoneNode {
  local::ScratchDirectory scratch;
  std::string address = *local::fresh_prefix(1) + "1";
  std::string data_dir = scratch.path() + "/data";
  std::vector<std::string> words =
      local::words_of({local::program_folder() + "/parleyd", address, data_dir, "local"});

  RunResult parley(std::vector<std::string> verb) const {
    verb.insert(verb.begin(), local::program_folder() + "/parley");
    verb.insert(verb.end(), {"-e", local::client_endpoint_of(address)});
    return local::run(verb, {}, 10s);
  }
  bool serves() const {
    return eventually(20s, [&] { return http_get(address, 7402, "/readyz").status == 200; }) &&
           parley({"put", "key", "value"}).exit_code == 0 &&
           parley({"get", "key", "-o", "raw"}).out.starts_with("value");
  }
};

}  // namespace

TEST_CASE("log: a reader that stands still stops neither the node nor its end", "[log]") {
  LoneNode node;
  FullPipe out(node.scratch.path() + "/out"), err(node.scratch.path() + "/err");
  local::Process process(node.words, out.path(), err.path());
  REQUIRE(node.serves());
  SECTION("still until the end") {
    process.signal(SIGTERM);
    CHECK(process.wait(8s).value_or(-1) == 0);
  }
  SECTION("it reads on: nothing is missing") {
    CHECK(out.gives("parleyd ready: "));
    CHECK(err.gives(" node.ready "));
    process.signal(SIGTERM);
    CHECK(err.gives(" daemon.stopping "));
    CHECK(process.wait(8s).value_or(-1) == 0);
  }
}

TEST_CASE("log: an error at the start ends the process whoever reads it", "[log]") {
  LoneNode node;
  FullPipe err(node.scratch.path() + "/err");
  std::vector<std::string> words = node.words;
  SECTION("a bad option") {
    words.push_back("--no-such-flag");
    CHECK(local::Process(words, "", err.path()).wait(8s).value_or(-1) == 2);
  }
  SECTION("a data directory that is none") {
    std::replace(words.begin(), words.end(), node.data_dir, std::string("/dev/null"));
    CHECK(local::Process(words, "", err.path()).wait(8s).value_or(-1) == 1);
  }
  SECTION("the reader comes back within a moment") {
    words.push_back("--no-such-flag");
    local::Process process(words, "", err.path());
    CHECK(err.gives("--no-such-flag"));
    CHECK(process.wait(8s).value_or(-1) == 2);
  }
}

TEST_CASE("log: a store that fails ends the node at once, and its last line gets out", "[log]") {
  LoneNode node;
  {
    local::Process process(node.words, "", "");
    REQUIRE(node.serves());
    REQUIRE(node.parley({"put", "large", std::string(100'000, 'x')}).exit_code == 0);
    process.signal(SIGTERM);
    REQUIRE(process.wait(8s).value_or(-1) == 0);
  }
  // So that the value is read from a run, and no more from the journal.
  REQUIRE(node.parley({"compact", "--data-dir", node.data_dir}).exit_code == 0);
  rot_in_run(node.data_dir, "large");
  const bool reads = GENERATE(false, true);
  FullPipe err(node.scratch.path() + "/err");
  local::Process process(node.words, "", err.path());
  REQUIRE(node.serves());
  if (reads) CHECK(err.gives(" node.ready "));
  fs::create_directory(node.data_dir + "/parley.db.new");  // so no salvage can help
  CHECK(node.parley({"get", "large"}).exit_code != 0);
  if (reads) CHECK(err.gives("parleyd: the store cannot read"));
  CHECK(process.wait(8s).value_or(-1) == 70);
}

TEST_CASE("log: lines that cannot be written are counted", "[log]") {
  LoneNode node;
  local::Process process(node.words, "", "/dev/full");
  REQUIRE(node.serves());
  const auto answer = http_get(node.address, 7402, "/metrics");
  CHECK(metric(answer.body, "parley_log_lines_lost_total") > 0);
  CHECK(answer.body.find("# TYPE parley_log_lines_lost_total counter") != std::string::npos);
  process.signal(SIGTERM);
  CHECK(process.wait(8s).value_or(-1) == 0);
}

TEST_CASE("log: with its streams closed a node prints into no file of its own", "[log]") {
  LoneNode node;
  std::vector<std::string> words = {"sh", "-c", "exec \"$@\" <&- >&- 2>&-", "sh"};
  words.insert(words.end(), node.words.begin(), node.words.end());
  local::Process process(words, "", "");
  REQUIRE(node.serves());
  process.signal(SIGTERM);
  CHECK(process.wait(8s).value_or(-1) == 0);
  for (const auto& entry : fs::directory_iterator(node.data_dir)) {
    INFO(entry.path());
    CHECK(local::read_file(entry.path()).find("daemon.stopping") == std::string::npos);
  }
}
