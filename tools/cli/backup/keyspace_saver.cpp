#include "tools/cli/backup/keyspace_saver.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "api/rows/row_writer.h"
#include "api/schema/topology.h"
#include "ring/ring.h"
#include "tools/cli/backup/interval_scan.h"
#include "tools/cli/backup/patches.h"
#include "tools/cli/backup/sum_files.h"

namespace parley::cli::backup {
namespace {

client::ScannedKey fence_row(const client::ScannedKey& row) {
  client::ScannedKey out{row.key, std::vector<client::Value>(1)};
  out.values.front().value = std::to_string(row.fence);
  return out;
}

void forget_fences(Part& part) {
  part.fences.clear();
  for (SavedSlot& slot : part.slots) slot.fences = 0;
  part.forget_intervals();  // they count fences too
}

// About as many rows are expected to come as are dropped.
PatchWriter patch_writer(const PartPaths& paths, FileKind kind, const SavedFiles& files,
                         std::uint64_t rows, std::uint64_t dropped) {
  return {paths, kind, files, files_to_keep(files, rows - dropped, dropped * line_bytes(files))};
}

}  // namespace

// The next state of a part.
struct KeyspaceSaver::Draft {
  PatchWriter rows, fences;
  Intervals intervals = {};

  Status keep(IntervalSpan current) {
    intervals.insert(intervals.end(), current.begin(), current.end());
    const SavedSlot total = total_of(current);
    if (Status kept = rows.keep(total.keys); !kept) return kept;
    return fences.keep(total.fences);
  }
};

KeyspaceSaver::KeyspaceSaver(World world, const client::KeyspaceInfo& keyspace)
    : world_(std::move(world)), saved_{keyspace.name, keyspace.id, settings_of(keyspace)} {}

std::uint32_t KeyspaceSaver::first_slot() const {
  return static_cast<std::uint32_t>(saved_.parts.size()) * kPartSlots;
}

Result<SavedKeyspace> KeyspaceSaver::save(Waits waits) {
  waits_ = waits;
  has_scan_failed_ = false;
  while (saved_.parts.size() < kParts) {
    if (world_.patience.is_over()) return out_of_time();
    auto part = save_part(Checks::ByStamp);
    // A merge has met rot, which no stamp shows.
    if (!part && !has_scan_failed_ && part.error().code == ErrorCode::InvalidArgument)
      part = save_part(Checks::All);
    if (!part) return part.error();
    keys_ += part->keys();
    keys_read_ += part_keys_read_;
    saved_.parts.push_back(std::move(*part));
    world_.patience.moved();
    world_.show(keys_, static_cast<double>(saved_.parts.size()) / kParts);
  }
  return std::move(saved_);
}

Part KeyspaceSaver::earlier_part(Checks checks) const {
  if (world_.reads_all) return {std::vector<SavedSlot>(kPartSlots, {.has_sum = false})};
  const std::size_t number = saved_.parts.size();
  std::optional<Part> noted = world_.directory.noted(saved_, number);
  if (noted && check_shared(paths(), noted->rows, checks)) return std::move(*noted);
  const SavedKeyspace* finished = world_.directory.finished().find(saved_.name);
  if (finished == nullptr || finished->id != saved_.id) return {};
  Part part = finished->parts[number];
  if (!part.has_sums()) return {};
  part.dropped_since = world_.directory.finished().generation;
  const Status sound = check_shared(paths(), part.rows, checks);
  if (sound) return part;
  world_.warn(sound.error().message + ", so its keys are read again");
  return {};
}

// Without an answer no slot is agreed, so all are read. The scan then tells what is wrong.
std::vector<client::SlotSum> KeyspaceSaver::sums() {
  auto sums = world_.client.slot_sums(saved_.name, first_slot(), kPartSlots, world_.level);
  if (sums && sums->keyspace_id == saved_.id && sums->slots.size() == kPartSlots)
    return std::move(sums->slots);
  return std::vector<client::SlotSum>(kPartSlots);
}

// Here too, what gets no answer is read. A few failures in a row end it, as each may take long.
Status KeyspaceSaver::descend(Intervals& intervals) {
  constexpr int kMaxFailures = 3;
  Descent descent(intervals);
  auto asked = descent.next_questions();
  const auto ask = [&] {
    return world_.client.interval_sums(saved_.name, asked, world_.patience.question(),
                                       world_.level);
  };
  for (int failures = 0; !asked.empty() && failures < kMaxFailures;) {
    if (world_.patience.is_over()) return out_of_time();
    const auto answer = patiently(world_.patience, ask, Waits::IfBusy);
    if (answer && answer->keyspace_id == saved_.id && answer->sums.size() == asked.size()) {
      descent.answered(answer->sums);
      asked = descent.next_questions();
      failures = 0;
    } else {
      ++failures;
    }
  }
  return Done{};
}

// A part without sound fences gets them by a scan of its own, so that its keys can still be shared.
Status KeyspaceSaver::mend_fences(Part& part, Checks checks) {
  const Status sound = check_shared(paths(), part.fences, checks);
  if (sound && part.has_fences) return Done{};
  if (!sound) world_.warn(sound.error().message + ", so its fences are read again");
  forget_fences(part);
  api::RowWriter writer(api::ExportOptions{});
  PartWriter out(paths(), FileKind::Fences);
  const auto take = [&](const client::KeyBound& key, const client::ScannedKey& row) -> Status {
    if (row.fence == 0) return Done{};
    ++part.slots[slot_of(key.token) - first_slot()].fences;
    return out.add(writer.line(fence_row(row)));
  };
  const client::KeyInterval all{start_of_slot(first_slot()),
                                start_of_slot(first_slot() + kPartSlots)};
  if (Status read = scan(all, part.keys(), client::ScanWants::Keys, take); !read) return read;
  part.has_fences = true;
  return out.keep(part.fences);
}

Result<Part> KeyspaceSaver::save_part(Checks checks) {
  part_keys_read_ = 0;
  Part part = earlier_part(checks);
  if (const Status mended = mend_fences(part, checks); !mended) return mended.error();
  if (const Status sound = check_shared(paths(), part.sums, checks); !sound) {
    world_.warn(sound.error().message + ", so more keys may be read than have changed");
    part.forget_intervals();
  }
  const std::vector<client::SlotSum> before = sums();
  if (std::ranges::equal(part.slots, before, is_current)) return part;
  Intervals earlier = load_intervals(paths(), part, before);
  if (const Status compared = descend(earlier); !compared) return compared.error();
  const std::vector<ScanRun> runs = runs_to_read(earlier, line_bytes(part.rows));
  if (runs.empty()) return part;

  SavedSlot dropped;
  for (const ScanRun& run : runs) dropped += run.earlier;
  part.dropped += dropped.keys;
  Draft draft{
      patch_writer(paths(), FileKind::Rows, part.rows, part.keys(), dropped.keys),
      patch_writer(paths(), FileKind::Fences, part.fences, part.fence_count(), dropped.fences)};
  Status done = read_runs(earlier, runs, draft);
  if (done) done = save_sums(draft.intervals, before, part);
  if (done) done = draft.rows.finish(part.rows);
  if (done) done = draft.fences.finish(part.fences);
  if (done) done = world_.directory.note(saved_, saved_.parts.size(), part);
  if (!done) return done.error();
  return part;
}

Status KeyspaceSaver::read_runs(const Intervals& earlier, const std::vector<ScanRun>& runs,
                                Draft& draft) {
  api::RowWriter writer(api::ExportOptions{});
  std::size_t next = 0;
  for (const ScanRun& run : runs) {
    if (Status kept = draft.keep(std::span(earlier).subspan(next, run.first - next)); !kept)
      return kept;
    next = run.end;
    draft.rows.drop(run.earlier.keys);
    draft.fences.drop(run.earlier.fences);
    const client::KeyInterval keys = keys_of(earlier, run.first, run.end);
    IntervalCutter cutter(keys, draft.intervals);
    const auto take = [&](const client::KeyBound& key, const client::ScannedKey& row) -> Status {
      const SavedSlot record{row.term, row.values.empty() ? 0U : 1U, row.term != 0,
                             row.fence == 0 ? 0U : 1U};
      const Bytes line = row.values.empty() ? Bytes() : writer.line(row);
      cutter.add(key, record, line.size());
      part_keys_read_ += record.keys;
      if (Status added = line.empty() ? Done{} : draft.rows.add(line); !added) return added;
      return row.fence == 0 ? Done{} : draft.fences.add(writer.line(fence_row(row)));
    };
    if (Status read = scan(keys, run.earlier.keys, client::ScanWants::Values, take); !read)
      return read;
    cutter.finish();
  }
  return draft.keep(std::span(earlier).subspan(next));
}

Status KeyspaceSaver::save_sums(const Intervals& intervals,
                                const std::vector<client::SlotSum>& before, Part& part) {
  std::vector<client::SlotSum> after;  // asked for only if it is needed
  std::map<std::uint32_t, Bytes> lines;
  std::size_t first = 0;
  for (std::uint32_t i = 0; i < kPartSlots; ++i) {
    const auto slot = std::span(intervals).subspan(first, end_of_slot(intervals, first) - first);
    first += slot.size();
    if (std::ranges::all_of(slot, &SavedInterval::is_current)) continue;
    part.slots[i] = total_of(slot);
    part.divided.erase(i);
    if (Bytes line = encode_intervals(slot); !line.empty()) lines[i] = std::move(line);
    if (part.slots[i].has_sum || std::ranges::any_of(slot, &SavedInterval::is_current)) continue;
    if (after.empty()) after = sums();
    part.slots[i] = saved_slot(part.slots[i], before[i], after[i]);
  }
  return save_intervals(paths(), std::move(lines), part);
}

Status KeyspaceSaver::scan(const client::KeyInterval& keys, std::uint64_t expected,
                           client::ScanWants wants, const TakeRow& take) {
  client::ScanOptions options;
  options.keyspace = saved_.name;
  options.level = world_.level;
  options.wants = wants;
  options.with_fences = true;
  options.with_terms = wants == client::ScanWants::Values;
  IntervalScan pages(std::move(options), keys, client::partitioner_of(saved_.settings.separator),
                     expected);
  while (true) {
    const auto page = scan_patiently(world_.client, world_.patience, pages.next_page(), waits_);
    has_scan_failed_ = !page;
    if (!page) return page.error();
    if (!page->has_fences)
      return Error{ErrorCode::Unsupported, "a node lists no fences, so upgrade it to 0.6 or later"};
    for (const client::ScannedKey& row : page->rows) {
      const auto key = pages.position_of(row);
      if (Status taken = key ? take(*key, row) : Done{}; !taken) return taken;
    }
    if (!pages.advance(*page)) return Done{};
    world_.show(keys_ + part_keys_read_, std::ldexp(static_cast<double>(page->next), -64));
  }
}

}  // namespace parley::cli::backup
