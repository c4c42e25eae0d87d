// A writer that was fenced off before a backup stays so after the restore.
#include <fstream>
#include <iomanip>
#include <sstream>

#include "base/hash.h"
#include "tests/process/backup_site.h"

namespace parley::process_test {
namespace {

struct FencedSite : BackupSite {
  explicit FencedSite(std::size_t nodes = 1) : BackupSite({.nodes = nodes}) {
    ok("parley put plain v; parley put live v --fence 5; parley apply unwritten FENCE 5;"
       "parley put deleted v --fence 5; parley del deleted; parley put expired v --fence 5 --ttl "
       "1ms");
  }
  // The fence of each key, as a stale writer is told it.
  std::string fences(const std::string& keyspace) const {
    client::WriteOptions options;
    options.keyspace = keyspace;
    std::string out;
    for (const char* key : {"plain", "live", "unwritten", "deleted", "expired"}) {
      const auto error = db->apply(key, {{"UNFENCE", "1"}}, options).error;
      out += error ? error->message.back() : '-';
    }
    return out;
  }
  std::string restored(const std::string& name, const std::string& flags = "") const {
    ok("parley restore b -k default --as " + name + " " + flags);
    return fences(name);
  }
  const std::unique_ptr<client::Client> db = client({0}, 30s);
};

TEST_CASE("backup of fences: each is restored, with or without a value", "[backup]") {
  FencedSite at(3);
  REQUIRE(at.terminate(2) == 0);
  CHECK(at.json("backup b").at("keys") == 2);
  CHECK(at.restored("copy") == "-5555");
  CHECK(at.ok("parley export - -k copy") == at.ok("parley export -"));
  at.ends("parley put live stale --fence 4 -k copy", 6);
  at.ok("parley lock a -k copy -- sh -c '$PARLEY put live new -k copy --fence $PARLEY_LOCK_TOKEN'");
}

TEST_CASE("backup of fences: a generation has those of its time, and lowers none", "[backup]") {
  const FencedSite at;
  at.ok("parley backup b; parley apply live FENCE 7; parley apply deleted UNFENCE 5");
  at.fill(1, 200);  // other slots of the same parts change
  at.ok("parley backup b");
  CHECK(at.restored("second") == "-75-5");
  CHECK(at.restored("first", "--generation 1") == "-5555");
  CHECK(at.restored("some", "--prefix un") == "--5--");
  CHECK(at.json("restore b --generation 1 --replace --dry-run").at("fences") == 4);
  CHECK(at.fences("default") == "-75-5");
  at.ok("parley restore b --generation 1 --replace");
  CHECK(at.fences("default") == "-7555");
  at.ok("parley backup prune b --keep 1; parley backup verify b");
  CHECK(at.ok("zcat b/*.fences.gz | wc -l") == "3\n");
}

TEST_CASE("backup of fences: the next holder passes them (the old clock was ahead)", "[backup]") {
  const BackupSite from({.nodes = 1, .flags = {"--allow-faults"}}), to;
  const std::string write = "parley lock a -- sh -c '$PARLEY put k v --fence $PARLEY_LOCK_TOKEN'";
  from.ok("parley fault skew 1 1h; " + write + "; parley backup b");
  to.ok("parley restore " + from.path("b"));
  to.ends("parley put k stale --fence $(parley id)", 6);  // a number by the new clock
  to.ok(write);
}

TEST_CASE("backup of fences: a damaged file is named, and read again", "[backup]") {
  const FencedSite at;
  at.ok("parley backup b; truncate -s 9 b/*.fences.gz");
  at.ends("parley backup verify b", 2, ".fences.gz is damaged");
  at.ends("parley restore b --as copy", 2, "nothing was written");
  at.ends("parley restore b --as copy --skip-damaged", 6, "4 fences of the damaged files");
  at.ok("parley get live -k copy; parley backup b; parley backup verify b");
  CHECK(at.restored("mended") == "-5555");
}

TEST_CASE("backup of fences: they are added to a backup that was made without", "[backup]") {
  const FencedSite at;
  auto manifest = nlohmann::ordered_json::parse(
      at.ok("parley backup b; rm b/*.fences.gz b/generation-1.json; cat b/manifest.json"));
  for (auto& part : manifest.at("keyspaces").at(0).at("parts")) part.erase("fences");
  manifest.erase("checksum");
  std::ostringstream checksum;
  checksum << std::hex << std::setfill('0') << std::setw(16) << hash64(manifest.dump());
  manifest["checksum"] = checksum.str();
  std::ofstream(at.path("b/manifest.json")) << manifest.dump();
  CHECK(at.json("backup b").at("unchanged") == 2);
  CHECK(at.restored("second") == "-5555");
  CHECK(at.restored("first", "--generation 1") == "-----");
}

}  // namespace
}  // namespace parley::process_test
