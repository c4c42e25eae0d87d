// A closed data directory on a simulated disk, with records and hints in four ranges.
#pragma once

#include <map>
#include <set>

#include "base/hash.h"
#include "storage/hints/hint_record.h"
#include "storage/manifest/manifest_row.h"
#include "storage/salvage/salvage.h"
#include "storage/sqlite/sqlite_schema.h"
#include "tests/catch.h"
#include "tests/fake/fake_world.h"
#include "tests/sim/world/sim_vfs.h"

namespace parley::sim::stopped {

using namespace parley::storage;
using Contents = std::map<Bytes, Bytes>;  // a hint's key has "hint " before it

inline constexpr std::size_t kPage = kPageBytes, kKeys = 120;

inline Token token_for(ByteView key) { return hash64(key) >> 4; }

inline RecordKey key_for(std::size_t i) {
  const Bytes key = "<" + std::to_string(i) + ">" + Bytes(i % 29 == 0 ? 1500 : 0, 'k');
  return {kDefaultKeyspace, token_for(key), key};
}
// Of a key of Contents.
inline std::size_t number_in(const Bytes& key) { return std::stoul(key.substr(key.find('<') + 1)); }
inline Token token_in(const Bytes& key) { return key_for(number_in(key)).token; }

// Each part of it names its key, it ends with its round, and it does not compress well.
inline Bytes value_for(std::size_t i, char round) {
  Bytes value;
  for (Random random(i); value.size() < (i % 40 == 1 ? 14'000U : i % 5 == 0 ? 1500U : 150U);) {
    value += std::to_string(random.next()) + "<" + std::to_string(i) + ">" + round;
  }
  return value;
}

// The keys whose values differ.
inline std::set<Bytes> differing(const Contents& a, const Contents& b) {
  std::vector<std::pair<Bytes, Bytes>> rows;
  std::ranges::set_symmetric_difference(a, b, std::back_inserter(rows));
  std::set<Bytes> out;
  for (const auto& [key, value] : rows) out.insert(key);
  return out;
}

// The rounds 'a' and 'b' are in two runs a range, and 'c' is in the journal.
class Stopped {
 public:
  Stopped() {
    vfs_.mount("/one", disk);
    write('a', 1);
    flush();
    write('b', 3);
    flush();
    write('c', 4);
    close();
    REQUIRE(sql("SELECT max(length(entries)) FROM journal") > 3 * kPageBytes);
    REQUIRE_FALSE(manifest().at(0).runs.empty());
  }

  ClosedDirectory directory(const std::string& path = "/one") {
    ClosedDirectory out{path, vfs_.settings("/one")};
    out.settings.free_bytes = [this](const std::string&) { return free_bytes; };
    out.settings.copies_named = true;
    out.settings.run_sizes = run_sizes;
    return out;
  }

  Status open(std::size_t memory_bytes = 64_MiB) {
    store.reset();
    metrics_ = {};
    REQUIRE(options_.memory_bytes.set(memory_bytes).ok());
    auto opened = open_sqlite_store_with(directory().settings, "/one", options_, loop_, {},
                                         metrics_, [this](const Error& error) { fatal_ = error; });
    if (!opened) return opened.error();
    store = std::move(*opened);
    return Done{};
  }

  // Some keys are erased.
  void write(char round, std::size_t step) {
    REQUIRE(open().ok());
    store->put_named("identity", "me", [](const auto&) {});
    store->put_named("round", Bytes(1, round), [](const auto&) {});
    for (std::size_t i = 0; i < kKeys; i += step) {  // so that one commit has all
      store->get(key_for(i), [](const auto&) {});
      store->get(hint_record_key({{}, key_for(i)}), [](const auto&) {});
    }
    world_.run_for(0ms);
    for (std::size_t i = 0; i < kKeys; i += step) {
      const RecordKey key = key_for(i);
      const bool erases = round == 'b' ? i % 9 == 3 : round != 'a' && i == 8;
      const Bytes value = erases ? Bytes() : value_for(i, round);
      const auto decide = [value = value](const Found&) { return std::optional(value); };
      store->update(key, decide, Durability::Fsync, [](const auto&) {});
      expected[key.key] = value;
      if (erases) expected.erase(key.key);
      if (erases || i % 10 != 0) continue;
      store->update_hint({{}, key}, true, {77}, decide, [](const auto&) {});
      expected["hint " + key.key] = value;
    }
    world_.run_for(0ms);
  }
  // Not noted in `expected`.
  void put(const std::vector<RecordKey>& keys, const Bytes& value) {
    REQUIRE(open().ok());
    const auto decide = [value](const Found&) { return std::optional(value); };
    for (const auto& key : keys) store->update(key, decide, Durability::Fsync, [](const auto&) {});
    world_.run_for(0ms);
  }
  void run_for(Duration span) { world_.run_for(span); }
  void flush() {
    REQUIRE(open(0).ok());
    world_.run_for(100ms);
    close();
  }
  // Also the deletions, and the cut of the log, become durable.
  void close() {
    store.reset();
    disk.sync(*disk.files().at("parley.db-wal"));
    disk.sync_folder("runs");
  }
  // With a log that has commits.
  DiskImage crash() {
    write('d', 7);
    disk.kill();
    store.reset();
    REQUIRE(disk.files().at("parley.db-wal")->written.size() > kPage);
    return disk.durable_image();
  }

  // As a store gives them, after the salvages that it asks for. Its sums have to be theirs.
  Contents served() {
    for (salvages = 0;; ++salvages) {
      REQUIRE(salvages <= 5);
      fatal_.reset();
      Contents out;
      const Status opened = open();
      if (opened) out = list();
      if (opened && !fatal_) return out;
      const Error error = fatal_ ? *fatal_ : opened.error();
      INFO(error.message);
      REQUIRE(error.code == ErrorCode::Damaged);
      REQUIRE(salvage(error.message).ok());
    }
  }

  Contents read(const std::string& path = "/one") {
    Contents out;
    bool twice = false;
    const auto record = [&](const RecordKey& key, const Found& found) {
      twice = !out.emplace(key.key, found.value).second || twice;
    };
    REQUIRE(read_directory(directory(path), {[&](const HintRow& row) { note(row, out); }, record})
                .ok());
    CHECK_FALSE(twice);
    return out;
  }

  Result<FileReport> salvage(const std::string& damage = "parley.db") {
    store.reset();
    const auto mark = [](NamedValues& named, const Uncovered& more) {
      Uncovered all = Uncovered::decode(named["forgot"]).value_or(Uncovered());
      all.add(more);
      named["forgot"] = all.encode();
    };
    return salvage_directory(directory(), {ErrorCode::Damaged, damage}, 0, mark);
  }
  // As the open store has it from its salvages.
  Uncovered uncovered() const {
    const auto all = Uncovered::decode(store->named("forgot").value_or(""));
    REQUIRE(all.has_value());
    return all.value_or(Uncovered());
  }

  void restore(const DiskImage& image) {
    store.reset();
    disk.restore(image);
  }
  void zero(DiskImage image, std::size_t at, std::size_t size = kPage,
            const std::string& file = "parley.db") {
    image.at(file).replace(at, size, size, '\0');
    restore(image);
  }
  // Does `work` on the image with a power cut at each of its steps in turn, and at last with none.
  void cut_each_step(const DiskImage& image, const std::function<Result<FileReport>()>& work,
                     const std::function<void(bool is_done)>& check) {
    int cut = 0;
    for (bool is_done = false; !is_done; ++cut) {
      CAPTURE(cut);
      REQUIRE(cut < 300);
      restore(image);
      disk.add_fault([this, left = cut](DiskCall call, const auto&) mutable {
        if (call != DiskCall::Read && left-- == 0) disk.power_cut();
        return left < 0 ? DiskVerdict::IoError : DiskVerdict::Proceed;
      });
      is_done = work().ok();
      disk.faults.clear();
      disk.power_cut();
      check(is_done);
      CHECK_FALSE(disk.exists("parley.db.new"));
      CHECK_FALSE(disk.exists("parley.db.staged"));
    }
    CHECK(cut > 10);
  }

  static std::int64_t sql(const std::string& text) {
    return open_reading("/one/parley.db", SimVfs::kName).number(text);
  }
  static std::vector<ManifestRow> manifest() {
    return read_manifest(open_reading("/one/parley.db", SimVfs::kName));
  }

 private:
  static void note(const HintRow& row, Contents& out) {
    if (row.sole && row.created.millis == 77) out["hint " + row.key.record.key] = row.value;
  }

  Contents list() {
    Contents out;
    std::map<Slot, std::uint64_t> sums;
    int waiting = 2;
    const auto is_answered = [&] { return waiting == 0 || fatal_; };
    for (const auto& [slot, sum] : store->take_slot_digests(kDefaultKeyspace)) sums[slot] += sum;
    std::set<Slot> with_rot;  // a rotten value counts until it is met
    store->scan({KeyInterval{}, 1000, 64_MiB}, [&](const auto& rows) {
      if (!rows) return;
      --waiting;
      for (const auto& [key, found] : *rows) {
        out[key.key] = found.value;
        sums[slot_of(key.token)] -= slot_term(key.token, key.key, found.digest);
        if (found.digest == 0 && may_have_rot) with_rot.insert(slot_of(key.token));
      }
    });
    store->list_hints({}, {}, 1000, 64_MiB, [&](const auto& rows) {
      if (!rows) return;
      --waiting;
      for (const HintRow& row : *rows) note(row, out);
    });
    REQUIRE(world_.run_until(is_answered, 10s));
    std::erase_if(sums,
                  [&](const auto& one) { return one.second == 0 || with_rot.contains(one.first); });
    if (!fatal_) CHECK(sums.size() == 0);
    if (fatal_) store.reset();
    return out;
  }

  fake::World world_;
  runtime::Loop& loop_ = world_.node("one").loop();
  SimVfs vfs_{1, [] { return WallTime{}; }};
  StoreOptions options_;
  MetricRegistry metrics_;
  std::optional<Error> fatal_;

 public:
  SimDisk disk{Random(1)};
  std::uint64_t free_bytes = 1024_MiB;
  RunSizes run_sizes;
  bool may_have_rot = false;  // in runs that no salvage has read
  Contents expected;
  std::unique_ptr<Store> store;
  int salvages = 0;  // by the last served()
};

}  // namespace parley::sim::stopped
