// Runs are damaged, cut and lost, or lose their parley.db.
#include "tests/sim/cases/stopped_store.h"

namespace parley::sim::stopped {
namespace {

// The files of a range from new to old.
std::vector<RunName> runs_to_damage() {
  std::vector<RunName> out;
  for (const ManifestRow& row : Stopped::manifest()) {
    if (row.runs.empty() || !out.empty()) continue;
    for (const auto& run : row.runs) out.push_back(run.info.name);
  }
  return out;
}

DiskImage runs_of(DiskImage image) {
  std::erase_if(image, [](const auto& file) { return !file.first.starts_with("runs/"); });
  return image;
}

// Each value that is not the newest has to be known as uncovered. How many there are.
std::size_t check_uncovered(const Stopped& node, const Contents& left) {
  std::size_t older = 0;
  for (const Bytes& key : differing(node.expected, left)) {
    if (!left.contains(key) || left.at(key).empty()) continue;
    CHECK(node.uncovered().contains(token_in(key)));
    ++older;
  }
  return older;
}

void lose_manifest(Stopped& node, const DiskImage& image) {
  node.restore(image);
  open_database("/one")->exec("UPDATE manifest SET digest=0");
}

}  // namespace

TEST_CASE("salvage: a run loses only what its bad pages held (each page zeroed, or cut off)") {
  Stopped node;
  const bool cuts = GENERATE(false, true);
  const DiskImage whole = node.disk.durable_image();
  for (const RunName& run : runs_to_damage()) {
    const ByteView file = whole.at(run.path());
    for (std::size_t at = 0; at < file.size(); at += kPage) {
      CAPTURE(cuts, run.path(), at / kPage + 1);
      DiskImage image = whole;
      image.at(run.path()).replace(at, cuts ? Bytes::npos : kPage, cuts ? 0 : kPage, '\0');
      node.restore(image);
      const Contents exported = node.read();
      const auto report = node.salvage("it met " + run.path() + " here");
      REQUIRE(report.ok());
      const Contents left = node.served();
      CHECK(node.salvages == 0);
      CHECK((left == exported));
      CHECK((node.disk.durable_image().at("damaged/" + run.path()) == image.at(run.path())));
      CHECK_FALSE(node.disk.exists("parley.db.damaged-1"));
      CHECK(check_uncovered(node, left) == 0);
      CHECK(node.uncovered().is_empty());
      // A block or a compressed value may begin in an earlier page, and go on in the next one.
      const std::size_t from = at - std::min(at, kPage);
      for (const Bytes& key : differing(node.expected, left)) {
        const std::size_t i = number_in(key);
        const ByteView near = file.substr(from, cuts ? Bytes::npos : 3 * kPage);
        CHECK(range_of(token_in(key)) == run.range);
        CHECK((i % 40 == 1 || near.find("<" + std::to_string(i) + ">") != near.npos));
        CHECK((report->has_forgotten() || report->damaged > 0));
      }
    }
  }
}

TEST_CASE("salvage: a lost block loses its own keys and uncovers none") {
  Stopped node;
  const RunName run = runs_to_damage().front();
  DiskImage image = node.disk.durable_image();
  Bytes& file = image.at(run.path());
  std::size_t hit = 6;  // of round 'b' alone
  while (range_of(key_for(hit).token) != run.range || hit % 4 == 0) hit += 3;
  file.at(file.find(key_for(hit).key)) ^= 1;
  node.restore(image);
  const Contents left = node.served();
  REQUIRE(node.salvages == 1);
  const std::set<Bytes> changed = differing(node.expected, left);
  CHECK(changed.contains(key_for(hit).key));
  CHECK(node.uncovered().is_empty());
  for (const Bytes& key : changed) {
    CHECK(number_in(key) % 3 == 0);
    CHECK_FALSE(left.contains(key));
  }
  CHECK(node.read("/one/damaged/superseded-1").at(key_for(hit).key) == value_for(hit, 'a'));
}

TEST_CASE("salvage: a lost run costs exactly its own keys (however it came about)") {
  Stopped node;
  std::vector<RecordKey> keys;
  for (std::size_t i = kKeys; keys.size() < 3; ++i) {
    if (range_of(key_for(i).token) == 0) keys.push_back(key_for(i));
  }
  const auto flush = [&node](const RecordKey& key, const Bytes& value) {
    node.put({key}, value);
    node.flush();
  };
  node.put(keys, "old");
  node.close();
  REQUIRE(compact_directory(node.directory()).ok());
  Contents rest = node.read();
  const auto runs = [] { return Stopped::manifest().at(0).runs; };
  SECTION("it has only a new key") { flush({2, keys[0].token, keys[0].key}, "new"); }
  SECTION("a compaction has merged an erasure with the next value") {
    flush(keys[0], "");
    flush(keys[0], "new");
    node.run_sizes.merged_runs = 2;
    node.flush();
    rest.erase(keys[0].key);
  }
  SECTION("a salvage has written it") {
    node.put({keys[0]}, "");
    REQUIRE(node.salvage().ok());
    rest.erase(keys[0].key);
  }
  REQUIRE(runs().size() == 2);
  const std::string lost = runs().at(0).info.name.path();
  DiskImage image = node.disk.durable_image();
  image.erase(lost);
  node.restore(image);
  CHECK(differing(node.served(), rest) == std::set<Bytes>{});
  CHECK(node.uncovered().is_empty());
}

TEST_CASE("salvage: a start notices a run that is lost, or is another one") {
  const bool has_wrong_keys = GENERATE(false, true);
  Stopped node;
  const DiskImage before = node.disk.durable_image();
  node.write('e', 2);
  node.flush();
  const DiskImage abandoned = node.disk.durable_image();
  node.restore(before);
  node.write('f', 2);
  node.flush();
  const std::vector<RunName> runs = runs_to_damage();
  const std::string newest = runs.front().path();
  DiskImage image = node.disk.durable_image();
  SECTION("it is lost") { image.erase(newest); }
  SECTION("it is a run of another name") { image.at(newest) = image.at(runs.back().path()); }
  SECTION("it had this name before a restore") { image.at(newest) = abandoned.at(newest); }
  const std::string keys = runs.front().key_file().path();
  if (has_wrong_keys) image.at(keys) = image.at(runs.at(1).key_file().path());
  node.restore(image);
  const Contents left = node.served();
  CHECK(node.salvages == 1);
  const std::size_t older = check_uncovered(node, left);
  CHECK((has_wrong_keys ? older > 3 : older == 0));
  for (const Bytes& key : differing(node.expected, left)) {
    CHECK(range_of(token_in(key)) == runs.front().range);
    CHECK(number_in(key) % 2 == 0);
  }
}

TEST_CASE("salvage: it reads, writes and needs room for one range") {
  Stopped node;
  const RunName run = runs_to_damage().back();
  DiskImage image = node.disk.durable_image();
  image.at(run.path()).resize(kPage);
  node.restore(image);
  node.free_bytes = 1000;
  const Error error = node.salvage(run.path()).error();
  REQUIRE(error.code == ErrorCode::DiskFull);
  CHECK((runs_of(node.disk.durable_image()) == runs_of(image)));
  node.free_bytes = std::stoull(error.message.substr(error.message.find("needs ") + 6));
  CHECK(node.free_bytes - 1_MiB < node.disk.bytes() / 4);
  std::map<std::string, int> calls;
  node.disk.add_fault([&calls](DiskCall, const std::string& file) {
    ++calls[file];
    return DiskVerdict::Proceed;
  });
  CHECK(node.salvage(run.path())->bytes_after <= node.free_bytes - 1_MiB);
  node.disk.faults.clear();
  for (const auto& [name, bytes] : runs_of(image)) {
    if (name.starts_with(run.path().substr(0, 7))) continue;
    CHECK(calls[name] == (name.ends_with(".db") ? 1 : 0));  // its head
    CHECK((node.disk.files().at(name)->written == bytes));
  }
}

TEST_CASE("salvage: a run's remains and the note of the loss survive (a power cut at each write)") {
  Stopped node;
  const std::string run = Stopped::manifest().at(2).runs.at(0).info.name.path();
  DiskImage image = node.crash();
  SECTION("it is cut") { image.at(run).resize(2 * kPage); }
  SECTION("it is lost") { image.erase(run); }
  SECTION("the manifest is damaged too") {
    lose_manifest(node, image);
    image = node.disk.durable_image();
    image.at(run).resize(2 * kPage);
  }
  node.restore(image);
  const Contents left = node.read();
  REQUIRE((left != node.expected));
  const auto salvage = [&] { return node.salvage(run); };
  node.cut_each_step(image, salvage, [&](bool is_done) {
    CHECK((node.read() == left));
    CHECK((node.served() == left));
    CHECK((node.salvages == 0 || !is_done));
    CHECK(check_uncovered(node, left) == 0);
    if (image.contains(run))
      CHECK((node.disk.durable_image().at("damaged/" + run) == image.at(run)));
  });
}

TEST_CASE("salvage: runs stay as they are (parley.db is lost, older, or without its manifest)") {
  Stopped node;
  const Bytes older = node.disk.durable_image().at("parley.db");
  REQUIRE(compact_directory(node.directory()).ok());
  node.write('e', 2);
  const std::uint64_t commits = node.store->commits();
  node.flush();
  DiskImage image = node.disk.durable_image();
  image.erase("parley.db-wal");
  const std::string how = GENERATE("lost", "empty", "older", "manifest");
  CAPTURE(how);
  if (how == "lost") image.erase("parley.db");
  if (how == "empty") image.at("parley.db").clear();
  if (how == "older") image.at("parley.db") = older;
  how == "manifest" ? lose_manifest(node, image) : node.restore(image);
  CHECK((node.read() == node.expected));
  CHECK_FALSE(compact_directory(node.directory()).ok());
  CHECK((node.served() == node.expected));
  CHECK(node.salvages == 1);
  CHECK((runs_of(node.disk.durable_image()) == runs_of(image)));
  CHECK(node.store->named("round") == "e");
  CHECK(node.store->commits() == commits);
  CHECK((how == "manifest" ? node.uncovered().is_empty() : node.uncovered().is_everything()));
}

TEST_CASE("salvage: without a manifest, what a crash has left in runs/ does no harm") {
  Stopped node;
  const DiskImage before = node.disk.durable_image();
  const bool compacts = GENERATE(false, true);
  if (compacts) REQUIRE(compact_directory(node.directory()).ok());
  if (!compacts) node.flush();
  const DiskImage after = node.disk.durable_image();
  for (const std::string how : {"whole", "torn", "cut", "empty"}) {
    CAPTURE(compacts, how);
    DiskImage image = before;
    for (auto [name, bytes] : runs_of(after)) {
      const std::size_t first_key = bytes.find('<', kPage + 100);
      if (how == "torn" && name.ends_with(".db")) bytes.replace(first_key, 100, 100, '\0');
      if (how == "cut") bytes.resize(bytes.size() - kPage);
      image.emplace(name, how == "empty" ? Bytes() : bytes);
    }
    lose_manifest(node, image);
    CHECK(differing(node.served(), node.expected) == std::set<Bytes>{});
  }
  DiskImage image = after;  // the inputs are not deleted yet
  image.merge(runs_of(before));
  lose_manifest(node, image);
  CHECK((node.served() == node.expected));
}

TEST_CASE("salvage: without a manifest, a run that is missing under others is noticed") {
  Stopped node;
  node.flush();
  const RunName run = runs_to_damage().at(GENERATE(1U, 2U));
  DiskImage image = node.disk.durable_image();
  image.erase(run.path());
  lose_manifest(node, image);
  CHECK(check_uncovered(node, node.served()) == 0);
  for (RangeNumber range = 0; range < kRanges; ++range) {
    CHECK(node.uncovered().touches(range) == (range == run.range));
  }
}

TEST_CASE("salvage: a lost newest run uncovers its range (the manifest is lost too)") {
  Stopped node;
  node.flush();
  const RunName run = runs_to_damage().front();
  DiskImage image = node.disk.durable_image();
  image.erase(run.path());
  const bool loses_keys = GENERATE(false, true);
  if (loses_keys) image.erase(run.key_file().path());
  lose_manifest(node, image);
  // A trim may leave the entries of the last row.
  open_database("/one")->exec("UPDATE journal SET entries=x''");
  CHECK((check_uncovered(node, node.served()) > 0) == loses_keys);
  for (RangeNumber range = 0; range < kRanges; ++range) {
    CHECK(node.uncovered().touches(range) == (range == run.range));
  }
}

TEST_CASE("salvage: data is in its place or set aside whole (a power cut at each write)") {
  Stopped node;
  const DiskImage image = node.crash();
  const std::string what = GENERATE("all", "all, and a keyspace is kept", "uncovered");
  CAPTURE(what);
  Uncovered uncovered;
  for (const std::size_t i : {1U, 4U, 10U, 15U}) uncovered.add(key_for(i).token);
  std::set<KeyspaceNumber> kept{what.ends_with("kept") ? kDefaultKeyspace : 2};
  Contents aside, rest;
  for (const auto& row : node.expected) {
    const bool leaves = what != "uncovered" || uncovered.contains(token_in(row.first));
    if (leaves) aside.insert(row);
    if (!leaves || kept.contains(kDefaultKeyspace)) rest.insert(row);
  }
  const auto change = [](NamedValues& named) { named["new"] = "yes"; };
  const auto work = [&] {
    return what == "uncovered" ? set_uncovered_aside(node.directory(), uncovered, kept, change)
                               : empty_directory(node.directory(), kept, change);
  };
  node.cut_each_step(image, work, [&](bool is_done) {
    const Contents exported = node.read();
    CHECK((node.served() == exported));
    CHECK(node.salvages == 0);
    const bool is_new = node.store->named("new").has_value();
    CHECK((is_new || !is_done));
    if (exported != node.expected || is_new) CHECK((node.read("/one/before-purge-1") == aside));
    if (is_new || what != "uncovered") {
      CHECK((exported == (is_new ? rest : node.expected)));
      return;
    }
    // Some ranges may be done, and the next start does the others.
    CHECK(std::ranges::includes(exported, rest));
    node.store.reset();
    REQUIRE(work().ok());
    CHECK((node.read() == rest));
  });
}

TEST_CASE("salvage: setting tokens aside needs room for them and for one range") {
  Stopped node;
  node.flush();
  Uncovered uncovered;
  for (std::size_t i = 2; i < 40; ++i) {
    if (!uncovered.touches(range_of(key_for(i).token))) uncovered.add(key_for(i).token);
  }
  const auto work = [&] {
    return set_uncovered_aside(node.directory(), uncovered, {}, [](NamedValues&) {});
  };
  node.free_bytes = 1000;
  const std::string refusal = work().error().message;
  node.free_bytes = std::stoull(refusal.substr(refusal.find("needs ") + 6));
  CHECK(node.free_bytes - 1_MiB < 160_KiB);
  node.disk.capacity = node.disk.bytes() + 128_KiB;
  REQUIRE(work().ok());
  std::erase_if(node.expected,
                [&](const auto& row) { return uncovered.contains(token_in(row.first)); });
  CHECK((node.read() == node.expected));
}

TEST_CASE("salvage: the set of uncovered tokens stays small, and within their ranges") {
  Random random(1);
  Uncovered all, few;
  std::vector<Token> tokens{last_token_of(63)};
  few.add(tokens.front());
  while (tokens.size() < 2 * Uncovered::kMaxPrefixes) {
    all.add(tokens.emplace_back(first_token_of(5) + (random.next() >> 7)));
  }
  few.add(all);
  CHECK(few.encode().size() < 33_KiB);
  const Uncovered read = Uncovered::decode(few.encode()).value_or(Uncovered());
  CHECK(std::ranges::all_of(tokens, [&read](Token token) { return read.contains(token); }));
  CHECK_FALSE(read.contains(last_token_of(5)));
  for (RangeNumber range = 0; range < kRanges; ++range) {
    CHECK(read.touches(range) == (range == 5 || range == 63));
  }
}

}  // namespace parley::sim::stopped
