// Runs that rot, are cut or cannot be written.
#include "storage/run/key_file.h"
#include "storage/run/run_check.h"
#include "storage/run/run_remains.h"
#include "tests/fake/fault_vfs.h"
#include "tests/unit/storage/run_case.h"

namespace parley::run_test {
namespace {

bool throws_damage(const std::function<void()>& call) {
  try {
    call();
    return false;
  } catch (const SqliteError& error) {
    REQUIRE((error.corrupt() && error.text.starts_with("runs/00-")));
    return true;
  }
}

bool scrub_finds_damage(const Run& run) {
  std::size_t rotten = 0;
  const auto scrub = [&] {
    for (std::size_t part = 0; part < parts_to_check(run); ++part)
      rotten += check_part(run, part).rotten.size();
  };
  return throws_damage(scrub) || rotten > 0;
}

// Each entry must be right, be damaged, or be said to be lost. Gives how many are not right.
std::size_t losses(const RunRemains& remains, const Items& items) {
  Items left = read_all(remains.cursor());
  std::size_t count = 0;
  for (const auto& one : items) {
    const auto kept = left.extract(one.first);
    const bool is_lost = std::ranges::any_of(
        remains.lost(), [&](const auto& lost) { return lost.contains(one.first); });
    if (kept && kept.mapped() == one.second && !is_lost) continue;
    REQUIRE((kept ? kept.mapped().condition == Condition::Damaged && !is_lost : is_lost));
    ++count;
  }
  REQUIRE(left.empty());
  return count;
}

TEST_CASE("key file: it has just the keys that hide a record, and rot costs one chunk") {
  constexpr std::uint64_t kKeys = 80'000;
  const auto key = [](std::uint64_t i) { return RecordKey{1, 7, std::to_string(kKeys * 2 + i)}; };
  RunCase c;
  const RunName name{0, 1};
  RunWriter writer(c.files, name, {2, 3, false});
  for (std::uint64_t i = 0; i < kKeys; ++i) writer.add({.key = key(i), .replaced = i % 2}, {});
  const RunPtr run = writer.finish();
  CHECK(run->head().key_file_bytes < kKeys / 2 * 9);
  const auto answered = [&] {
    KeyFile keys(c.files, name, run->info().key_file_checksum);
    std::uint64_t count = 0;
    for (std::uint64_t i = 0; i < kKeys; ++i) {
      const auto has = keys.contains(key(i));
      if (has == (i % 2 == 0)) FAIL("key " << i);
      if (has) ++count;
    }
    return count;
  };
  CHECK(answered() == kKeys);
  CHECK(KeyFile::is_sound(*run, 0, 1));
  std::fstream(c.directory.path() + "/" + name.key_file().path()).seekp(301_KiB) << "rot";
  CHECK(answered() == 65'537);
  CHECK_FALSE(KeyFile::is_sound(*run, 0, 1));
  CHECK(check_part(*run, 1).has_bad_key_file);
}

TEST_CASE("run: no flipped byte gives a wrong answer, and the scrub finds each that matters") {
  Random random(std::uint64_t{1});
  SqliteSettings settings;
  settings.run_sizes = {2, 2};
  settings.due_times = [](KeyspaceNumber, ByteView value) { return DueTimes{std::ssize(value)}; };
  RunCase c(settings);
  Items items;
  for (const Bytes& value : {json_text(random, 3000), json_text(random, 2000),
                             json_text(random, 5000), noise(random, 1500)})
    items[{1, items.size(), "key"}].value = value;
  items[{2, 0, "erased"}].condition = Condition::Missing;
  const RunPtr sound = c.write(items);
  const Bytes file = c.contents(sound);
  REQUIRE(file.size() == 4 * kRunPageBytes);
  REQUIRE_FALSE(scrub_finds_damage(*sound));
  std::size_t unnoticed = 0;
  // No reader looks at the first two pages, which are SQLite's.
  for (std::size_t at = 2 * kRunPageBytes; at < file.size(); ++at) {
    CAPTURE(at);
    c.overwrite(sound, at, Bytes(1, static_cast<char>(file[at] ^ 1 << at % 8)));
    bool has_rot = false;
    const bool has_thrown = throws_damage([&] {
      const RunPtr run = Run::open(c.files, sound->info());
      for (const auto& [key, item] : items) {
        if (has_item({&run, 1}, key, item)) continue;
        REQUIRE(run->get(SoughtKey(key)).found.condition == Condition::Damaged);
        has_rot = true;
      }
    });
    if (scrub_finds_damage(*sound)) {
      const RunRemains remains(c.files, sound->info().name);
      REQUIRE(losses(remains, items) <= 2);
      REQUIRE(remains.label() == sound->head().label);
    } else {
      REQUIRE_FALSE((has_rot || has_thrown));
      unnoticed += file[at] != 0 && at % kRunPageBytes >= kRunPageBytes - kRowBytes;
    }
    c.overwrite(sound, at, file.substr(at, 1));
  }
  CHECK(unnoticed < 100);  // LZ4 may find the same bytes at another distance
}

TEST_CASE("run: a merge carries a rotten value on as damage, with its share of the sums") {
  Random random(std::uint64_t{1});
  RunCase c;
  Items items = even_items(random, 20, GENERATE(50U, 5000U));
  const RunPtr run = c.write(items);
  auto& [key, item] = *items.begin();
  c.overwrite(run, c.contents(run).find(item.value.substr(0, 20)), "rot");
  const bool marks_rot = GENERATE(false, true);
  const RunPtr merged = Run::open(c.files, c.merge({&run, 1}, {{}, {}, false, marks_rot})->info());
  REQUIRE(c.rotten.size() == 1);
  CHECK(c.rotten[0].digest == digest_of(key, item));
  item = {Condition::Damaged};
  CHECK((read_all(run_cursor(merged), Detail::Value) == items));
  CHECK(merged->head().damaged_slots == std::set{std::pair{key.keyspace, slot_of(key.token)}});
  const auto all = KeyInterval::of_tokens(1, 0, UINT64_MAX);
  CHECK((merged->sum_changes({&all, 1}) != run->sum_changes({&all, 1})) == marks_rot);
  CHECK(scrub_finds_damage(*merged) != marks_rot);
}

TEST_CASE("run: a lost page or end costs only the entries that lay there") {
  Random random(std::uint64_t{1});
  RunCase c;
  // Values of the first size fill a page, and those of the second spill.
  const auto sizes = GENERATE(table<std::size_t, std::size_t>({{1300, 3}, {1100, 5}}));
  const std::size_t in_page = std::get<1>(sizes);
  const Items items = even_items(random, 2100, std::get<0>(sizes));
  const RunPtr run = c.write(items);
  const Bytes file = c.contents(run);
  const std::size_t pages = file.size() / kRunPageBytes;
  std::size_t inner = 2;
  while (row_in_page(ByteView(file).substr(inner * kRunPageBytes))) ++inner;
  for (const std::size_t page : {std::size_t{2}, inner - 1, inner, inner + 2, pages - 1}) {
    const std::size_t at = page * kRunPageBytes;
    for (const Bytes& bad :
         {Bytes(kRunPageBytes, '\0'), file.substr(100 * kRunPageBytes, kRunPageBytes)}) {
      c.overwrite(run, at, bad);
      CHECK(scrub_finds_damage(*run) == (page != inner));
      CHECK(losses(RunRemains(c.files, {0, 1}), items) <= in_page);
    }
    c.overwrite(run, at, file.substr(at, kRunPageBytes));
  }
  for (const std::size_t kept :
       {pages - 1, inner + 1, std::size_t{3}, std::size_t{2}, std::size_t{0}}) {
    std::filesystem::resize_file(c.path(run), kept * kRunPageBytes + kept % 2 * 100);
    CHECK(throws_damage([&] { Run::open(c.files, RunName{0, 1}); }));
    const RunRemains remains(c.files, {0, 1});
    CHECK(losses(remains, items) <= in_page * (pages - kept - 1));
    CHECK(remains.label().has_value() == (kept > 2));
  }
  CHECK(throws_damage([&] { run->get(SoughtKey(items.begin()->first)); }));
}

TEST_CASE("run: a missing file and another file of its name are damage") {
  Random random(std::uint64_t{1});
  RunCase c;
  Items items = even_items(random, 3, 20);
  const RunPtr run = c.write(items);
  c.files.remove({0, 1});
  CHECK(scrub_finds_damage(*run));
  CHECK(losses(RunRemains(c.files, {0, 1}), items) == 3);
  std::filesystem::copy(c.path(c.write(items)), c.path(run));
  CHECK(throws_damage([&] { Run::open(c.files, RunName{0, 1}); }));
  c.last_id = 0;
  items.begin()->second.value = noise(random, 20);
  c.write(items);
  CHECK(throws_damage([&] { Run::open(c.files, run->info()); }));
}

TEST_CASE("run: a writer that fails or is given up leaves no file (at each write and sync)") {
  Random random(std::uint64_t{1});
  fake::FaultVfs vfs;
  SqliteSettings settings;
  vfs.attach(settings);
  RunCase c(settings);
  const Items items = even_items(random, 250, 1100);
  RunWriter(c.files, {0, 99}, {}).add({{1, 0, "k"}, Condition::Sound, 1}, noise(random, 300'000));
  const auto call = GENERATE(VfsCall::Write, VfsCall::Sync);
  const auto verdict = GENERATE(VfsVerdict::NoSpace, VfsVerdict::Fail);
  std::uint64_t failures = 0;
  for (RunPtr run; !run;) {
    REQUIRE(c.files.list().empty());
    vfs.inject({VfsFile::Other, call, verdict, failures + 1, 1});
    try {
      run = c.write(items);
    } catch (const SqliteError& error) {
      REQUIRE((error.disk_full() == (verdict == VfsVerdict::NoSpace) && !error.corrupt()));
      ++failures;
    }
  }
  CHECK(failures >= (call == VfsCall::Write ? 6 : 1));
  CHECK(vfs.faults() == failures);
  CHECK((read_all(run_cursor(Run::open(c.files, RunName{0, c.last_id}))) == items));
}

}  // namespace
}  // namespace parley::run_test
