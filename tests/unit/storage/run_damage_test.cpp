// Runs that rot, are malformed, are cut or cannot be written.
#include "storage/run/block.h"
#include "storage/run/compression.h"
#include "storage/run/key_file.h"
#include "storage/run/partition_cursor.h"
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

// A run of one row, with three blocks in two segments. Its chunks can be given other contents with
// the right checksum.
struct MalformedRun : RunCase {
  static constexpr RunName kName{0, 1};
  static constexpr std::size_t kRowAt = 2 * kRunPageBytes - kRowBytes;
  static constexpr std::size_t kHeadEnd = kRowBytes - kChunkHeaderBytes;
  struct Chunk {
    ChunkKind kind;
    std::size_t at;
    Bytes contents;
  };

  static SqliteSettings small_parts() {
    SqliteSettings settings;
    settings.synchronous = Synchronous::Normal;
    settings.run_sizes = {2, 2};
    settings.due_times = [](KeyspaceNumber, ByteView value) { return DueTimes{std::ssize(value)}; };
    return settings;
  }

  MalformedRun() : RunCase(small_parts()) {
    for (const char* key : {"key1", "key2", "key3", "key4", "key5"}) items[{1, 7, key}].value = "v";
    items[{1, 7, "key6"}].value = Bytes(5000, 'v');
    sound = write(items);
    row = contents(sound).substr(kRowAt);
    REQUIRE(row.size() == kRowBytes);
    StreamReader reader(sound->stream());
    for (std::size_t at = 0; at < kHeadEnd; ++at) {
      const auto kind = static_cast<ChunkKind>(row[at]);
      if (const auto found = reader.try_chunk(kind, at))
        chunks.push_back({kind, at, Bytes(*found)});
    }
    const std::size_t bytes = ChunkHeader::from(row.substr(kHeadEnd)).bytes;
    chunks.push_back({ChunkKind::Head, 0, row.substr(kHeadEnd - bytes, bytes)});
  }

  // It undoes the previous change.
  void change(const Chunk& chunk) const {
    const bool is_head = chunk.kind == ChunkKind::Head;
    const std::size_t at = is_head ? kHeadEnd - chunk.contents.size() : chunk.at;
    const Bytes header(ChunkHeader::of(kName, chunk.kind, at, chunk.contents).view());
    const Bytes stored = is_head ? chunk.contents + header : header + chunk.contents;
    overwrite(sound, kRowAt, Bytes(row).replace(at, stored.size(), stored));
  }
  RunPtr open() { return Run::open(files, kName); }
  void compact() {
    if (const RunPtr merged = merge(std::vector{open()}, {{}, {0, 0, true}})) merged->discard();
  }

  // Each reader has to answer or throw damage, and all must answer unless the scrub finds damage.
  bool is_found_damaged() {
    read_all(RunRemains(files, kName).cursor());
    RunPtr run;
    if (throws_damage([&] { run = open(); })) return true;
    const auto all = KeyInterval::of_tokens(1, 7, 7);
    bool has_thrown = throws_damage([&] { compact(); });
    has_thrown |= throws_damage([&] { run->sum_changes({&all, 1}); });
    has_thrown |= throws_damage([&] { run->split(all, 4); });
    for (const auto& one : items)
      has_thrown |= throws_damage([&] { run->get(SoughtKey(one.first)); });
    for (const bool is_backward : {false, true}) {
      has_thrown |= throws_damage([&] {
        const PartitionQuery query{{{1, 7, "a"}, RecordKey{1, 7, "z"}}, is_backward};
        std::vector<std::size_t> opened;
        const SourcePtr page = merge_partition(merge_sources({}), {&run, 1}, query, opened);
        while (const RunEntry* entry = page->next()) page->found(*entry, Detail::Value);
      });
    }
    if (scrub_finds_damage(*run)) return true;
    REQUIRE_FALSE(has_thrown);
    for (const auto& [key, item] : read_all(run_cursor(run)))
      REQUIRE(has_item({&run, 1}, key, item));
    return false;
  }

  Items items;
  RunPtr sound;
  Bytes row;
  std::vector<Chunk> chunks;  // from the label to the head
};

TEST_CASE("run: no wrong byte or early end of a chunk reaches an assertion (right checksums)") {
  MalformedRun c;
  std::set<ChunkKind> damaged;
  for (const auto& chunk : c.chunks) {
    c.change(chunk);
    REQUIRE_FALSE(c.is_found_damaged());
    for (std::size_t at = 0; at < chunk.contents.size(); ++at) {
      const auto with = [&](int byte) {
        return Bytes(chunk.contents).replace(at, 1, 1, static_cast<char>(byte));
      };
      for (const Bytes& wrong :
           {with(0), with(0xff), with(chunk.contents[at] + 1), chunk.contents.substr(0, at)}) {
        CAPTURE(chunk.at, at, wrong.size());
        c.change({chunk.kind, chunk.at, wrong});
        if (c.is_found_damaged()) damaged.insert(chunk.kind);
      }
    }
  }
  CHECK(damaged == std::set{ChunkKind::Block, ChunkKind::Index, ChunkKind::Due, ChunkKind::Head});
}

TEST_CASE("run: a malformed block fails a merge as damage, and costs only its own entries") {
  MalformedRun c;
  auto second = c.chunks.at(2);
  Bytes& bytes = second.contents;
  const std::size_t key3 = bytes.find("key3"), key4 = bytes.find("key4");
  SECTION("a key twice") { bytes.replace(key4, 4, "key3"); }
  SECTION("falling keys") { bytes.replace(key4, 4, "key0"); }
  SECTION("a key of the block before") { bytes.replace(key3, 4, "key2"); }
  SECTION("a token of another range") { bytes.at(key3 - 2) = '\x7f'; }
  SECTION("a value without a digest") { bytes.replace(key4 + 4, 8, 8, '\0'); }
  SECTION("a value beyond the block") { bytes.at(key4 + 12) = 100; }
  SECTION("half an entry") { bytes.resize(key4); }
  SECTION("no entry") { bytes.resize(BlockHeader::kBytes); }
  c.change(second);
  CHECK(throws_damage([&] { c.compact(); }));
  CHECK(c.files.list().size() == 1);
  CHECK(c.is_found_damaged());
  CHECK(losses(RunRemains(c.files, MalformedRun::kName), c.items) == 2);
}

TEST_CASE("run: a malformed head is damage, and costs no entry") {
  MalformedRun c;
  RunHead head = c.sound->head();
  SECTION("a commit beyond the bound") { head.label.last_commit = UINT64_MAX; }
  SECTION("keys before the first segment") { head.segments.erase(head.segments.begin()); }
  SECTION("segments out of order") { head.segments.push_back(head.segments.front()); }
  SECTION("an unknown kind of due time") { head.due.at(0).kind = kDueKinds.size(); }
  SECTION("a row before the file") { head.extents = {{0, 0}}; }
  SECTION("a row behind the file") { head.extents = {{0, 1_MiB}}; }
  c.change({ChunkKind::Head, 0, encode_head(head, {})});
  CHECK(throws_damage([&] { c.open(); }));
  CHECK(losses(RunRemains(c.files, MalformedRun::kName), c.items) == 0);
}

TEST_CASE("run: the salvage takes no label with a commit beyond the bound") {
  RunCase c;
  RunWriter writer(c.files, {0, 1}, {1, kMaxSequenceNumber + 1});
  writer.add({{1, 0, "k"}}, {});
  writer.finish();
  const RunRemains remains(c.files, {0, 1});
  CHECK_FALSE(remains.label());
  CHECK(remains.lost().empty());
}

TEST_CASE("run: a value that claims gigabytes gets no buffer") {
  Bytes buffer;
  CHECK_FALSE(decompress_values("v", UINT32_MAX, UINT32_MAX, buffer));
  CHECK(buffer.empty());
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
