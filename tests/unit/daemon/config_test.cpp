// What parleyd makes of what people write on its command line, in variables and in its file.
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <future>
#include <map>

#include "base/text.h"
#include "tests/catch.h"
#include "tools/daemon/config_file.h"
#include "tools/daemon/daemon_config.h"
#include "tools/daemon/environment.h"
#include "tools/daemon/home_path.h"
#include "tools/local/process.h"

using namespace parley;
using namespace parley::daemon;

namespace {

struct Outcome {
  int ended = 0;  // -1: go on with the configuration
  DaemonConfig config;
};
using Words = std::vector<std::string>;

std::unique_ptr<Outcome> read(Words words, const Words& variables = {}) {
  words.insert(words.begin(), "parleyd");
  std::vector<char*> argv;
  argv.reserve(words.size());
  for (std::string& word : words) argv.push_back(word.data());
  auto out = std::make_unique<Outcome>();
  out->ended =
      read_command_line(static_cast<int>(argv.size()), argv.data(), variables, out->config);
  return out;
}

std::string seeds_of(const Outcome& outcome) {
  std::string out;
  for (const Endpoint& seed : outcome.config.node.seeds) {
    out += (out.empty() ? "" : " ") + to_text(seed);
  }
  return out;
}

// A file of its own for each text.
class Files {
 public:
  Words config(const std::string& text) {
    const std::string path = scratch_.path() + "/" + std::to_string(++made_) + ".toml";
    std::ofstream(path) << text;
    return {"--config", path};
  }
  const std::string& path() const { return scratch_.path(); }

 private:
  local::ScratchDirectory scratch_;
  int made_ = 0;
};

// What is said for `told`; empty: nothing is wrong.
std::string complaint(const Told& told) {
  DaemonConfig config;
  const Status applied = apply(told, config);
  return applied.ok() ? "" : applied.error().message;
}

}  // namespace

TEST_CASE("configuration: --compatible-with leaves out the features of later releases") {
  Files files;
  for (const auto& [release, features] : std::map<std::string, membership::Features>{
           {"0.6", 0b111111}, {" 0.6.0", 0b111111}, {"0.7", 0b1111111}}) {
    CAPTURE(release);
    CHECK(read({"--compatible-with", release})->config.node.features == features);
    CHECK(read({}, {"PARLEYD_COMPATIBLE_WITH=" + release})->config.node.features == features);
    CHECK(read(files.config("compatible_with = \"" + release + "\""))->config.node.features ==
          features);
  }
}

TEST_CASE("configuration: --upgrade-without takes a list of members") {
  Files files;
  const Words lost = {"10.0.0.3", "10.0.0.4:7501"};
  CHECK(read({})->config.upgrade_without.empty());
  for (const auto& outcome :
       {read({"--upgrade-without", lost[0], "--upgrade-without", lost[1]}),
        read({"--upgrade-without", lost[0] + "," + lost[1]}),
        read({}, {"PARLEYD_UPGRADE_WITHOUT=" + lost[0] + " " + lost[1]}),
        read(files.config("upgrade_without = ['10.0.0.3', '10.0.0.4:7501']"))}) {
    REQUIRE(outcome->ended == -1);
    CHECK(outcome->config.upgrade_without == lost);
  }
}

TEST_CASE("configuration: a flag, a variable and a line of the file mean the same") {
  Files files;
  for (const auto& said : std::vector<std::pair<Words, Words>>{
           {{"--seed", "db1, DB2:7500", "--seed", "0::1", "--peer-port", "7411", "--rack", "r1",
             "--found", "--vnodes", "32", "--log-level", "WARNING", "--set",
             "membership.probe_interval=1.5 s"},
            {}},
           {{},
            {"PARLEYD_SEED=db1,DB2:7500 [0::1]", "PARLEYD_PEER_PORT=7411", "PARLEYD_RACK= r1",
             "PARLEYD_FOUND=yes", "PARLEYD_VNODES=32", "PARLEYD_LOG_LEVEL=warn",
             "PARLEYD_MEMBERSHIP__PROBE_INTERVAL=1500ms"}},
           {{},
            {"PARLEYD_SEEDS=db1 DB2:7500 ::1", "PARLEYD_PEER_PORT=7411", "PARLEYD_RACK=r1",
             "PARLEYD_FOUND=1", "PARLEYD_VNODES=32", "PARLEYD_LOG_LEVEL=Warn",
             "PARLEYD_SET=membership.probe_interval = 1500ms, serve.drain=3s"}},
           {files.config("seeds = [\"db1\", \"DB2:7500\", \"0::1\"]\npeer_port = \"7411\"\n"
                         "RACK = \"r1\"\nfound = \"on\"\nvnodes = 32\nlog-level = \"Warning\"\n"
                         "[membership]\nprobe-interval = \"1.5s\"\n"),
            {}},
           {files.config("seed = \"db1,DB2:7500 ::1\"\npeer-port = 7411\nrack = \"r1\"\n"
                         "found = true\nvnodes = \"32\"\nlog_level = \"warn\"\n"
                         "[membership]\nprobe_interval = \"1s 500ms\"\n"),
            {}}}) {
    const auto outcome = read(said.first, said.second);
    REQUIRE(outcome->ended == -1);
    const node::NodeConfig& node = outcome->config.node;
    CHECK(seeds_of(*outcome) == "db1:7411 db2:7500 [::1]:7411");
    CHECK(node.rack == "r1");
    CHECK(node.found);
    CHECK(node.vnodes == 32);
    CHECK(outcome->config.log_level == LogLevel::Warn);
    CHECK(node.membership.probe_interval() == 1500ms);
  }
}

TEST_CASE("configuration: every switch takes true and false, and 1 and 0") {
  Files files;
  for (const std::string word : {"true", "false", "1", "0"}) {
    CAPTURE(word);
    const bool is_on = word == "true" || word == "1";
    const std::string ring = "serve.io_uring=" + word, erase = "purge.erase_old_disk=" + word;
    for (const auto& said : std::vector<std::pair<Words, Words>>{
             {{"--set", ring, "--set", erase}, {}},
             {files.config(std::string(ring).append("\n").append(erase)), {}},
             {{}, {"PARLEYD_SERVE__IO_URING=" + word, "PARLEYD_PURGE__ERASE_OLD_DISK=" + word}}}) {
      const auto outcome = read(said.first, said.second);
      REQUIRE(outcome->ended == -1);
      CHECK(outcome->config.node.serve.io_uring() == is_on);
      CHECK(outcome->config.node.serve.io_uring.text() == (is_on ? "true" : "false"));
      CHECK(outcome->config.node.purge.erase_old_disk() == is_on);
    }
  }
  for (const std::string wrong :
       {"serve.io_uring=2", "serve.io_uring=nope", "serve.max_calls=true"})
    CHECK(read({"--set", wrong}, {})->ended > 0);
}

TEST_CASE("configuration: flags win over variables, and these over the file") {
  Files files;
  Words words = files.config(
      "rack = \"file\"\ndc = \"file\"\ncluster = \"file\"\nfound = true\nallow_faults = true\n"
      "seeds = [\"file\"]\n[serve]\ndrain = \"1s\"\nmax_calls = 1\n[repair]\nlist_keys = 16\n");
  words.insert(words.end(), {"--rack", "flag", "--found=false", "--set", "serve.drain=3s"});
  const auto outcome = read(
      words, {"PARLEYD_RACK=variable", "PARLEYD_DC=variable", "PARLEYD_SERVE__DRAIN=2s",
              "PARLEYD_SERVE__MAX_CALLS=2", "PARLEYD_ALLOW_FAULTS=no", "PARLEYD_SEED=variable"});
  REQUIRE(outcome->ended == -1);
  const node::NodeConfig& node = outcome->config.node;
  CHECK(node.rack == "flag");
  CHECK(node.dc == "variable");
  CHECK(node.cluster == "file");
  CHECK_FALSE(node.found);
  CHECK_FALSE(node.allow_faults);
  CHECK(seeds_of(*outcome) == "variable:7401");
  CHECK(node.serve.drain() == 3s);
  CHECK(node.serve.max_calls() == 2);
  CHECK(node.repair.list_keys() == 16);

  const Words other = files.config("rack = \"other\"");
  CHECK(read({}, {"PARLEYD_CONFIG=" + other[1]})->config.node.rack == "other");
  CHECK(read(words, {"PARLEYD_CONFIG=" + other[1]})->config.node.cluster == "file");
  CHECK(read({}, {"PARLEYD_CONFIG=/nowhere/parleyd.toml"})->ended == 2);
}

TEST_CASE("configuration: an unknown variable is refused, but for those of Kubernetes") {
  const Words options = {"membership.probe_interval"};
  const auto kubernetes = read_environment(
      {"PARLEYD_SERVICE_HOST=10.0.0.1", "PARLEYD_SERVICE_PORT=7400",
       "PARLEYD_SERVICE_PORT_CLIENT=7400", "PARLEYD_PORT=tcp://10.0.0.1:7400",
       "PARLEYD_PORT_7400_TCP=tcp://10.0.0.1:7400", "PARLEYD_PORT_7400_TCP_PROTO=tcp",
       "PARLEYD_PORT_7400_TCP_PORT=7400", "PARLEYD_PORT_7400_TCP_ADDR=10.0.0.1",
       "PARLEYD_HTTP_PORT=tcp://10.0.0.1:7402", "PARLEYD_HTTP_SERVICE_HOST=10.0.0.1",
       "PARLEYD_PEER_PORT_7401_UDP_ADDR=10.0.0.1", "PARLEYD_VERSION=1.2", "PARLEY_ENDPOINTS=a",
       "HOME=/root"},
      options);
  REQUIRE(kubernetes.ok());
  CHECK(kubernetes->told.words.empty());

  for (const auto& [typed, meant] : std::vector<std::pair<const char*, const char*>>{
           {"PARLEYD_DATADIR=/x", "is PARLEYD_DATA_DIR meant?"},
           {"PARLEYD_LISTNE=::1", "is PARLEYD_LISTEN meant?"},
           {"PARLEYD_MEMBERSHIP_PROBE_INTERVAL=1s", "is PARLEYD_MEMBERSHIP__PROBE_INTERVAL meant?"},
           {"PARLEYD_SEDE=db1", ""},
           {"PARLEYD_LOG=debug", "unset it"},
           {"PARLEYD_HOME=/x", "unset it"},
           {"PARLEYD_COLOUR_OF_THE_SKY=blue", "unset it"}}) {
    CAPTURE(typed);
    const auto environment = read_environment({typed}, options);
    REQUIRE_FALSE(environment.ok());
    const std::string name = std::string(typed).substr(0, std::string(typed).find('='));
    CHECK(environment.error().message.starts_with(name + " is no variable of parleyd"));
    CHECK(environment.error().message.ends_with(meant));
    CHECK(read({}, {typed})->ended == 2);
  }
}

TEST_CASE("configuration: a seed that is written as a URL is refused, not passed over") {
  CHECK(read({}, {"PARLEYD_SEED=tcp://db1:7401"})->ended == 2);
  CHECK(read({}, {"PARLEYD_SEEDS=db2 udp://db1:7401"})->ended == 2);
  CHECK(read({}, {"PARLEYD_LISTEN=tcp://127.0.0.1"})->ended == 2);
}

TEST_CASE("configuration: an empty variable is refused by name") {
  for (const std::string name : {"PARLEYD_RACK", "PARLEYD_SEED", "PARLEYD_CONFIG", "PARLEYD_SET",
                                 "PARLEYD_LISTEN", "PARLEYD_SERVE__DRAIN"}) {
    for (const std::string& variable : {name + "=", name + "= "}) {
      CAPTURE(variable);
      const auto environment = read_environment({variable}, {"serve.drain"});
      REQUIRE_FALSE(environment.ok());
      CHECK(environment.error().message == name + " must not be empty: set or unset it");
      CHECK(read({}, {variable})->ended == 2);
    }
  }
}

TEST_CASE("configuration: a refusal names who said it, and why") {
  const auto say = [](const std::string& name, const std::string& text) {
    Told told;
    if (name == "seed") {
      told.seeds = {{text, "HERE"}};
    } else {
      told.words[name] = {text, "HERE"};
      told.seeds = {{"10.0.0.1", "THERE"}};  // a lone founder would make itself a secret
    }
    return complaint(told);
  };
  for (const auto& [name, text, says] : std::vector<std::array<const char*, 3>>{
           {"client-port", "0", "HERE must be a port in 1..65535, not '0'"},
           {"client-port", "tcp", "HERE must be a port"},
           {"vnodes", "1025", "HERE must be a number in 1..1024"},
           {"seed", "db1:0", "HERE: 'db1:0' has the port '0'"},
           {"seed", "::1:7401", "two ways"},
           {"listen", "127.0.0.1:7400", "HERE is an address alone"},
           {"listen", "::1:7400", "two ways: write [::1]:7400 or"},
           {"listen", "0::1:1 ", "two ways"},
           {"listen", "fd00::1:7400", "--insecure"},  // an address of its own
           {"listen", "db1", "numeric address"},
           {"listen", "fe80::1%eth0", "link-local"},
           {"listen", "0.0.0.0", "--insecure"},
           {"listen", "0::0", "--insecure"},
           {"advertise", "0.0.0.0", "HERE must be the address"},
           {"log-level", "loud", "HERE must be debug"},
           {"compatible-with", "0.5", "HERE must be 0.6 or 0.7: a node can keep to"},
           {"conflict-rule", "newest", "HERE must be siblings or lww"},
           {"found", "maybe", "HERE: 'maybe' is neither"}}) {
    const std::string said = say(name, text);
    INFO(name << " '" << text << "': " << said);
    CHECK(said.find(says) != std::string::npos);
  }
  for (const auto& [name, text] :
       std::vector<std::array<const char*, 2>>{{"listen", "0::1"},
                                               {"listen", "[::1]"},
                                               {"listen", "LOCALHOST"},
                                               {"advertise", "db1"},
                                               {"advertise", "db1:7501"},
                                               {"conflict-rule", "LWW"},
                                               {"client-port", " 7400 "}}) {
    INFO(name << " '" << text << "'");
    CHECK(say(name, text).empty());
  }
}

TEST_CASE("configuration: what is wrong with a file is said with its place") {
  Files files;
  const std::vector<std::string> groups = {"membership"};
  const auto read_text = [&](const std::string& text) {
    return read_config_file(files.config(text)[1], groups);
  };
  for (const auto& [text, says] : std::vector<std::pair<std::string, const char*>>{
           {"rack = 'r1'\nlisten = \u201c127.0.0.1\u201d\n", "(line 2): it has curly quotes"},
           {"rack = 'd\xfcrer'\n", "save it as UTF-8"},
           {std::string("\xff\xfer\0a\0", 6), "save it as UTF-8"},
           {"rack = 1\n", "rack must be a string, in quotes"},
           {"[memberships]\n", "unknown table [memberships]"},
           {"clustr = 'x'\n", "is cluster meant?"}}) {
    const auto read = read_text(text);
    REQUIRE_FALSE(read.ok());
    INFO(read.error().message);
    CHECK(read.error().message.find(says) != std::string::npos);
    CHECK(read.error().message.find(files.path()) == 0);
  }
  // As editors on Windows save it.
  const auto windows = read_text("\xef\xbb\xbfrack = 'r1'\r\n[membership]\r\nx = 5\r\n");
  REQUIRE(windows.ok());
  CHECK(windows->words.at("rack").text == "r1");
  CHECK(windows->options.at(0).name == "membership.x");
  CHECK(read_text("'membership.x' = '5s'")->options.at(0).value.text == "5s");
}

// As `--config <(...)` makes one.
TEST_CASE("configuration: a pipe is read once, also with a mistake in it") {
  local::ScratchDirectory scratch;
  const std::string pipe = scratch.path() + "/pipe";
  REQUIRE(mkfifo(pipe.c_str(), 0600) == 0);
  const auto read_text = [&](const std::string& text) {
    auto reading = std::async(std::launch::async, [&] { return read_config_file(pipe, {}); });
    std::ofstream(pipe) << text;
    const bool told = reading.wait_for(5s) == std::future_status::ready;
    CHECK(told);
    if (!told) std::ofstream(pipe) << "";  // lets a second reading end
    return reading.get();
  };
  const auto right = read_text("rack = 'r1'\n");
  REQUIRE(right.ok());
  CHECK(right->words.at("rack").text == "r1");
  const auto wrong = read_text("rack = ]\n");
  REQUIRE_FALSE(wrong.ok());
  CHECK(wrong.error().message.find("(line 1)") != std::string::npos);
}

TEST_CASE("configuration: the port of the HTTP API is wanted, or only tried") {
  const auto usual = read({});
  CHECK(usual->config.node.api_port == 7404);
  CHECK_FALSE(usual->config.node.api_port_asked);
  // What worked before there was such a port.
  const auto older = read({"--client-port", "7404"});
  CHECK(older->ended == -1);
  const auto off = read({"--api-port", "0"});
  CHECK(off->ended == -1);
  CHECK(off->config.node.api_port == 0);
  CHECK(read({}, {"PARLEYD_API_PORT=7405"})->config.node.api_port_asked);
  CHECK(usual->config.node.redis_port == 0);
  CHECK(read({"--redis-port", "7403"})->config.node.redis_port == 7403);
  CHECK(read({"--redis-port", "7401"})->ended != -1);
  CHECK(read({"--api-port", "7400"})->ended != -1);
  CHECK(read({"--api-port", "-1"})->ended != -1);
}

TEST_CASE("configuration: ~ is a home, unless a directory is called so") {
  CHECK(*home_path("/var/lib/parley ") == "/var/lib/parley");
  CHECK(*home_path("data/~x") == "data/~x");
  const std::string home = std::getenv("HOME") == nullptr ? "" : std::getenv("HOME");
  if (!home.empty()) CHECK(*home_path("~/parley") == home + "/parley");
  CHECK(*home_path("~root/parley") == "/root/parley");
  for (const auto* bad : {"~nobody-is-called-so/x", "$HOME/parley", "${HOME}/parley", "~$(id)/x"}) {
    INFO(bad);
    CHECK_FALSE(home_path(bad).ok());
  }
  local::ScratchDirectory scratch;
  const auto before = std::filesystem::current_path();
  std::filesystem::current_path(scratch.path());
  std::filesystem::create_directories("~/parley");
  CHECK(*home_path("~/parley") == "~/parley");  // an older node made it, and its data is there
  std::filesystem::create_directory(" data ");
  CHECK(*home_path(" data ") == " data ");  // likewise
  CHECK(*home_path(" other ") == "other");
  std::filesystem::current_path(before);
}

TEST_CASE("configuration: a mistake in the file is named with its line and its remedy") {
  Files files;
  for (const auto& [text, says] : std::vector<std::pair<std::string, std::string>>{
           {"listen = 127.0.0.1", "the value needs quotes: listen = \"...\""},
           {"data_dir = /var/lib/parley  # it's here\r", "the value needs quotes"},
           {"cluster = test", "the value needs quotes"},
           {"serve.drain = 5s", "the value needs quotes"},
           {"advertise = [fd00::1]:7401", "the value needs quotes"},
           {"console_token = YWJjZA==", "the value needs quotes"},
           {"found = True", "write true or false"},
           {"vnodes = 1,000", "write a number without commas"},
           {"serve.max_calls = 2.000", "serve.max_calls must be written without a point"},
           {"seeds = [10.0.0.1, db2]", "write a list"},
           {"seeds = \"a\", \"b\"", "write a list"},
           {"rack =", "rack has no value"},
           {"rack = \"a", "a quote is not closed"},
           {"rack = \"a\";", "remove the ';'"},
           {"rack = 'a' vnodes = 1", "write one key = value"},
           {"rack = 'a'\rvnodes = 1", "save it with the line ends"},
           {std::string("r\0a\0", 4), "save it as UTF-8"},
           {"rack\u00a0= 'a'", "it has an invisible character"},
           {R"(data_dir = "C:\data")", "a value with a backslash"},
           {"; a note", "a comment begins with #"},
           {"vnodes = 1 // a note", "a comment begins with #"},
           {"rack: a", "this file must be TOML"},
           {"--rack=a", "this file must be TOML"},
           {"export PARLEYD_RACK=a", "this file must be TOML"},
           {"dc = 'b'", "this key or table is given twice"},
           {"[serve", "write the name of a table"},
           {"[[serve]]", "write this table as [serve]"},
           {"[server]", "unknown table [server]; is [serve] meant?"},
           {"drain = '1s'", "drain belongs in the table [serve]"},
           {"rpc.drain = '1s'", "drain belongs in the table [serve], not in [rpc]"},
           {"rpc.listen = '::1'", "listen belongs above the first table"}}) {
    const auto read = read_config_file(files.config("dc = 'a'\n" + text + "\n")[1],
                                       {"serve", "rpc"}, {"serve.drain"});
    const std::string message = read ? "" : read.error().message;
    INFO(text << "\n" << message);
    CHECK(message.find("(line 2): " + says) != std::string::npos);
  }
}

TEST_CASE("configuration: missing quotes are named (in a list of several lines)") {
  Files files;
  for (const auto& [text, says] : std::vector<std::pair<std::string, std::string>>{
           {"seeds = [ # ]\n  'a',\n  10.0.0.1,\n]\n", "write a list with quotes"},
           {"seeds = [\n  '[']\nlisten = 10.0.0.1\n", "the value needs quotes"}}) {
    const auto read = read_config_file(files.config(text)[1], {});
    REQUIRE_FALSE(read.ok());
    CHECK(read.error().message.find("(line 3): " + says) != std::string::npos);
  }
}

TEST_CASE("configuration: allowed hosts are a list of names") {
  Files files;
  const Words hosts = {"a_b", "db.example.com"};
  CHECK(read({"--allowed-hosts", "a_b,10.0.0.1", "--allowed-hosts", "DB.example.com:80"})
            ->config.node.allowed_hosts == hosts);
  CHECK(read({}, {"PARLEYD_ALLOWED_HOSTS=a_b db.example.com"})->config.node.allowed_hosts == hosts);
  CHECK(
      read(files.config("allowed_hosts = ['a_b', 'db.example.com']"))->config.node.allowed_hosts ==
      hosts);
  for (const char* wrong : {"*", ".example.com", "http://db"}) {
    CHECK(read({"--allowed-hosts", wrong})->ended == 2);
  }
}

TEST_CASE("configuration: every released option name is taken in every way, and reported") {
  const Words released = split_list(
      "serve.max_connections serve.max_api_connections serve.max_calls "
      "serve.first_message_timeout serve.message_timeout serve.send_timeout "
      "serve.max_unread_bytes serve.max_timeout serve.drain serve.io_uring rpc.silence_timeout "
      "rpc.dial_timeout rpc.max_redial_delay rpc.max_frame_bytes rpc.max_unsent_bytes "
      "rpc.max_calls membership.probe_interval membership.probe_timeout "
      "membership.indirect_probes membership.suspicion_factor membership.max_suspicion_factor "
      "membership.max_health_score membership.dead_probe_interval membership.sync_interval "
      "membership.join_retry membership.join_lease membership.takeover_timeout "
      "membership.max_clock_offset replication.max_key_bytes replication.max_value_bytes "
      "replication.max_siblings replication.max_set_bytes replication.epoch_lease "
      "replication.replica_timeout replication.read_hedge replication.forward_hedge "
      "replication.max_hint_bytes replication.max_hint_age replication.max_in_flight "
      "replication.max_write_bytes replication.latency_half_life repair.sync_interval "
      "repair.call_timeout repair.batch_bytes repair.min_copy_rate repair.list_keys "
      "repair.max_background_repairs repair.hint_retry repair.min_hint_rate "
      "repair.hint_batches_in_flight storage.max_queued_writes storage.max_queued_reads "
      "storage.max_queued_bytes storage.max_commit_writes storage.commit_delay "
      "storage.checkpoint_pages storage.memory_bytes storage.min_free_bytes");
  const node::NodeConfig usual;
  std::map<std::string, std::string> other_values;
  for (const OptionGroup* group : usual.groups()) {
    for (const OptionBase* option : group->options()) {
      const Words bounds = split_list(option->bounds_text());
      other_values[group->name() + "." + option->name()] =
          bounds.back() == option->text() ? bounds.front() : bounds.back();
    }
  }
  // Their bounds would contradict another option.
  other_values.at("membership.probe_timeout") = "10ms";
  other_values.at("replication.max_set_bytes") = "2000000";
  Files files;
  for (const std::string& name : released) {
    INFO(name);
    const std::string& value = other_values.at(name);
    Setting variable{name, Setting::Kind::Options, ""};
    variable.name.replace(name.find('.'), 1, "__");
    for (const auto& outcome :
         {read({"--set", name + "=" + value}), read({}, {variable.variable() + "=" + value}),
          read(files.config(name + " = '" + value + "'"))}) {
      REQUIRE(outcome->ended == -1);
      const auto values = outcome->config.node.option_values();
      const std::map<std::string, std::string> reported(values.begin(), values.end());
      CHECK(reported.at(name) == value);
      CHECK(reported.size() == values.size());
      CHECK(values.size() == other_values.size());
    }
  }
}

TEST_CASE("configuration: a former name of an option is refused in every way") {
  Files files;
  for (const std::string name : {"serve.calls_most", "membership.health_most",
                                 "replication.siblings_most", "storage.group_most"}) {
    CAPTURE(name);
    Setting variable{name, Setting::Kind::Options, ""};
    variable.name.replace(name.find('.'), 1, "__");
    CHECK(read({"--set", name + "=8"})->ended == 2);
    CHECK(read({}, {variable.variable() + "=8"})->ended == 2);
    CHECK(read(files.config(name + " = 8"))->ended == 2);
    Told told;
    told.options.push_back({name, {"8", "HERE"}});
    CHECK(complaint(told).find("there is no option '" + name + "'") != std::string::npos);
  }
}
