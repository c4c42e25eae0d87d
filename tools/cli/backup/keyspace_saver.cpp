#include "tools/cli/backup/keyspace_saver.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "api/rows/row_writer.h"
#include "ring/ring.h"

namespace parley::cli::backup {
namespace {

constexpr std::uint32_t kMaxPageKeys = 1000;

// 0 behind the last slot.
Token first_token_of(std::uint32_t slot) { return Token{slot} << 48U; }

Status copy_slots(const Part& earlier, std::uint32_t first, std::uint32_t end, PartReader& in,
                  PartWriter& out) {
  for (std::uint32_t slot = first; slot < end; ++slot) {
    for (std::uint32_t i = 0; i < earlier.slots[slot].keys; ++i) {
      const ByteView line = in.next_line();
      if (line.empty()) return in.finish();
      if (Status added = out.add(slot, line); !added) return added;
    }
    out.part().slots[slot] = earlier.slots[slot];
  }
  return Done{};
}

}  // namespace

KeyspaceSaver::KeyspaceSaver(World world, const client::KeyspaceInfo& keyspace)
    : world_(std::move(world)), saved_{keyspace.name, keyspace.id, settings_of(keyspace)} {}

std::uint32_t KeyspaceSaver::first_slot() const {
  return static_cast<std::uint32_t>(saved_.parts.size()) * kPartSlots;
}

std::filesystem::path KeyspaceSaver::file_of(const Part& part) const {
  return world_.directory.file_of(saved_.name, saved_.parts.size(), part);
}

std::filesystem::path KeyspaceSaver::fence_file_of(const Part& part) const {
  return world_.directory.path() / fences_name(saved_.name, saved_.parts.size(), part);
}

Result<SavedKeyspace> KeyspaceSaver::save(Waits waits) {
  waits_ = waits;
  has_scan_failed_ = false;
  while (saved_.parts.size() < kParts) {
    if (world_.patience.is_over()) return out_of_time();
    const std::uint64_t read_before = keys_read_;
    auto part = save_part();
    if (!part) {
      keys_read_ = read_before;
      return part.error();
    }
    keys_ += part->keys();
    saved_.parts.push_back(std::move(*part));
    world_.patience.moved();
    world_.show(keys_, static_cast<double>(saved_.parts.size()) / kParts);
  }
  return std::move(saved_);
}

Part KeyspaceSaver::earlier_part() const {
  if (world_.reads_all) return {std::vector<SavedSlot>(kPartSlots, {.has_sum = false})};
  const std::size_t number = saved_.parts.size();
  std::optional<Part> noted = world_.directory.noted(saved_, number);
  if (noted && PartReader(file_of(*noted), *noted).finish()) return std::move(*noted);
  const SavedKeyspace* finished = world_.directory.finished().find(saved_.name);
  if (finished == nullptr || finished->id != saved_.id) return {};
  const Part& part = finished->parts[number];
  if (!part.has_sums()) return {};
  const Status sound = PartReader(file_of(part), part).finish();
  if (sound) return part;
  world_.warn(sound.error().message + ", so its keys are read again");
  return {};
}

// Without an answer no slot is agreed, so all are read. The scan then tells what is wrong.
std::vector<client::SlotSum> KeyspaceSaver::sums() {
  if (has_sums_) {
    auto sums = world_.client.slot_sums(saved_.name, first_slot(), kPartSlots);
    if (sums && sums->keyspace_id == saved_.id && sums->slots.size() == kPartSlots)
      return std::move(sums->slots);
    has_sums_ = sums || sums.error().code != ErrorCode::Unsupported;
  }
  return std::vector<client::SlotSum>(kPartSlots);
}

// A part without sound fences gets them by a scan of its own, so that its keys can still be shared.
Status KeyspaceSaver::load_fences(Part& earlier) {
  auto saved = read_fences(fence_file_of(earlier), earlier);
  if (!saved) world_.warn(saved.error().message + ", so its fences are read again");
  fences_ = saved ? std::move(*saved) : Fences();
  if (saved && earlier.fences) return Done{};
  const Status read = has_fences_ ? read_run({0, kPartSlots, earlier.keys()}, nullptr) : Done{};
  return read ? save_fences(earlier) : read;
}

Status KeyspaceSaver::save_fences(Part& part) const {
  part.fences.reset();
  if (!has_fences_) return Done{};
  api::RowWriter writer(api::ExportOptions{});
  PartWriter out(world_.directory.draft());
  client::ScannedKey row{{}, std::vector<client::Value>(1)};
  for (const auto& [place, token] : fences_) {
    row.key = place.second;
    row.values.front().value = token;
    if (Status added = out.add(0, writer.line(row)); !added) return added;
  }
  if (Status ended = out.end(); !ended) return ended;
  part.set_fence_file(out.part());
  return out.keep(fence_file_of(part));
}

Result<Part> KeyspaceSaver::save_part() {
  Part earlier = earlier_part();
  if (const Status loaded = load_fences(earlier); !loaded) return loaded.error();
  const std::vector<client::SlotSum> before = sums();
  const std::vector<SlotRun> runs = runs_to_read(earlier, before);
  if (runs.empty()) return earlier;

  PartReader in(file_of(earlier), earlier);
  PartWriter out(world_.directory.draft());
  std::uint32_t next = 0;
  for (const SlotRun& run : runs) {
    Status done = copy_slots(earlier, next, run.first, in, out);
    if (done) done = read_run(run, &out);
    if (!done) return done.error();
    for (std::uint64_t i = 0; i < run.earlier_keys; ++i) in.next_line();
    next = run.end;
  }
  const std::vector<client::SlotSum> after = sums();
  Part& part = out.part();
  for (const SlotRun& run : runs) {
    for (std::uint32_t i = run.first; i < run.end; ++i)
      part.slots[i] = saved_slot(part.slots[i].keys, before[i], after[i]);
  }
  Status done = copy_slots(earlier, next, kPartSlots, in, out);
  if (done) done = in.finish();
  if (done) done = out.end();
  if (done) done = out.keep(file_of(part));
  if (done) done = save_fences(part);
  if (done) done = world_.directory.note(saved_, saved_.parts.size(), part);
  if (!done) return done.error();
  return std::move(part);
}

Status KeyspaceSaver::read_run(const SlotRun& run, PartWriter* out) {
  api::RowWriter writer(api::ExportOptions{});
  client::ScanOptions options;
  options.keyspace = saved_.name;
  options.wants = out != nullptr ? client::ScanWants::Values : client::ScanWants::Keys;
  options.with_fences = true;
  options.from = first_token_of(first_slot() + run.first);
  options.before = first_token_of(first_slot() + run.end);
  const Token last = options.before - 1;
  erase_fences(fences_, options.from, last);
  // Replicas look at as many records as the limit says, even behind the end.
  options.limit =
      static_cast<std::uint32_t>(std::min<std::uint64_t>(run.earlier_keys + 16, kMaxPageKeys));
  while (true) {
    const auto page = scan_at_quorum(world_.client, world_.patience, options, waits_);
    has_scan_failed_ = !page;
    if (!page) return page.error();
    if (!page->has_fences && std::exchange(has_fences_, false))
      world_.warn("fences of " + saved_.name + " are not saved until all nodes are upgraded");
    for (const client::ScannedKey& row : page->rows) {
      const Token token = ring::token_of(row.key);
      // Earlier versions scan on behind the end.
      if (token < options.from || token > last) continue;
      add_fence(fences_, row);
      if (out == nullptr || row.values.empty()) continue;
      if (Status added = out->add(slot_of(token) - first_slot(), writer.line(row)); !added)
        return added;
      ++keys_read_;
    }
    if (page->next == 0 || page->next > last) return Done{};
    options.from = page->next;
    options.limit = kMaxPageKeys;
    world_.show(keys_ + (out != nullptr ? out->part().keys() : 0),
                std::ldexp(static_cast<double>(page->next), -64));
  }
}

}  // namespace parley::cli::backup
