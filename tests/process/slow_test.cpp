// `parley slow`, and the findings about load with their cures.
#include <list>
#include <thread>

#include "tests/process/cures.h"
#include "tests/process/expected.h"
#include "tests/process/metrics.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

TEST_CASE("slow: it names the callers of all ports, and keys only to their readers", "[security]") {
  if (!has_tool("curl --version")) return;
  SecuredCluster cluster(1, {"--set=replication.slow_request=0s,replication.hot_partition_rate=2,"
                             "replication.max_siblings=1"});
  cluster.start();
  cluster.ok("operator keyspace create carts");
  cluster.add_user("monitor", "--observe");
  const auto app =
      cluster.client(0, cluster.add_user("app", "--observe --write default --write carts"));
  for (int i = 0; i < 40; ++i) app->put("hush\x1b[2J", std::to_string(i), write_at("one", "carts"));
  cluster.ok(
      "curl -sS -X PUT -d v --interface 127.0.0.7 --cacert ca.pem -u app:$(cat app.pw) "
      "https://$N0:7404/v1/default/hush-http");
  HeldConnection redis(cluster.nodes().address(0), kRedisPort, cluster.client_tls(), "127.0.0.8");
  REQUIRE(redis.ask("AUTH " + cluster.first_line("app.pw") + "\r\n") == "+OK\r\n");
  REQUIRE(redis.ask("INCR hush-redis\r\n") == ":1\r\n");

  const std::string hidden = cluster.sh("as monitor doctor -o json").out;
  CHECK(says(hidden, "key_hot"));
  CHECK(says(hidden, "siblings_at_max"));
  CHECK(says(cluster.sh("as app doctor").out, "the key '0x687573681b5b324a' in 'carts' gets"));
  CHECK(cluster.metric_at(0, "parley_hot_key_rate") >= 2);

  const Json rows = Json::parse(cluster.ok("as app slow --limit 4 -o json")).at("requests");
  INFO(rows);
  REQUIRE(rows.size() == 4);  // HTTP reads before it writes
  CHECK(rows[0].at("caller") == "app@127.0.0.8");
  CHECK(rows[1].at("caller") == "app@127.0.0.7");
  CHECK(rows[1].at("key") == "hush-http");
  CHECK(says(rows[3].at("caller"), "app@127."));
  CHECK(rows[3].at("outcome") == "sibling_cap");
  CHECK(says(cluster.ok("as app slow"), " 0x687573681b5b324a"));
  cluster.check_logged(0, {"request.slow"});
  for (const std::string& text :
       {hidden, cluster.ok("as monitor slow; as monitor slow -o json"), cluster.nodes().log(0)}) {
    INFO(text);
    CHECK(!says(text, "hush"));
    CHECK(!says(text, "68757368"));
  }
  cluster.ok(
      "operator keyspace drop carts --yes; operator keyspace create carts; operator user grant "
      "monitor --read carts");
  CHECK(!says(cluster.ok("as monitor slow"), "68757368"));
}

TEST_CASE("slow: a slow disk is named through another node, until it heals") {
  PatientCluster cluster({.nodes = 2, .flags = {"--allow-faults"}});
  REQUIRE(cluster.start());
  REQUIRE(cluster.cli(0, {"fault", "slow-disk", cluster.address(1), "150ms"}).exit_code == 0);
  const auto db = cluster.client({0}, 30s, false);
  int writes = 0;
  REQUIRE(eventually(60s, [&] {
    db->put("k" + std::to_string(++writes), "v", write_at("all"));
    return metric_of_all(cluster, "parley_disk_latency_seconds") >= 0.15;
  }));
  Cure cure(cluster, 0, "disk_slow", "the disk of " + cluster.address(1));
  CHECK(says(cure.run("slow"), "WAITED FOR"));
  const Json rows = cli_json(cluster, 1, {"slow"}).json.at("requests");
  INFO(rows);
  CHECK(std::ranges::any_of(rows, [&](const Json& row) {
    return row.at("node") == cluster.address(0) && row.at("duration_us") >= 150'000 &&
           row.at("waited_for") == Json::array({cluster.address(1)});
  }));
  REQUIRE(cluster.cli(0, {"fault", "heal"}).exit_code == 0);
  cure.await_gone();
  REQUIRE(cluster.terminate(0) == 0);
  CHECK(cli_json(cluster, 1, {"slow"}).json.at("no_answer") == Json::array({cluster.address(0)}));
}

// Repeats a request in a thread, so that a finding can end only by its cure.
std::jthread repeating(std::function<void()> request) {
  return std::jthread([request = std::move(request)](const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(50ms)) request();
  });
}

TEST_CASE("cures: a key full of siblings, and a queue full of tombstones (both still in use)") {
  PatientCluster cluster(
      {.nodes = 2,
       .flags = {"--set=replication.max_siblings=2,purge.after=1s",
                 "--set=replication.scanned_tombstones=100,replication.doctor_window=1s"}});
  REQUIRE(cluster.start());
  const auto db = cluster.client({1}, 30s, false);
  REQUIRE(db->create_keyspace("jobs", {.separator = "/"}).ok());
  for (const char* value : {"a", "b"})
    REQUIRE(!db->put("--it's $full", value, write_at("all")).error);
  const auto reader = repeating([&] {
    db->get("--it's $full", read_at("all"));
    db->range({"queue/"}, read_at("all", "jobs"));
  });
  Cure siblings(cluster, 0, "siblings_at_max", "'--it's $full' in 'default'");
  siblings.run("conflicts", {.fill = {{"N", "2"}}});
  // Purges also come by themselves, so tombstones are made until the doctor has seen them.
  auto worker = repeating([&, next = 0]() mutable {
    for (int i = 0; i < 20; ++i)
      db->put("queue/" + std::to_string(++next), "v", write_at("all", "jobs"));
    db->delete_range({"queue/"}, write_at("all", "jobs"));
  });
  Cure tombstones(cluster, 0, "tombstones_scanned", "'queue' in 'jobs'");
  worker = {};
  siblings.await_gone();
  tombstones.run("purge");
  tombstones.await_gone();
}

TEST_CASE("doctor: it names each port that turns clients away, with its limit") {
  LocalCluster cluster(
      {.nodes = 2, .flags = {"--redis-port=7403", "--set=replication.doctor_window=1s"}});
  REQUIRE(cluster.start());
  REQUIRE(cluster.terminate(1) == 0);
  cluster.add_flags(1, {"--set=serve.max_connections=2,serve.max_api_connections=3"});
  cluster.launch(1);
  REQUIRE(cluster.wait_ready(1));
  std::string summary;
  REQUIRE(eventually(60s, [&] {
    std::list<HeldConnection> crowd;
    for (const int port : {kRpcPort, kRedisPort, kApiPort, kConsolePort}) {
      for (int i = 0; i < (port == kConsolePort ? 100 : 6); ++i)
        crowd.emplace_back(cluster.address(1), port);
    }
    summary = cli_json(cluster, 0, {"doctor"}).json.dump();
    return says(summary, "client port, where serve.max_connections is 2") &&
           says(summary, "Redis port, where serve.max_api_connections is 3") &&
           says(summary, "probes, where the limit is fixed at 64") &&
           says(summary, "HTTP API, where serve.max_api_connections is 3");
  }));
  CHECK(says(summary, "Raise that limit and restart " + cluster.address(1)));
  CHECK(eventually(60s, [&] {
    return !says(cli_json(cluster, 0, {"doctor"}).json.at("findings").dump(), "clients_refused");
  }));
}

TEST_CASE("doctor: it names refused requests and denied clients of another node, with the reason") {
  LocalCluster cluster({.nodes = 2, .flags = {"--set=replication.doctor_window=2s"}});
  REQUIRE(cluster.start());
  const auto findings = [&] { return cli_json(cluster, 0, {"doctor"}).json.at("findings").dump(); };
  double refused = 0;
  CHECK(eventually(60s, [&] {
    for (int i = 0; i < 50; ++i)
      refused += http_get(cluster.address(1), kConsolePort, "/api/v1/key?key=k").status == 429;
    send_tcp(cluster.address(1), kRpcPort, std::string(64, '\x7f'));
    const std::string found = findings();
    return says(found, "(too many keys were asked for in this second)") &&
           says(found, "(too large or malformed)");
  }));
  CHECK(metric_of_all(cluster, "parley_requests_refused_total ") == refused);
  CHECK(metric_of_all(cluster, "parley_clients_denied_total ") > 0);
  CHECK(eventually(60s, [&] { return !says(findings(), "lately refused"); }));
}

TEST_CASE("doctor: it names a refusal of the Redis port or the client port (too many patterns)") {
  LocalCluster cluster({.nodes = 1, .flags = {"--redis-port=7403"}});
  REQUIRE(cluster.start());
  std::string line = "PSUBSCRIBE";
  for (int i = 0; i < 1024; ++i) line += " p" + std::to_string(i);
  HeldConnection holder(cluster.address(0), kRedisPort);
  REQUIRE(says(holder.ask(line + "\r\n"), "psubscribe"));
  const bool is_redis = GENERATE(true, false);
  const std::string refusal =
      is_redis ? HeldConnection(cluster.address(0), kRedisPort).ask("PSUBSCRIBE more\r\n")
               : cluster.cli(0, {"subscribe", "--patterns", "more"}).err;
  REQUIRE(says(refusal, "too many different patterns"));
  CHECK(metric_of_all(cluster, "parley_requests_refused_total ") >= 1);
  CHECK(says(cli_json(cluster, 0, {"doctor"}).json.dump(), "(this node has too many different"));
}

TEST_CASE("doctor: it quotes why a request was refused behind its port (too many op-ids)") {
  PatientCluster cluster({.nodes = 1});
  REQUIRE(cluster.start());
  const auto db = cluster.client({0}, 30s, false);
  auto options = write_at("quorum");
  for (std::uint8_t i = 0; i < 255; ++i) {
    options.op = OpId{{1, i}};
    REQUIRE_FALSE(db->apply("k", {{"INCR"}}, options).error);
  }
  for (const char* op :
       {"02000000-0000-0000-0000-000000000000", "03000000-0000-0000-0000-000000000000"})
    cluster.cli(0, {"apply", "--op-id", op, "k", "INCR"});
  CHECK(says(cli_json(cluster, 0, {"doctor"}).json.dump(), "(a key remembers 256 op-ids"));
}

}  // namespace
}  // namespace parley::process_test
