// Secured nodes against the mistakes that other systems have made.
#include <sys/resource.h>

#include <array>
#include <deque>
#include <filesystem>

#include "tests/process/expected.h"
#include "tests/process/secured_cluster.h"
#include "tests/process/sockets.h"
#include "tests/skip.h"

using namespace parley;
using namespace parley::process_test;

namespace {

namespace fs = std::filesystem;

constexpr const char* kRefusedPeers = "parley_tls_connections_refused_total{port=\"peer\"}";

std::string auth_line(const client::Credentials& user) { return "AUTH " + user.password + "\r\n"; }

TEST_CASE("security: the peer port takes the secret's own key, and nothing else", "[security]") {
  SecuredCluster cluster(1);
  cluster.start();
  const std::string address = cluster.nodes().address(0);
  const auto admin = cluster.add_user("boss", "--admin");
  // This end accepts any node, so that it is the node that refuses.
  const auto is_refused = [&](const crypto::TlsContextPtr& shown) {
    const auto context = std::const_pointer_cast<crypto::TlsContext>(shown);
    context->peer_keys = crypto::peer_context(cluster.secrets())->peer_keys;
    const double before = cluster.metric_at(0, kRefusedPeers);
    HeldConnection peer(address, kPeerPort, context);
    peer.send(auth_line(admin) + std::string(1_KiB, ' '));
    CHECK(peer.wait_closed());
    return cluster.metric_at(0, kRefusedPeers) > before;
  };
  CHECK_FALSE(is_refused(crypto::peer_context(cluster.secrets())));
  CHECK(is_refused(crypto::peer_context({crypto::Secret(Bytes(32, 'x'))})));
  // The cluster's real root has signed this one.
  CHECK(is_refused(crypto::server_context(cluster.secrets().front(), {address})));
  if (has_tool("openssl version")) {
    cluster.check_fails("openssl s_client -connect $N0:7401 -ign_eof </dev/null", 1,
                        "alert certificate required");
  }
  cluster.check_fails("parley status --password-file boss.pw --ca-file ca.pem -e $N0:7401", 3,
                      "cannot connect");

  send_udp(address, kPeerPort, std::string(200, 'x'));
  send_udp(address, kPeerPort, "PLYS" + std::string(200, 'x'));
  for (const std::string reason : {"plain", "forged"}) {
    const std::string dropped = "parley_gossip_unauthenticated_total{reason=\"" + reason + "\"}";
    CHECK(eventually(30s, [&] { return cluster.metric_at(0, dropped) == 1; }));
  }
  cluster.check_no_secret_logged();
}

TEST_CASE("security: the first seed neither joins nor founds (no secret, or a wrong one)",
          "[security]") {
  SecuredCluster cluster(2);
  cluster.nodes().add_flags(1, {"--found"});
  cluster.restart(1);
  cluster.ok("parley secret new >other");
  for (const auto& [file, cause] :
       {std::pair{"", "it is secured"}, std::pair{"other", "it has another secret"}}) {
    const double before = cluster.metric_at(1, kRefusedPeers);
    cluster.before_launch(0, std::string("secret=") + file);
    cluster.nodes().launch(0);
    cluster.check_logged(0, {cause, "--secret-file"});
    // It goes on asking, where one answer "no cluster" would have let it found.
    CHECK(eventually(30s, [&] { return cluster.metric_at(1, kRefusedPeers) >= before + 8; }));
    CHECK(http_get(cluster.nodes().address(0), kConsolePort, "/readyz").status == 503);
    CHECK(cluster.metric_at(1, "parley_members{") == 1);
  }
  cluster.check_logged(1, {"tls.refused", "does not speak TLS"});
  cluster.check_logged(1, {"tls.refused", "another secret"});
  cluster.before_launch(0, "");
  cluster.restart(0);
  cluster.wait_all_up();
  CHECK_FALSE(says(cluster.nodes().log(0), "cluster.founded"));
  cluster.check_no_secret_logged();
}

// `parley fault skew` would not reach OpenSSL, which asks time().
constexpr const char* kMakeClocks = R"sh(
cat >clock.cpp <<END
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
extern "C" int clock_gettime(clockid_t clock, timespec* now) noexcept {
  const long result = syscall(SYS_clock_gettime, clock, now);
  if (clock == CLOCK_REALTIME) now->tv_sec += YEARS * 365L * 86400;
  return result;
}
extern "C" time_t time(time_t* out) noexcept {
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return out ? *out = now.tv_sec : now.tv_sec;
}
END
export TMPDIR="$PWD" CCACHE_DISABLE=1
c++ -shared -fPIC -DYEARS=50 -o ahead.so clock.cpp
c++ -shared -fPIC -DYEARS=-20 -o behind.so clock.cpp
)sh";

TEST_CASE("security: no date keeps a node or a user out (clocks 70 years apart)", "[security]") {
#ifdef PARLEY_SANITIZED
  report_skip("a sanitizer's runtime wants to be loaded first");
  return;
#endif
  if (!has_tool("c++ --version")) return;
  SecuredCluster cluster(3);
  cluster.ok(kMakeClocks);
  cluster.before_launch(1, "export LD_PRELOAD=./ahead.so");
  cluster.before_launch(2, "export LD_PRELOAD=./behind.so");
  cluster.start();
  const auto year_of = [&cluster](std::size_t i) { return std::stoi(cluster.nodes().log(i)); };
  REQUIRE(year_of(1) - year_of(2) >= 69);
  cluster.add_user("app", "--write default");
  cluster.ok("as app put k v -c all");
  CHECK(cluster.ok("export LD_PRELOAD=./behind.so; as app get k -c all -o raw -e $N1") == "v");
  CHECK(cluster.ok("export LD_PRELOAD=./ahead.so; as app get k -c all -o raw -e $N2") == "v");

  cluster.before_launch(1, "export LD_PRELOAD=./behind.so");
  cluster.restart(1);
  cluster.wait_all_up();
  CHECK(cluster.ok("as app get k -c all -o raw -e $N1") == "v");
}

TEST_CASE("security: a node that is alone knows users and revocations, also after a crash",
          "[security]") {
  SecuredCluster cluster(3);
  cluster.start();
  cluster.add_user("reader", "--read default");
  cluster.add_user("former", "--read default");
  cluster.ok("operator put k v -c all; operator user remove former");
  cluster.nodes().kill9(0);
  cluster.nodes().stop(1);
  for (const bool has_crashed : {false, true}) {
    CAPTURE(has_crashed);
    if (has_crashed) cluster.restart(2);
    CHECK(cluster.ok("as reader get k -c one -o raw -e $N2") == "v");
    cluster.check_fails("as reader put k w -c one --blind -e $N2", 8, "lacks the right");
    cluster.check_fails("as former get k -c one -e $N2", 8, "was removed");
  }
}

TEST_CASE("security: a revocation hits open connections, and names a node that is cut off",
          "[security]") {
  SecuredCluster cluster(3, {"--allow-faults"});
  cluster.start();
  const auto app = cluster.add_user("app", "--write default");
  cluster.ok("as app put k v -c all");
  const auto is_revoked = [](client::Client& client) {
    const auto get = client.get("k", read_at("one"));
    return get.error && get.error->code == ErrorCode::Unauthenticated;
  };
  const auto near = cluster.client(1, app), far = cluster.client(2, app);
  REQUIRE(near->get("k").found);
  HeldConnection redis(cluster.nodes().address(1), kRedisPort, cluster.client_tls());
  REQUIRE(redis.ask(auth_line(app)) == "+OK\r\n");

  cluster.ok("operator fault partition $N0,$N1 / $N2");
  cluster.check_fails("./parley --secret-file secret user remove app --timeout 6s", 5,
                      "may still work at " + cluster.nodes().address(2) + ";");
  CHECK(is_revoked(*near));
  CHECK(says(redis.ask("GET k\r\n"), "user app was removed"));
  CHECK(far->get("k", read_at("one")).found);
  // A job adds the user again on the other side, and later than the revocation.
  const std::string add = "user add app --write default --password-file app.pw -e $N2";
  cluster.check_fails("./parley --secret-file secret --timeout 6s " + add, 5, "not on a majority");

  cluster.ok("operator fault heal");
  CHECK(eventually(60s, [&] { return is_revoked(*far); }));
  cluster.wait_all_up();
  CHECK(is_revoked(*near));
  CHECK(eventually(
      60s, [&] { return says(cluster.sh("operator user remove app").out, "on all nodes"); }));
  CHECK(cluster.sh("operator " + add).exit_code == 2);
  cluster.check_no_secret_logged();
}

TEST_CASE("security: rights on data are no admin's rights, and the log tells who tried",
          "[security]") {
  SecuredCluster cluster(1, {"--allow-faults"});
  cluster.start();
  cluster.add_user("app", "--write default --observe");
  cluster.add_user("boss", "--admin");
  const std::string users = cluster.ok("as boss user list");
  for (const std::string verb : {"user list", "user add me --admin", "user remove boss", "repair",
                                 "purge --yes", "fault skew 1 1h", "weight $N0 2 --yes"}) {
    cluster.check_fails("export PARLEY_CA_FILE=ca.pem PARLEY_PASSWORD_FILE=app.pw; parley " + verb,
                        8, "lacks the right 'admin'");
  }
  CHECK(cluster.ok("as app scan").empty());  // users are no keys
  CHECK(cluster.ok("as boss user list") == users);
  cluster.check_fails("as wrong status", 8, "no user with this password");
  cluster.ok("as boss user remove app");
  cluster.check_logged(0, {"audit.denied", "user=app", "admin"});
  cluster.check_logged(0, {"audit.login_failed", "from=127."});
  cluster.check_logged(0, {"audit.admin_call", "user=operator", "addUser", "boss"});
  cluster.check_logged(0, {"audit.admin_call", "user=boss", "removeUser", "app"});
  cluster.check_no_secret_logged();
}

TEST_CASE("security: no password is logged or stored (it is pasted in the wrong place)",
          "[security]") {
  SecuredCluster cluster(1);
  cluster.start();
  const auto app = cluster.add_user("app", "--write default");
  const std::string address = cluster.nodes().address(0), secret = cluster.first_line("secret");
  HeldConnection redis(address, kRedisPort, cluster.client_tls());
  for (const bool is_logged_in : {false, true}) {
    if (is_logged_in) REQUIRE(redis.ask(auth_line(app)) == "+OK\r\n");
    for (const std::string& line : {app.password, "ATUH " + app.password, "HELLO " + app.password,
                                    "AUTH " + app.password + " app", "AUTH " + secret}) {
      CHECK(redis.ask(line + "\r\n").starts_with("-"));
    }
  }
  CHECK(http_get(address, kApiPort, "/v1/default/k?token=" + app.password).status == 401);
  CHECK(cluster.sh("operator user remove $(cat app.pw)").exit_code == 2);
  CHECK(cluster.sh("operator user add other --write $(cat secret)").exit_code == 2);
  REQUIRE(cluster.nodes().terminate(0) == 0);
  cluster.check_no_secret_logged();
  CHECK(cluster.sh("grep -rF -f secret -f app.pw data0").exit_code == 1);
}

bool may_open_files(rlim_t count) {
  rlimit files{};
  REQUIRE(getrlimit(RLIMIT_NOFILE, &files) == 0);
  files.rlim_cur = std::max(files.rlim_cur, count);
  return setrlimit(RLIMIT_NOFILE, &files) == 0;
}

// A wrong password, and half of a request of 1 MB, which a node would have to keep.
std::string unfinished_request(int port, const std::string& password) {
  const std::string half(500'000, 'x');
  if (port == kRedisPort) {
    return "AUTH " + password + "\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n" + half;
  }
  if (port == kRpcPort) return std::string("\0\0\0\0\0\0\2\0", 8) + half;  // a segment's size
  return "PUT /v1/default/k HTTP/1.1\r\nHost: db\r\nAuthorization: Bearer " + password +
         "\r\nContent-Length: 1000000\r\n\r\n" + half;
}

// At each port, some are silent, some stop within the handshake, and some go further.
// They have another address than the users, since a node shares its time out among addresses.
std::deque<HeldConnection> connect_strangers(SecuredCluster& cluster, std::size_t count) {
  constexpr std::array kPorts = {kRpcPort, kPeerPort, kConsolePort, kRedisPort, kApiPort};
  const std::string address = cluster.nodes().address(0), wrong = cluster.first_line("wrong.pw");
  const auto tls = cluster.client_tls();
  const Bytes hello = crypto::TlsSession(tls, address).take_output();
  const std::array<Bytes, 3> beginnings = {"", hello.substr(0, hello.size() / 2), hello};
  const auto port_of = [&](std::size_t i) { return kPorts[i % kPorts.size()]; };
  const auto goes_further = [&](std::size_t i) { return i < count / 2 && port_of(i) != kPeerPort; };
  std::deque<HeldConnection> out;
  for (std::size_t i = 0; i < count; ++i) {
    out.emplace_back(address, port_of(i), goes_further(i) ? tls : nullptr, "127.0.0.2");
  }
  for (std::size_t i = 0; i < count; ++i) {
    out[i].send(goes_further(i) ? unfinished_request(port_of(i), wrong)
                                : beginnings[i % beginnings.size()]);
  }
  return out;
}

std::size_t peak_memory(const local::Process& node) {
  const std::string status = local::read_file("/proc/" + std::to_string(node.pid()) + "/status");
  const std::string name = "VmHWM:";
  return std::stoul(status.substr(status.find(name) + name.size())) * 1_KiB;
}

TEST_CASE("security: 1,000 strangers take little memory, and displace no user or member",
          "[security]") {
  if (!may_open_files(2048)) return report_skip("ulimit -n is below 2048");
  SecuredCluster cluster(3, {"--set", "serve.max_connections=8,serve.max_api_connections=8"});
  cluster.start();
  const auto app = cluster.add_user("app", "--write default");
  const auto idle = cluster.client(0, app);
  REQUIRE(idle->put("k", "v", write_at("all")).outcome == client::Outcome::Ok);
  HeldConnection idle_redis(cluster.nodes().address(0), kRedisPort, cluster.client_tls());
  REQUIRE(idle_redis.ask(auth_line(app)) == "+OK\r\n");
  const std::size_t before = peak_memory(*cluster.nodes().process(0));

  auto strangers = connect_strangers(cluster, 1000);
  CHECK(cluster.client(0, app)->get("k", read_at("all")).found);
  for (HeldConnection& stranger : strangers) REQUIRE(stranger.wait_closed());

  const std::size_t grown = peak_memory(*cluster.nodes().process(0)) - before;
  CAPTURE(grown);
#ifndef PARLEY_SANITIZED  // sanitizers keep what was freed
  CHECK(grown < 64_MiB);  // they have sent 200 MB
#endif
  CHECK(idle_redis.ask("EXISTS k\r\n") == ":1\r\n");
  CHECK(cluster.metric_at(0, "parley_client_connections_displaced_total") == 0);
  CHECK(cluster.metric_at(0, "parley_client_connections ") == 1);
  CHECK(cluster.metric_at(0, "parley_auth_logins_failed_total") > 0);
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string log = cluster.nodes().log(i);
    INFO(log);
    CHECK(says(log, "liveness=alive"));
    CHECK_FALSE(says(log, "liveness=suspect"));
    CHECK_FALSE(says(log, "liveness=dead"));
  }
  cluster.check_no_secret_logged();
}

TEST_CASE("security: only the owner can read data, secrets and logins (any umask)", "[security]") {
  const std::string umask = std::string("umask ") + GENERATE("000", "022") + "\n";
  SecuredCluster cluster(1, {"--allow-faults"});
  cluster.before_launch(0, umask);
  cluster.start();
  cluster.ok(umask + R"sh(
    parley secret new >next
    parley password new >next.pw
    operator user add app --write default >app.pw
    parley login --ca-file ca.pem <app.pw
    parley put k v)sh");
  CHECK(cluster.ok("find data0 .config/parley next next.pw app.pw -perm /077 -o -user root") == "");
  CHECK_FALSE(says(cluster.nodes().log(0), "security.file_open_to_others"));
  fs::permissions(cluster.path("secret"), fs::perms::others_read, fs::perm_options::add);
  cluster.restart(0);
  cluster.check_logged(0, {"security.file_open_to_others", "chmod"});
}

TEST_CASE("security: a secured directory starts only with a secret, which may be new",
          "[security]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("app", "--write default");
  cluster.ok("as app put k v");
  cluster.nodes().kill9(0);
  const std::string parleyd = "exec ./parleyd --listen $N0 --cluster local --data-dir data0 ";
  cluster.check_fails(parleyd, 1, "start with its --secret-file");
  cluster.check_fails(parleyd + "--insecure", 1, "start with its --secret-file");
  cluster.check_fails("chmod 0 secret; " + parleyd + "--secret-file secret", 2,
                      "Permission denied");
  cluster.ok("rm -f secret; parley secret new >secret; operator ca >ca.pem");
  cluster.restart(0);
  CHECK(cluster.ok("as app get k -o raw") == "v");
}

}  // namespace
