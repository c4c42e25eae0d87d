#include "tests/process/released_checks.h"

#include <filesystem>
#include <set>

#include "tests/paths.h"
#include "tests/process/expected.h"

namespace parley::process_test::everything {
namespace {

void check_other_keyspaces(const SecuredCluster& cluster) {
  // The last column, of separators, is there only if some keyspace has one.
  CHECK(cluster.ok("operator keyspace list | tr -s ' ' | grep -E '^(latest|outbox|single) ' | "
                   "sed 's/ none$//'") ==
        "latest 3 lww one all 3650d off\n"
        "outbox 3 siblings quorum quorum never 1.0 MiB\n"
        "single 1 siblings quorum quorum never off\n");
  CHECK(cluster.ok("operator redis-compat").find("on") != std::string::npos);
  CHECK(cluster.ok("operator get plain -k latest -c all") == "newer");
  CHECK(cluster.ok("operator get mail:1 -k outbox -c all") == "thanks");
  cluster.check_fails("operator get plain -k emptied -c all", 1, "not found");
  if (minor_version(cluster) < 4) return;
  CHECK(cluster.ok("operator range ann/ -k chat") ==
        "ann/1\tfirst\nann/2\tsecond\nann/3\tfirst\nann/4\tthird\n");
  CHECK(cluster.ok("operator range bob/ -k chat") == "bob/1\tfirst\n");
}

void check_hints_arrive(const SecuredCluster& cluster) {
  run_script(cluster, R"sh(
    test -s hinted_key
    for key in $(cat hinted_key); do
      await '[ "$(operator get $key -k single -c all)" = hinted ]'
    done)sh");
  CHECK(cluster.ok("operator get missed -c all") == "value");
}

void check_users(const SecuredCluster& cluster) {
  CHECK(cluster.ok("as app get plain -k latest") == "newer");
  CHECK(cluster.sh("as app put plain other -k latest").exit_code == 8);
  CHECK(cluster.sh("as gone get plain").exit_code == 8);
  if (minor_version(cluster) < 4) return;
  cluster.ok("as app put eve/1 granted -k chat");
  CHECK(cluster.sh("as app get revoked -k single").exit_code == 8);
  CHECK(cluster.ok("as reader get eve/1 -k chat") == "granted");
  CHECK(cluster.sh("as reader put plain other").exit_code == 8);
}

// The result has the values of two fields for each node, with a slash between them.
std::set<std::string> status_pairs(const SecuredCluster& cluster, const char* first,
                                   const char* second) {
  const Json status = Json::parse(cluster.ok("operator status -o json"));
  std::set<std::string> pairs;
  for (const Json& node : status.at("nodes")) {
    pairs.insert(node.at(first).get<std::string>() + "/" + node.at(second).get<std::string>());
  }
  return pairs;
}

void check_feed_goes_on(const SecuredCluster& cluster) {
  const std::string events = cluster.ok(R"sh(
    ./parley --secret-file secret watch mail: -k outbox --position-file position >events &
    trap "kill $!" EXIT
    operator put mail:2 new -k outbox >/dev/null
    timeout 20 sh -c 'until grep -q thanks events && grep -q new events; do sleep 0.1; done'
    cat events)sh");
  CHECK(events.find("reset") == std::string::npos);
}

void check_fence_holds(const SecuredCluster& cluster) {
  CHECK(cluster.sh("operator put fenced stale --fence $(($(cat token) - 1))").exit_code == 6);
}

// A new generation shares files with the last one that was saved.
void check_backup_goes_on(const SecuredCluster& cluster) {
  const std::size_t last = minor_version(cluster) < 4 ? 1 : 3;
  cluster.ok("operator backup backup --keep 9; parley backup verify backup");
  const Json saved = Json::parse(cluster.ok("parley backup list backup -o json")).at("generations");
  REQUIRE(saved.size() == last + 1);
  CHECK(saved.back().at("added_bytes") < saved.back().at("bytes"));
  cluster.ok("operator restore backup -k default --as old --generation " + std::to_string(last));
  CHECK(cluster.ok("operator get name -k old") == "ann");
  cluster.ok("parley backup prune backup --keep 1; parley backup verify backup");
}

}  // namespace

std::string run_script(const SecuredCluster& cluster, const std::string& commands) {
  // The nodes' user may be unable to enter the source folder.
  for (const std::string name : {"writes.sh", "features.sh"}) {
    std::filesystem::copy_file(source_dir() + "/tests/process/released_" + name, cluster.path(name),
                               std::filesystem::copy_options::skip_existing);
    std::filesystem::permissions(cluster.path(name), std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add);
  }
  return cluster.ok(". ./writes.sh; . ./features.sh; " + commands);
}

int minor_version(const SecuredCluster& cluster) {
  const std::string version = cluster.first_line("release");  // The archive of 0.3.0 has none.
  return version.empty() ? 3 : std::stoi(version.substr(version.find('.') + 1));
}

void check_directory(const SecuredCluster& cluster, std::size_t i) {
  CAPTURE(i);
  // The copy leaves it to the node to be the first that opens the directory.
  cluster.ok("rm -rf copy own.jsonl; cp -r data" + std::to_string(i) + " copy");
  cluster.ok("ls copy/runs/*.db copy/runs/*.keys");
  // Node 1 has the later keys in runs, and the others have them only in the journal.
  CHECK((cluster.sh("grep -rq siblings copy/runs").exit_code == 0) == (i == 1));
  cluster.ok("parley export --data-dir copy own.jsonl");
  // The key `missed` is later than the export, and that of a lock expires after a week.
  cluster.ok("for file in own export; do grep -Ev 'missed|lock:' $file.jsonl >$file.lasting; done");
  cluster.ok("diff own.lasting export.lasting");
}

void check_values_of_default(const SecuredCluster& cluster) {
  const auto get = [&](const std::string& key) { return cluster.ok("operator get -c all " + key); };
  CHECK(get("plain") == "one");
  CHECK((get("large") == std::string(100'000, 'x')));
  CHECK(get("name") == "ann");
  CHECK(get("stock") == "41");
  CHECK(get("order") == "apples");
  CHECK(get("fenced") == "value");
  CHECK(get("expiring") == "value");
  CHECK(cluster.ok("operator apply expiring TTL") != "-1\n");
  CHECK(cluster.ok("operator apply plain TTL") == "-1\n");
  CHECK(cluster.ok("operator get siblings -c all | sort") == "left\nright\n");
  CHECK(cluster.ok("operator apply hash HGET city") == "Oslo");
  CHECK(cluster.ok("operator apply set SMEMBERS | sort") == "a\nb\n");
  CHECK(cluster.ok("operator counter get views") == "7\n");
  CHECK(cluster.ok("operator crdt-set get cart") == "pears\n");
  if (minor_version(cluster) >= 4) CHECK(cluster.ok("operator apply cart TTL") != "-1\n");
  if (minor_version(cluster) >= 6)
    CHECK(cluster.ok("operator counter get drained -c all") == "101\n");
  for (const std::string key : {"deleted", "purged", "expired"}) {
    cluster.check_fails("operator get -c all " + key, 1, "not found");
  }
}

void check_features(const SecuredCluster& cluster, const std::string& kind) {
  run_script(cluster,
             "each_feature check " + std::to_string(minor_version(cluster)) + " kept " + kind);
}

void check_session_goes_on(const SecuredCluster& cluster) {
  const auto db = cluster.client(0, {.secret_file = cluster.path("secret")});
  client::Session session(*db, cluster.first_line("session"));
  const auto read = [&session](const std::string& keyspace, const std::string& key) {
    CAPTURE(keyspace, key);
    CHECK(session.token_holds(key, keyspace));
    const client::ReadResult result = session.get(key, read_at("one", keyspace));
    REQUIRE(result.values.size() == 1);
    CHECK_FALSE(result.is_degraded);
    return result.values[0].value;
  };
  CHECK(read("chat", "zoe/1") == "hello");
  CHECK(read("latest", "plain") == "newer");
  read("default", "views");
  CHECK_FALSE(session.has_bad_token());
}

void check_backup_restores(const SecuredCluster& cluster) {
  const bool has_users = minor_version(cluster) >= 5;
  cluster.ok("parley backup verify backup");
  cluster.ok(has_users ? "operator restore backup --users" : "operator restore backup");
  check_values_of_default(cluster);
  check_other_keyspaces(cluster);
  check_features(cluster);
  if (has_users) check_users(cluster);
  if (minor_version(cluster) < 4) return;
  check_fence_holds(cluster);
  cluster.ok(
      "for n in 1 2; do operator restore backup --generation $n -k default --as old$n; done");
  CHECK(cluster.ok("operator get plain -k old1") == "first");
  CHECK(cluster.ok("operator get plain -k old2") == "second");
}

void check_snapshot_restores(SecuredCluster& cluster) {
  cluster.ok(R"sh(
    for i in 0 1 2; do
      tar -C data$i/snapshots/saved -cf saved.tar .
      rm -r data$i && mkdir data$i
      tar -C data$i -xf saved.tar
    done)sh");
  cluster.start();
  check_values_of_default(cluster);
  check_other_keyspaces(cluster);
  check_features(cluster);
  check_users(cluster);
  check_fence_holds(cluster);
  cluster.check_fails("operator get missed -c all", 1, "not found");  // It came later.
}

void check_and_change(const SecuredCluster& cluster) {
  check_hints_arrive(cluster);
  check_values_of_default(cluster);
  check_other_keyspaces(cluster);
  check_features(cluster);
  check_users(cluster);
  if (minor_version(cluster) >= 4) {
    CHECK(status_pairs(cluster, "rack", "name") ==
          std::set<std::string>{"rack0/db0", "rack1/db1", "rack2/db2"});
  }
  check_feed_goes_on(cluster);
  check_fence_holds(cluster);
  cluster.ok(
      "as app get siblings -c one --at-least $(cat context) -o json | grep -v degraded | "
      "grep -q 'left.*right'");
  cluster.ok("as app put siblings both --context $(cat context)");
  cluster.ok("as app put name bob --if-version $(cat version)");
  cluster.ok("[ $(as app lock report -- printenv PARLEY_LOCK_TOKEN) -gt $(cat token) ]");
  cluster.ok("[ $(as app id) -gt $(cat id) ]");
  cluster.ok("as app incr stock 1; as app counter add views 1");
  if (minor_version(cluster) >= 5) {
    cluster.ok("as app put chained next --context $(cat receipt) -c all");
    cluster.ok("operator snapshot list | grep -q saved");
  }
  if (minor_version(cluster) >= 6) cluster.ok("as app del drained --context $(cat drained) -c all");
  check_backup_goes_on(cluster);
}

void check_changed(const SecuredCluster& cluster) {
  check_other_keyspaces(cluster);
  CHECK((cluster.ok("operator get large -c all") == std::string(100'000, 'x')));
  CHECK(cluster.ok("for key in siblings name stock; do as app get $key -c all; done") ==
        "bothbob42");
  CHECK(cluster.ok("as app counter get views") == "8\n");
  if (minor_version(cluster) >= 5)
    CHECK(cluster.ok("operator get chained -c all | sort") == "foreign\nnext\n");
  if (minor_version(cluster) >= 6) CHECK(cluster.ok("operator counter get drained") == "1\n");
  check_features(cluster);
}

void check_centres(const SecuredCluster& cluster) {
  run_script(cluster, "await_members 3 $N0:7405 $N0:7410 $N1");
  CHECK(status_pairs(cluster, "dc", "name") ==
        std::set<std::string>{"east/db", "east/db.2", "west/db"});
  CHECK(Json::parse(cluster.ok("operator status -o json")).at("machines").size() == 2);
  cluster.ok("parley backup verify backup; operator restore backup -k carts --as saved");
  CHECK(cluster.ok("operator keyspace list | tr -s ' ' | grep -E '^(carts|near|saved) '") ==
        "carts east=1,west=1 siblings local_quorum each_quorum never west\n"
        "near east=1 siblings quorum quorum never east\n"
        "saved east=1,west=1 siblings local_quorum each_quorum never west\n");
  CHECK(cluster.ok("operator get ann -k carts -e $N0") == "milk");
  CHECK(cluster.ok("operator get ann -k carts -e $N1") == "milk");
  CHECK(cluster.ok("operator get ann -k saved -c all") == "milk");
  CHECK(cluster.ok("for key in $(cat near_keys); do operator get $key -k near; echo; done") ==
        "7405\n7410\n");
  CHECK(cluster.ok("operator incr stock 1 -k carts") == "42\n");
}

void check_nothing_rebuilt(SecuredCluster& cluster) {
  for (std::size_t i = 0; i < cluster.nodes().size(); ++i) {
    const std::string log = cluster.nodes().log(i);
    for (const char* event : {"old_copy", "rebuilding", "purge.old_disk", "store.salvag",
                              "store.damaged", "store.scrub_found_damage"}) {
      CAPTURE(i, event, log);
      CHECK(log.find(event) == std::string::npos);
    }
  }
}

}  // namespace parley::process_test::everything
