#include "storage/compaction/ballast.h"

#include <algorithm>
#include <utility>

namespace parley::storage {
namespace {

constexpr Duration kBallastInterval = 1s, kBallastFailurePause = 60s;
constexpr std::int64_t kMaxBallastGrowth = 256_MiB;  // at a time, since loans wait meanwhile

}  // namespace

void Ballast::Loan::cover(std::uint64_t file_bytes) {
  const std::int64_t more = static_cast<std::int64_t>(file_bytes) - bytes_;
  if (more <= 0 || !(is_eager_ || ballast_.room_.look().needs_ballast())) return;
  bytes_ += more;
  ballast_.lent_ += more;
  if (ballast_.bytes_ == 0) return;
  BallastFile& file = ballast_.file_;
  ballast_.change_file([&] { file.resize(file.bytes() - std::min(more, file.bytes())); });
}

Ballast::Ballast(const StoreContext& context, const std::string& directory, Manifest& manifest,
                 DiskRoom& room, std::function<BallastSize()> wanted)
    : context_(context),
      manifest_(manifest),
      room_(room),
      wanted_(std::move(wanted)),
      reserve_(context.options.min_free_bytes()),
      step_(static_cast<std::int64_t>(std::clamp<std::uint64_t>(reserve_ / 32, 16_KiB, 2_MiB))),
      file_(context.settings, directory),
      bytes_(file_.bytes()),
      timer_(context.loop),
      gauge_(context.metrics, "store_ballast_bytes",
             "Disk space that the file parley.ballast holds for compactions.",
             [this] { return static_cast<double>(bytes_); }),
      jobs_(context, 1, JobQueue::Priority::Normal) {
  room_.resize_ballast([this] { return file_.bytes(); });
  room_.on_none([this] {
    if (bytes_ + lent_ > 0) context_.post([this] { probe(); });
  });
  manifest.on_file_deleted([this] { check(); });
  check_later();
}

void Ballast::stop() {
  is_stopped_ = true;
  timer_.cancel();
  jobs_.stop();
}

bool Ballast::is_needless() const {
  return is_stopped_ || (bytes_ == 0 && !has_quota_ &&
                         manifest_.entered_bytes() <= BallastSize::needless_up_to(reserve_));
}

void Ballast::check_later() {
  if (!timer_.pending() && !is_needless()) timer_.after(kBallastInterval, [this] { check(); });
}

void Ballast::probe() {
  is_probe_due_ = !is_needless();
  check();
}

void Ballast::check() {
  if (is_needless()) return;
  if (is_adjusting_ || context_.loop.now() < paused_until_) return check_later();
  const BallastSize wanted = wanted_();
  const auto max_bytes = static_cast<std::int64_t>(wanted.bytes);
  // Files that are about to be deleted hold their room until then.
  const std::int64_t target = max_bytes - static_cast<std::int64_t>(manifest_.discarded_bytes());
  const bool probes = is_probe_due_ || has_quota_;
  const std::int64_t held = bytes_;
  const bool shrinks =
      held > (max_bytes == 0 ? 0 : max_bytes + step_) || file_.left_of(held) < held;
  // Nobody says when other programs take room or give it back.
  if (probes || wanted.is_capped || bytes_ + step_ <= max_bytes) check_later();
  if (probes ? lent_ > 0 : !shrinks && bytes_ + step_ > target - lent_) return;
  is_probe_due_ = false;
  is_adjusting_ = true;
  const auto step = [=, this] {
    change_file([&] { adjust(max_bytes, target, probes); });
    return true;
  };
  jobs_.add({"resize the ballast", step,
             [this, before = bytes_.load()](const Status&) { adjusted(bytes_ != before); }});
}

void Ballast::adjusted(bool has_changed) {
  is_adjusting_ = false;
  const Instant now = context_.loop.now();
  if (has_quota_) paused_until_ = now + kBallastInterval / 2;
  if (has_failed_.exchange(false)) paused_until_ = now + kBallastFailurePause;
  has_changed ? check() : check_later();
}

void Ballast::change_file(const std::function<void()>& change) {
  const std::lock_guard lock(mutex_);
  room_.resize_ballast([&] {
    try {
      file_.refresh();
      change();
    } catch (const SqliteError& error) {
      has_failed_ = true;
      has_quota_ = false;
      room_.set_max_free(INT64_MAX);
      if (!std::exchange(has_warned_, true))
        context_.log.warn("store.no_ballast", {{"error", error.text}});
    }
    return bytes_ = file_.bytes();
  });
}

// It grows up to `target`, and shrinks down to `max_bytes`.
void Ballast::adjust(std::int64_t max_bytes, std::int64_t target, bool probes) {
  const DiskBudget disk = room_.look();
  const std::int64_t before = file_.bytes(), lent = lent_, spared = disk.spared_by_ballast();
  const std::int64_t fitting = before + room_.system_free() - spared - lent;
  std::int64_t bytes = std::max(std::min(before, max_bytes),
                                std::min({target - lent, fitting, before + kMaxBallastGrowth}));
  const bool is_refused = !grow_towards(probes ? std::min(disk.ample_bytes(), fitting) : bytes);
  const std::int64_t found = file_.bytes();
  if (is_refused) bytes = std::clamp<std::int64_t>(found - spared, 0, bytes);
  file_.resize(bytes);
  has_quota_ = is_refused;
  // With less than that, deletes would not even be tried.
  room_.set_max_free(is_refused ? std::max(found - bytes, spared) : INT64_MAX);
}

// False: it has taken all that there is.
bool Ballast::grow_towards(std::int64_t bytes) {
  for (std::int64_t step = bytes - file_.bytes(); file_.bytes() < bytes;) {
    if (file_.resize(std::min(bytes, file_.bytes() + step))) continue;
    if (step <= step_ / 4) return false;
    step /= 2;
  }
  return true;
}

}  // namespace parley::storage
