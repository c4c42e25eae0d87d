// Real daemons whose seeds, clients and own addresses are names. Each process sees a hosts file of
// the test's own, and no name server, in a mount namespace: nobody else is asked who a name is.
#include <fstream>
#include <random>

#include "tests/process/firewall.h"
#include "tests/process/harness.h"
#include "tests/process/sockets.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

class NamedNodes {
 public:
  NamedNodes() {
    std::random_device chance;
    prefix_ =
        "127." + std::to_string(1 + chance() % 250) + "." + std::to_string(1 + chance() % 250);
    std::ofstream(file("nsswitch.conf")) << "hosts: files\n";
    set_hosts({});
  }

  std::string address(int host) const { return prefix_ + "." + std::to_string(host); }
  std::string file(const std::string& name) const { return scratch_.path() + "/" + name; }
  std::string log(const std::string& node) const { return local::read_file(file(node + ".log")); }

  // In place: the processes hold this very file.
  void set_hosts(const std::vector<std::pair<std::string, int>>& names) const {
    std::ofstream hosts(file("hosts"));
    for (const auto& [name, host] : names) hosts << address(host) << " " << name << "\n";
  }

  // The command, knowing these names alone.
  std::vector<std::string> seeing_names(const std::vector<std::string>& command) const {
    const std::string bind = "mount --bind " + file("hosts") + " /etc/hosts && mount --bind " +
                             file("nsswitch.conf") + " /etc/nsswitch.conf && exec \"$@\"";
    std::vector<std::string> words = {"unshare", "--mount", "sh", "-c", bind, "sh"};
    words.insert(words.end(), command.begin(), command.end());
    return words;
  }

  void launch(const std::string& node, std::vector<std::string> flags,
              const std::vector<std::string>& variables = {}) {
    flags.insert(flags.begin(), {local::program_folder() + "/parleyd", "--data-dir", file(node)});
    nodes_[node] = std::make_unique<local::Process>(seeing_names(flags), file(node + ".out"),
                                                    file(node + ".log"), variables);
  }

  RunResult cli(std::vector<std::string> words, const std::vector<std::string>& variables = {}) {
    words.insert(words.begin(), local::program_folder() + "/parley");
    return local::run(seeing_names(words), {}, 30s, variables);
  }

 private:
  local::ScratchDirectory scratch_;
  std::string prefix_;
  std::map<std::string, std::unique_ptr<local::Process>> nodes_;
};

bool is_ready(const std::string& address) {
  return http_get(address, 7402, "/readyz").status == 200;
}

// True, after saying so, where namespaces cannot be made.
bool skipped() {
  if (Firewall::available()) return false;
  report_skip("needs root to make namespaces");
  return true;
}

}  // namespace

TEST_CASE("names: nodes find each other and are found by names, also by one that comes later",
          "[names]") {
  if (skipped()) return;
  NamedNodes nodes;
  nodes.set_hosts({{"db1", 1}, {"db2", 2}});
  nodes.launch("n1", {"--listen", nodes.address(1), "--seed", "db1, DB2", "--seed", "db3:7401"});
  nodes.launch("n2", {}, {"PARLEYD_LISTEN=" + nodes.address(2), "PARLEYD_SEED=db1 db2 db3"});
  CHECK(eventually(10s, [&] {
    return nodes.log("n1").find("seed.unresolved seed=db3:7401") != std::string::npos &&
           http_get(nodes.address(1), 7402, "/readyz").body.find("db3:7401") != std::string::npos;
  }));
  CHECK_FALSE(is_ready(nodes.address(1)));
  nodes.set_hosts({{"db1", 1}, {"db2", 2}, {"db3", 3}});
  nodes.launch("n3", {"--listen", nodes.address(3), "--seed", "db1,db2,db3"});
  for (int i = 1; i <= 3; ++i) {
    INFO(nodes.log("n" + std::to_string(i)));
    REQUIRE(eventually(20s, [&] { return is_ready(nodes.address(i)); }));
  }

  const auto put = nodes.cli({"-e", "db1", "put", "k", "v", "-c", "all"});
  INFO(put.err);
  CHECK(put.exit_code == 0);
  CHECK(nodes.cli({"-e", "nobody, db2:7400", "get", "k", "-o", "raw"}).out == "v");
  CHECK(nodes.cli({"get", "k", "-o", "raw"}, {"PARLEY_ENDPOINTS=DB3"}).out == "v");
  const auto nobody = nodes.cli({"-e", "nobody", "get", "k"});
  CHECK(nobody.exit_code == 3);
  CHECK(nobody.err.find("there is no host 'nobody'") != std::string::npos);
}

TEST_CASE("names: an IPv6 address is itself in every spelling", "[names]") {
  local::ScratchDirectory scratch;
  std::random_device chance;
  const int port = 20000 + static_cast<int>(chance() % 12000);  // none of the system's own choice
  const std::string log = scratch.path() + "/log";
  const local::Process node(
      {local::program_folder() + "/parleyd", "--listen", "0:0::1", "--data-dir",
       scratch.path() + "/d", "--client-port", std::to_string(port), "--peer-port",
       std::to_string(port + 1), "--http-port", std::to_string(port + 2), "--seed",
       "[0000::0001]:0" + std::to_string(port + 1)},
      "", log);
  const auto get = [&] {
    return local::run({local::program_folder() + "/parley", "-e", "[::0:1]:" + std::to_string(port),
                       "put", "k", "v"});
  };
  CHECK(eventually(15s, [&] { return get().exit_code == 0; }));
  INFO(local::read_file(log));
  CHECK(get().exit_code == 0);
}

// In a network of their own, as they listen on all of its addresses.
TEST_CASE("names: nodes that listen on all addresses tell one that others can use", "[names]") {
  if (skipped()) return;
  local::ScratchDirectory scratch;
  const std::string script = R"(
    cd "$1"; PATH="$2:$PATH"
    ip link set lo up && ip addr add 10.99.0.1/32 dev lo || exit 90
    parleyd --listen 0.0.0.0 --insecure --data-dir a --seed 10.99.0.1 2>a.log &
    until parley -e 127.0.0.1 status 2>/dev/null | grep -q 'UN  10.99.0.1'; do sleep 0.1; done
    ip addr add 10.99.0.2/32 dev lo
    # Of two addresses none is taken.
    parleyd --listen :: --insecure --data-dir b 2>refused.log && exit 91
    grep -q '10.99.0.1, 10.99.0.2): add --advertise' refused.log || exit 92
    parleyd --listen :: --insecure --data-dir b --advertise 10.99.0.2 --seed 10.99.0.1:7401 \
      --client-port 7500 --peer-port 7501 --http-port 7502 2>b.log &
    until parley -e '[::1]:7500' status 2>/dev/null | grep -c '^UN' | grep -q 2; do sleep 0.1; done
    parley -e 10.99.0.1 put k v -c all && parley -e 10.99.0.2:7500 gossip
  )";
  const auto result =
      local::run({"timeout", "40", "unshare", "--net", "--pid", "--fork", "--kill-child", "sh",
                  "-c", script, "sh", scratch.path(), local::program_folder()});
  INFO("exit " << result.exit_code << "\n" << result.out << result.err);
  INFO(local::read_file(scratch.path() + "/a.log") << local::read_file(scratch.path() + "/b.log"));
  CHECK(result.exit_code == 0);
  CHECK(result.out.find("10.99.0.2") != std::string::npos);
}
