// Files in `runs/` that the manifest does not name, and the mark of lost records.
#include "storage/lost_records.h"
#include "tests/sim/cases/stopped_store.h"

namespace parley::sim::stopped {
namespace {

DiskImage runs_in(DiskImage image) {
  std::erase_if(image, [](const auto& file) { return !file.first.starts_with("runs/"); });
  return image;
}

void put_files(Stopped& one, const DiskImage& files) {
  for (const auto& [name, bytes] : files) {
    const auto file = one.disk.open(name, true);
    file->written = bytes;
  }
}

void check_all_kept(const Stopped& one, const DiskImage& files) {
  for (const auto& file : files) {
    CAPTURE(file.first);
    CHECK(std::ranges::any_of(one.disk.files(), [&file](const auto& there) {
      return there.second->written == file.second;
    }));
  }
}

TEST_CASE("stray runs: files that come back after a salvage are kept, and can be read") {
  Stopped one;
  one.flush();
  const Contents before = one.expected;
  DiskImage image = one.disk.durable_image();
  const DiskImage runs = runs_in(image);
  for (const auto& file : runs) image.erase(file.first);
  one.restore(image);
  one.served();
  CHECK(LostRecords::of(*one.store).salvages > 0);
  for (const char round : {'d', 'e', 'f', 'g', 'h'}) {
    one.write(round, 2);
    one.flush();
  }
  const Contents since = one.served();
  one.close();
  put_files(one, runs);
  SECTION("a start meets them") {}
  SECTION("a salvage meets them") { REQUIRE(one.salvage().ok()); }
  SECTION("parley compact meets them") { REQUIRE(compact_directory(one.directory()).ok()); }
  CHECK(differing(one.served(), since).empty());
  CHECK(LostRecords::of(*one.store).any());
  check_all_kept(one, runs);
  CHECK(differing(one.read("/one/stray-1"), before).empty());
}

TEST_CASE("stray runs: those of a later copy are kept (their numbers are used again)") {
  Stopped one;
  const DiskImage earlier = one.disk.durable_image();
  one.write('d', 1);
  one.flush();
  DiskImage later = runs_in(one.disk.durable_image());
  for (const auto& file : earlier) later.erase(file.first);
  REQUIRE(later.size() >= 4);
  one.restore(earlier);
  SECTION("the database is older") { put_files(one, later); }
  SECTION("the database has caught up with other writes") {
    for (const char round : {'x', 'y', 'z'}) one.write(round, 1);
    SECTION("they are whole") {}
    SECTION("one was renamed") { later = {{"runs/00-999.db", later.begin()->second}}; }
    SECTION("they have lost their heads") {
      for (auto& [name, bytes] : later) bytes.resize(bytes.size() - kPage);
    }
    put_files(one, later);
  }
  SECTION("they come just before a flush takes their names") {
    REQUIRE(one.open(0).ok());
    put_files(one, later);
    one.run_for(100ms);
    CHECK(one.disk.exists("stray-1/runs"));
  }
  one.served();
  check_all_kept(one, later);
}

TEST_CASE("stray runs: a second damaged file of one name does not replace the first") {
  Stopped one;
  const DiskImage sound = one.disk.durable_image();
  const std::string name = runs_in(sound).begin()->first;
  const DiskImage first{{"damaged/" + name, "the first"}};
  one.zero(sound, sound.at(name).size() - kPage, kPage, name);
  put_files(one, first);
  one.served();
  REQUIRE(one.salvages == 1);
  check_all_kept(one, first);
}

TEST_CASE("lost records: no power cut parts a salvage from its mark") {
  Stopped one;
  DiskImage image = one.disk.durable_image();
  const std::string name = GENERATE(true, false) ? runs_in(image).begin()->first : "parley.db";
  image.erase(name);
  one.cut_each_step(
      image, [&] { return one.salvage(name); },
      [&](bool) {
        CHECK_FALSE(differing(one.served(), one.expected).empty());
        CHECK(LostRecords::of(*one.store).any());
      });
}

TEST_CASE("lost records: a rotten value is counted once, and not again after a clear") {
  Stopped one;
  one.may_have_rot = true;
  const Bytes value = "Jackdaws love my big sphinx";
  one.put({key_for(7)}, value);
  CHECK_FALSE(LostRecords::of(*one.store).any());
  one.close();
  if (GENERATE(false, true)) REQUIRE(compact_directory(one.directory()).ok());
  DiskImage image = one.disk.durable_image();
  for (auto& [name, bytes] : image) {
    if (const std::size_t at = bytes.find(value); at != Bytes::npos) bytes[at] ^= 1;
  }
  one.restore(image);
  for (const std::uint64_t expected : {1U, 0U}) {
    for (int start = 0; start < 2; ++start) {
      CHECK(one.served().at(key_for(7).key).empty());
      one.run_for(10ms);
      CHECK(LostRecords::of(*one.store).records == expected);
    }
    one.store->put_named(LostRecords::kName, "", [](const auto&) {});
    one.run_for(10ms);
  }
}

TEST_CASE("lost records: the log of a lost database is kept (there are no runs)") {
  Stopped one;
  const DiskImage log{{"parley.db-wal", one.crash().at("parley.db-wal")}};
  one.restore(log);
  CHECK(one.served().empty());
  CHECK(LostRecords::of(*one.store).any());
  check_all_kept(one, log);
}

}  // namespace
}  // namespace parley::sim::stopped
