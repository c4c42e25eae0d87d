#include "storage/compaction/scrub.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/codec.h"

namespace parley::storage {
namespace {

// With longer pauses, a node that restarts daily would never get on.
constexpr Duration kMaxScrubPause = 600s;
constexpr Duration kRotRepairPause = 2s;

}  // namespace

Scrub::Scrub(const StoreContext& context, Manifest& manifest, Flusher& flusher,
             Compactor& compactor, ReportRot report_rot, const std::optional<Bytes>& position)
    : context_(context),
      manifest_(manifest),
      flusher_(flusher),
      compactor_(compactor),
      report_rot_(std::move(report_rot)),
      interval_(context.options.scrub_interval()),
      max_pause_(std::min(kMaxScrubPause, interval_ / 4)),
      saved_(context.loop.now()),
      timer_(context.loop),
      repair_timer_(context.loop),
      bytes_(context.metrics, "store_scrubbed_bytes_total", "Bytes of runs that the scrub read."),
      passes_(context.metrics, "store_scrub_passes_total",
              "Passes over all runs that the scrub completed."),
      rotten_(context.metrics, "store_scrub_damaged_total",
              "Values with a wrong checksum that the scrub found, also replaced ones."),
      jobs_(context, 1, JobQueue::Priority::Low) {
  if (interval_ == Duration{0}) return;
  if (position) {
    ByteReader in(*position);
    const auto number = [&in] { return in.number<std::uint64_t>(); };
    position_ = {number(), number(), number()};
  }
  manifest_.on_changed([this](RangeNumber) { wake(); });
  wake();
}

void Scrub::stop() {
  is_awake_ = true;  // so that nothing wakes it
  timer_.cancel();
  repair_timer_.cancel();
  jobs_.stop();
}

void Scrub::wake() {
  if (manifest_.run_count() == 0 || std::exchange(is_awake_, true)) return;
  timer_.after(max_pause_, [this] { step(); });
}

// nullptr: the pass is over.
RunPtr Scrub::next_run() const {
  RunPtr next;
  for (RangeNumber range = 0; range < kRanges; ++range) {
    for (const RunPtr& run : manifest_.snapshot(range)->runs) {
      const std::uint64_t id = run->info().name.id;
      if (id < position_.id || id > position_.last_id) continue;
      if (id == position_.id && position_.part >= parts_to_check(*run)) continue;
      if (next == nullptr || id < next->info().name.id) next = run;
    }
  }
  return next;
}

void Scrub::begin_pass() {
  if (std::exchange(position_, {}).last_id != 0) passes_.add();
  for (RangeNumber range = 0; range < kRanges; ++range) {
    for (const RunPtr& run : manifest_.snapshot(range)->runs) {
      position_.last_id = std::max(position_.last_id, run->info().name.id);
    }
  }
}

void Scrub::step() {
  if (next_run() == nullptr) begin_pass();
  const RunPtr run = next_run();
  is_awake_ = run != nullptr;
  if (!is_awake_) return;
  const RunName name = run->info().name;
  if (std::exchange(position_.id, name.id) != name.id) position_.part = 0;
  const double share = static_cast<double>(run->info().file_bytes) /
                       static_cast<double>(manifest_.entered_bytes()) /
                       static_cast<double>(parts_to_check(*run));
  const Instant next =
      context_.loop.now() + std::min(max_pause_, std::chrono::ceil<Duration>(interval_ * share));
  const auto check = [this, run, part = position_.part] {
    part_ = check_part(*run, part);
    return true;
  };
  jobs_.add({"scrub", check, [this, name, next](const Status&) {
               checked(name, std::exchange(part_, {}));
               timer_.at(next, [this] { step(); });
             }});
}

void Scrub::checked(const RunName& name, const CheckedPart& part) {
  bytes_.add(part.bytes);
  ++position_.part;
  if (context_.loop.now() - saved_ >= max_pause_) save();
  if (part.has_bad_key_file) {
    context_.log.warn("store.scrub_found_damage",
                      {{"file", name.key_file().path()}, {"values", 0}});
    compactor_.rewrite(name);
  }
  if (part.rotten.empty()) return;
  rotten_.add(part.rotten.size());
  context_.log.warn("store.scrub_found_damage",
                    {{"file", name.path()}, {"values", part.rotten.size()}});
  for (const RottenValue& one : part.rotten) report_rot_(one.key, one.digest);
  reported_.insert(name);
  if (!repair_timer_.pending()) repair_timer_.after(kRotRepairPause, [this] { repair(); });
}

// If the disk is full, a later position is saved.
void Scrub::save() {
  saved_ = context_.loop.now();
  ByteWriter out;
  for (const auto number : {position_.id, position_.part, position_.last_id}) out.number(number);
  context_.write(PutNamed{kName, out.take(), [](const Status&) {}});
}

// A compaction drops a rotten entry only if the record that replaces it is in a run, so the flush
// comes first. If the pauses are too short for that, the entry stays and reads as damaged.
void Scrub::repair() {
  for (const RunName& name : flushed_) compactor_.rewrite(name);
  flushed_ = std::exchange(reported_, {});
  for (const RunName& name : flushed_) flusher_.flush(name.range);
  if (!flushed_.empty()) repair_timer_.after(kRotRepairPause, [this] { repair(); });
}

}  // namespace parley::storage
