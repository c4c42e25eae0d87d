// Unmodified clients against secured nodes: who gets in, and which certificate they see.
#include "tests/process/expected.h"
#include "tests/process/secured_cluster.h"

using namespace parley;
using namespace parley::process_test;

namespace {

constexpr int kCurlHttpError = 22, kCurlUntrusted = 60;

TEST_CASE("security: the library works with a password, and writes nothing without", "[security]") {
  SecuredCluster cluster(3);
  cluster.start();
  const auto login = cluster.add_user("app", "--write default");
  const auto app = cluster.client(0, login, true);
  // The first call is larger than all that a node takes before a login.
  std::string large;
  while (large.size() < 1_MiB) large += std::to_string(large.size());
  large.resize(1_MiB);
  REQUIRE(app->put("large", large, write_at("all")).outcome == client::Outcome::Ok);
  CHECK(count_wrong(*cluster.client(2, login), {{"large", large}}, "all") == 0);

  Expected expected;
  std::vector<client::PutItem> items(300);
  for (std::size_t i = 0; i < items.size(); ++i) {
    items[i].key = "key" + std::to_string(i);
    items[i].value = expected[items[i].key] = large.substr(i, 1000);
  }
  for (const auto& put : app->put_batch(items)) REQUIRE(put.outcome == client::Outcome::Ok);
  CHECK(count_wrong(*app, expected) == 0);

  const auto refusal_of = [&cluster](const client::Credentials& credentials) {
    const auto put = cluster.client(1, credentials)->put("refused", "x");
    CHECK(put.outcome == client::Outcome::NotWritten);
    return put.error ? put.error->code : ErrorCode::Internal;
  };
  CHECK(refusal_of({}) == ErrorCode::Unauthenticated);
  CHECK(refusal_of({cluster.first_line("wrong.pw"), login.ca_file}) == ErrorCode::Unauthenticated);
  CHECK(refusal_of(cluster.add_user("reader", "--read default")) == ErrorCode::PermissionDenied);
  cluster.check_fails("as reader get refused -c all", 1, "not found");
  cluster.check_no_secret_logged();
}

TEST_CASE("security: parley logs in by flags, variables or a saved login", "[security]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.ok("parley password new >app.pw");
  const std::string add = "operator user add app --write default --password-file ";
  CHECK(cluster.ok(add + "app.pw; " + add + "app.pw").empty());
  cluster.check_fails(add + "wrong.pw", 2, "exists with another password");
  CHECK(Json::parse(cluster.ok("operator user list -o json")).at("users").size() == 1);

  cluster.ok("as app put k v");
  for (const std::string variables :
       {"PARLEY_SECRET_FILE=secret", "PARLEY_CA_FILE=ca.pem PARLEY_PASSWORD_FILE=app.pw",
        "PARLEY_CA_FILE=ca.pem PARLEY_PASSWORD=$(cat app.pw)"}) {
    CHECK(cluster.ok("export " + variables + "; parley get k -o raw") == "v");
  }
  CHECK(cluster.ok("cat secret | parley --secret-file - get k -o raw") == "v");
  CHECK(says(cluster.ok("printf 'put s typed\\nget s\\n' | as app shell"), "typed"));
  cluster.check_fails("as wrong get k", 8, "no user with this password");
  cluster.check_fails("parley --password-file app.pw get k", 3, "--ca-file");
  cluster.check_fails("parley secret new | parley --secret-file - get k", 3, "present secret");

  cluster.check_fails("parley login --ca-file ca.pem <wrong.pw", 8, "no user with this password");
  cluster.check_fails("parley get k", 8, "parley login");
  cluster.ok("parley login --ca-file ca.pem <app.pw; rm ca.pem");
  cluster.ok("parley export rows.jsonl; parley del k; parley import rows.jsonl");
  CHECK(cluster.ok("parley get k -o raw") == "v");
  cluster.ok("parley logout");
  for (const std::string verb : {"get k", "export more.jsonl", "import rows.jsonl"}) {
    cluster.check_fails("parley " + verb, 8, "parley login");
  }
  cluster.check_no_secret_logged();
}

TEST_CASE("security: odd files and slips lead to a login, or name their cause", "[security]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("app", "--write default");
  cluster.ok(
      "sed 's/^/    /' ca.pem | tr '\\n' '\\r' >odd.pem; parley --ca-file odd.pem --password-file "
      "app.pw put k v");
  // The node does not have the first of these secrets yet.
  cluster.ok("(parley secret new; cat secret) | parley --secret-file - get k");
  cluster.ok(
      "printf 'openssl_conf=a\\n[a]\\nssl_conf=b\\n[b]\\nsystem_default=c\\n[c]\\n' >odd.cnf; "
      "printf 'MaxProtocol=TLSv1.2\\nCipherString=DEFAULT@SECLEVEL=4\\n' >>odd.cnf; "
      "export OPENSSL_CONF=odd.cnf; operator get k");
  cluster.check_fails("operator status -e $N0:7401", 3, "peers' port");
  cluster.check_fails("parley login $(cat app.pw)", 2, "takes no name or password");
  cluster.check_fails("export PARLEY_PASSWORD=app.pw; parley get k", 2, "PARLEY_PASSWORD");
}

TEST_CASE("security: a stranger gets its answer (large body, half-close, keep-alive)",
          "[security]") {
  if (!has_tool("/usr/bin/python3 --version")) return;
  SecuredCluster cluster(1);
  cluster.start();
  cluster.ok(R"(/usr/bin/python3 - $N0 <<'END'
import http.client, socket, ssl, sys
tls = ssl.create_default_context(cafile="ca.pem")
put = http.client.HTTPSConnection(sys.argv[1], 7404, context=tls)
put.request("PUT", "/v1/default/k", b"x" * 900000, {"Authorization": "Bearer wrong"})
assert b"not_written" in put.getresponse().read()
for _ in range(30):
    with socket.create_connection((sys.argv[1], 7402)) as probe:
        probe.sendall(b"GET /healthz HTTP/1.1\r\nHost: db\r\n\r\n")
        probe.shutdown(socket.SHUT_WR)
        assert b"Connection: close" in probe.recv(4096)
END
)");
}

TEST_CASE("security: curl gets in by Bearer and Basic, and only probes need neither",
          "[security]") {
  if (!has_tool("curl --version")) return;
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("app", "--write default");
  cluster.add_user("monitor", "--observe");
  const std::string key = "curl --cacert ca.pem https://$N0:7404/v1/default/k ";
  const std::string metrics = "curl --cacert ca.pem https://$N0:7402/metrics ";
  cluster.ok("seq 100000 >value; " + key + "-T value -u app:$(cat app.pw)");
  cluster.check_fails(key + "-T ca.pem", kCurlHttpError, "Authorization: Bearer");
  cluster.check_fails(key + "-u app:$(cat wrong.pw)", kCurlHttpError, "error: 401");
  cluster.check_fails(key + "-u app:$(cat monitor.pw)", kCurlHttpError, "error: 403");
  cluster.ok(key + "-H \"Authorization: Bearer $(cat app.pw)\" | cmp - value");

  CHECK(says(cluster.ok(metrics + "--oauth2-bearer $(cat monitor.pw)"), "parley_members"));
  cluster.check_fails(metrics, kCurlHttpError, "error: 401");
  cluster.check_fails(metrics + "-u app:$(cat app.pw)", kCurlHttpError, "--observe");
  for (const std::string place : {"7404/v1/default/k", "7402/metrics", "7402/console"}) {
    cluster.check_fails("curl http://$N0:" + place, kCurlHttpError, "needs TLS");
    cluster.check_fails("curl -u app:$(cat app.pw) http://$N0:" + place, kCurlHttpError,
                        "travelled unencrypted");
  }
  CHECK(cluster.ok("curl http://$N0:7402/healthz http://$N0:7402/readyz") == "ok\nready\n");

  // A proxy sends the requests of several people over one connection.
  HeldConnection shared(cluster.nodes().address(0), kApiPort, cluster.client_tls());
  const std::string head = "HEAD /v1/default/k HTTP/1.1\r\nHost: db\r\n", end = "\r\n\r\n";
  const std::string bearer = "Authorization: Bearer " + cluster.first_line("app.pw");
  CHECK(shared.ask(head + bearer + end, end).starts_with("HTTP/1.1 200"));
  CHECK(shared.ask(head + "\r\n", end).starts_with("HTTP/1.1 401"));
  cluster.check_no_secret_logged();
}

// Each takes a URL and the root's file, and prints the value of the key k or why it cannot.
constexpr const char* kRedisCli = R"sh(
case $1 in rediss:*) exec redis-cli --tls --cacert "$2" -u "$1" get k; esac
exec redis-cli -u "$1" get k
)sh";
constexpr const char* kRedisPy = R"(
import redis, sys
url, root = sys.argv[1:]
if url.startswith('rediss:'): url += f'?ssl_ca_certs={root}&ssl_check_hostname=true'
print(redis.from_url(url).get('k').decode())
)";
constexpr const char* kIoredis = R"(
const redis = new (require('ioredis'))(process.argv[1]);
redis.on('error', (error) => { console.error(error.message); process.exit(1); });
redis.get('k').then(console.log).finally(() => redis.disconnect());
)";

// It runs as the test's own user, since Node's modules lie in the build folder.
void check_redis_client(SecuredCluster& cluster, const std::vector<std::string>& client) {
  const std::string root = cluster.path("ca.pem"), password = cluster.first_line("app.pw");
  const std::vector<std::pair<std::string, std::string>> answers = {
      {"rediss://app:" + password + "@", "stored-value"},
      {"rediss://app:" + cluster.first_line("wrong.pw") + "@", "no user with this password"},
      {"rediss://", "needs a login"},
      {"redis://app:" + password + "@", "needs TLS"}};
  for (const auto& [url, answer] : answers) {
    auto command = client;
    command.insert(command.end(), {url + cluster.nodes().address(0) + ":7403", root});
    const auto result = local::run(command, {}, 60s, {"NODE_EXTRA_CA_CERTS=" + root});
    CAPTURE(client.front(), url, result.out, result.err);
    CHECK(says(result.out + result.err, answer));
    CHECK(says(result.out, "stored-value") == (answer == "stored-value"));
  }
}

TEST_CASE("security: Redis clients get in by rediss:// with a password only", "[security]") {
  SecuredCluster cluster(1);
  cluster.start();
  cluster.add_user("app", "--write default");
  cluster.ok("as app put k stored-value");
  if (has_tool("redis-cli --version")) {
    check_redis_client(cluster, {"sh", "-c", kRedisCli, "sh"});
    CHECK(cluster.ok("export REDISCLI_AUTH=$(cat app.pw)\n"
                     "redis-cli --tls --cacert ca.pem -h $N0 -p 7403 -3 set other v") == "OK\n");
  }
  if (has_tool("/usr/bin/python3 -c 'import redis'")) {
    check_redis_client(cluster, {"/usr/bin/python3", "-c", kRedisPy});
  }
  if (has_tool("node -e 'require(\"ioredis\")'"))
    check_redis_client(cluster, {"node", "-e", kIoredis});
  cluster.check_no_secret_logged();
}

// No resolver is asked for the name.
std::string curl_by_name(const std::string& name, const std::string& root) {
  return "curl --cacert " + root + " --connect-to ::$N0: -u app:$(cat app.pw) https://" + name +
         ":7404/v1/default/k";
}

TEST_CASE("security: nodes speak TLS 1.3 without tickets, under the listed names", "[security]") {
  if (!has_tool("curl --version && openssl version")) return;
  SecuredCluster cluster(1, {"--tls-name", "db.test,*.pods.test"});
  cluster.start();
  cluster.add_user("app", "--write default");
  cluster.ok("as app put k v");
  for (const char* name : {"db.test", "db-0.pods.test", "localhost"}) {
    CHECK(cluster.ok(curl_by_name(name, "ca.pem")) == "v");
  }
  cluster.check_fails(curl_by_name("other.test", "ca.pem"), kCurlUntrusted, "other.test");

  const std::string dial = "openssl s_client -CAfile ca.pem -x509_strict -connect $N0:";
  for (const int port : {kRpcPort, kPeerPort, kConsolePort, kRedisPort, kApiPort}) {
    cluster.check_fails(dial + std::to_string(port) + " -tls1_2", 1, "alert protocol version");
  }
  cluster.check_logged(0, {"tls.refused", "does not speak TLS 1.3"});
  // A ticket would come before the answer.
  const std::string session = cluster.sh("echo QUIT | " + dial + "7403 -crlf -ign_eof -msg").out;
  INFO(session);
  CHECK(says(session, "Verification: OK"));
  CHECK(says(session, "+OK"));
  CHECK_FALSE(says(session, "NewSessionTicket"));
}

// Only `openssl ca` takes dates in the past in all versions.
constexpr const char* kMakeCertificates = R"sh(
request() {
  name=$1; shift
  openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name \
    -keyout $name.key "$@"
}
certify() {
  request $1 -addext subjectAltName=$2 -out $1.csr
  openssl ca -batch -config ca.cnf -name ca -cert company.pem -keyfile company.key -md sha256 \
    -outdir . -startdate 20000101000000Z -enddate ${3}0101000000Z -in $1.csr \
    -out $1.pem
}
printf '%s\n' '[ca]' database=index serial=serial copy_extensions=copy policy=any \
  '[any]' CN=supplied >ca.cnf
touch index; echo 01 >serial
request company -x509 -out company.pem
certify first DNS:first.test,IP:$N0 2999
certify second DNS:second.test 2999
certify expired IP:$N0 2001
cp first.pem tls.pem; cp first.key tls.key
)sh";

TEST_CASE("security: one's own certificate is reread, and a bad one stops no node", "[security]") {
  if (!has_tool("curl --version && openssl version")) return;
  SecuredCluster cluster(2, {"--tls-cert", "tls.pem", "--tls-key", "tls.key"});
  cluster.ok(kMakeCertificates);
  cluster.start();
  const auto app = cluster.add_user("app", "--write default");
  const std::string parley = "parley --ca-file company.pem --password-file app.pw ";
  const std::string first = curl_by_name("first.test", "company.pem");
  const std::string second = curl_by_name("second.test", "company.pem");
  cluster.ok(parley + "put k v -c all");
  CHECK(cluster.ok(first) == "v");
  cluster.check_fails(second, kCurlUntrusted, "second.test");
  cluster.check_fails(parley + "get k -e $N1", 3, "its certificate is not for");
  const auto named = cluster.client(1, {.password = app.password,
                                        .ca_file = cluster.path("company.pem"),
                                        .server_name = "first.test"});
  CHECK(named->get("k").found);

  cluster.ok("cp second.pem tls.pem");
  cluster.check_logged(0, {"security.not_reloaded", "the key does not belong"});
  CHECK(cluster.ok(first) == "v");
  cluster.check_fails(
      "./parleyd --check-config --secret-file secret --tls-cert tls.pem --tls-key tls.key", 2,
      "the key does not belong");
  cluster.ok("cp second.key tls.key");
  CHECK(eventually(30s, [&] { return cluster.sh(second).out == "v"; }));
  cluster.check_fails(first, kCurlUntrusted, "first.test");

  cluster.ok("cp expired.pem tls.pem; cp expired.key tls.key");
  const std::string expiry = "parley_tls_certificate_expiry_timestamp_seconds ";
  cluster.check_logged(0, {"security.not_reloaded", "expired on 2001-01-01"});
  CHECK(cluster.ok(second) == "v");
  CHECK(cluster.metric_at(0, expiry) == 32'472'144'000);
  CHECK(cluster.metric_at(0, "parley_tls_certificate_error ") == 1);
  cluster.check_fails(
      "./parleyd --check-config --secret-file secret --tls-cert tls.pem --tls-key tls.key", 0,
      "expired on");
  cluster.restart(0);
  cluster.wait_all_up();
  cluster.check_logged(0, {"security.certificate_unusable", "expired on 2001-01-01"});
  const auto info = cluster.client(0, {.secret_file = cluster.path("secret")})->info();
  REQUIRE(info.ok());
  CHECK(info->certificate_expires_ms == 978'307'200'000);
  CHECK(says(info->certificate_error, "expired on"));
  cluster.check_fails(parley + "get k", 3, "renew its --tls-cert");
  cluster.ok("operator put k w -c all");
  CHECK(named->get("k").found);  // its connection has outlived two certificates
}

}  // namespace
