// What a released cluster has written opens whole in this version: its data directories, backup,
// export, contexts and feed positions. `tools/dev/keep_release.sh` tells what each archive holds.
#include <filesystem>
#include <string>
#include <vector>

#include "tests/paths.h"
#include "tests/process/harness.h"
#include "tests/process/secured_cluster.h"

namespace parley::process_test {
namespace {

std::string any_released_cluster() {
  std::vector<std::string> archives;
  for (const auto& release :
       std::filesystem::directory_iterator(source_dir() + "/tests/released")) {
    const auto archive = release.path() / "cluster.tar.gz";
    if (std::filesystem::exists(archive)) archives.push_back(archive);
  }
  REQUIRE_FALSE(archives.empty());
  return GENERATE_COPY(from_range(archives));
}

void unpack_release(const SecuredCluster& cluster, const std::string& what) {
  std::filesystem::copy_file(any_released_cluster(), cluster.path("cluster.tar.gz"));
  cluster.ok("tar -xzf cluster.tar.gz " + what);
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
  for (const std::string key : {"deleted", "purged", "expired"}) {
    cluster.check_fails("operator get -c all " + key, 1, "not found");
  }
}

void check_other_keyspaces(const SecuredCluster& cluster) {
  CHECK(cluster.ok("operator keyspace list | tr -s ' ' | grep -E '^(latest|outbox|single) '") ==
        "latest 3 lww one all 3650d off\n"
        "outbox 3 siblings quorum quorum never 1.0 MiB\n"
        "single 1 siblings quorum quorum never off\n");
  CHECK(cluster.ok("operator redis-compat").find("on") != std::string::npos);
  CHECK(cluster.ok("operator get plain -k latest -c all") == "newer");
  CHECK(cluster.ok("operator get mail:1 -k outbox -c all") == "thanks");
  cluster.check_fails("operator get plain -k emptied -c all", 1, "not found");
}

TEST_CASE("released cluster: it opens whole at new addresses, and takes new writes") {
  SecuredCluster cluster(3);
  unpack_release(cluster, "");
  for (std::size_t i = 0; i < 3; ++i) {
    cluster.nodes().add_flags(i, {"--rack", "rack" + std::to_string(i)});
  }
  cluster.start();
  CHECK(eventually(30s, [&] {
    return cluster.sh("operator get $(cat hinted_key) -k single -c all").out == "hinted";
  }));
  CHECK(cluster.ok("operator get missed -c all") == "value");
  check_values_of_default(cluster);
  check_other_keyspaces(cluster);

  CHECK(cluster.ok("as app get plain -k latest") == "newer");
  CHECK(cluster.sh("as app put plain other -k latest").exit_code == 8);
  CHECK(cluster.sh("as gone get plain").exit_code == 8);

  const std::string events = cluster.ok(R"sh(
    ./parley --secret-file secret watch mail: -k outbox --position-file position >events &
    trap "kill $!" EXIT
    operator put mail:2 new -k outbox >/dev/null
    timeout 20 sh -c 'until grep -q thanks events && grep -q new events; do sleep 0.1; done'
    cat events)sh");
  CHECK(events.find("reset") == std::string::npos);
  cluster.ok("as app put siblings both --context $(cat context)");
  cluster.ok("as app put name bob --if-version $(cat version)");
  CHECK(cluster.sh("as app put fenced stale --fence $(($(cat token) - 1))").exit_code == 6);
  cluster.ok("[ $(as app lock report -- printenv PARLEY_LOCK_TOKEN) -gt $(cat token) ]");
  cluster.ok("[ $(as app id) -gt $(cat id) ]");
  cluster.ok("as app incr stock 1; as app counter add views 1; operator backup backup");
  // The release's backup is now the first generation, and shares its files with the second.
  const Json saved = Json::parse(cluster.ok("parley backup list backup -o json")).at("generations");
  CHECK(saved.at(1).at("added_bytes") < saved.at(1).at("bytes"));
  cluster.ok(
      "parley backup verify backup; operator restore backup --generation 1 -k default --as old");
  CHECK(cluster.ok("operator get name -k old") == "ann");
  cluster.ok("parley backup prune backup --keep 1; parley backup verify backup");

  // The second start runs on what this version has written.
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(eventually(
        30s, [&] { return cluster.nodes().log(i).find("store.migrated") != std::string::npos; }));
    REQUIRE(cluster.nodes().terminate(i) == 0);
  }
  cluster.start();
  check_other_keyspaces(cluster);
  CHECK((cluster.ok("operator get large -c all") == std::string(100'000, 'x')));
  CHECK(cluster.ok("for key in siblings name stock; do as app get $key -c all; done") ==
        "bothbob42");
  CHECK(cluster.ok("as app counter get views") == "8\n");
  for (std::size_t i = 0; i < 3; ++i) {
    CHECK(cluster.nodes().log(i).find("old_copy") == std::string::npos);
    CHECK(cluster.nodes().log(i).find("rebuilding") == std::string::npos);
  }
}

TEST_CASE("released cluster: its backup restores into a new cluster") {
  SecuredCluster cluster(1);
  unpack_release(cluster, "backup");
  cluster.start();
  cluster.ok("parley backup verify backup; operator restore backup");
  check_values_of_default(cluster);
  check_other_keyspaces(cluster);
}

TEST_CASE("released cluster: its export is imported into a new cluster") {
  SecuredCluster cluster(1);
  unpack_release(cluster, "export.jsonl");
  cluster.start();
  cluster.ok("operator import export.jsonl");
  check_values_of_default(cluster);
}

}  // namespace
}  // namespace parley::process_test
