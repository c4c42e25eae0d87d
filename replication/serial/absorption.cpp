#include "replication/serial/absorption.h"

#include <algorithm>

#include "replication/version/batch_dot.h"
#include "replication/version/expiry.h"
#include "replication/version/replaces_all.h"
#include "replication/version/retry_log.h"
#include "replication/version/serial_record.h"

namespace parley::replication {
namespace {

// The context before the first loss. Commands keep the stamp, and a leader's put raises it.
std::optional<VersionVector> context_before_losses(const VersionSet& proposed,
                                                   const ResultLog& log) {
  auto before = decode_context(log.losses());
  if (!before || before->stamp != proposed.stamp()) return std::nullopt;
  return std::move(before->vector);
}

void absorb_by_stamp(VersionSet& proposed, ResultLog& log, const VersionSet& plain) {
  const Dot shown = proposed.siblings().front().dot;
  const VersionVector before = context_before_losses(proposed, log).value_or(proposed.context());
  proposed.merge(plain);
  const bool has_lost = proposed.siblings().front().dot == shown && proposed.context() != before;
  log.set_losses(has_lost ? encode_context({before, proposed.stamp()}) : Bytes());
}

// Commands have given the value that the batch has read a new version, and kept its expiry.
void apply_batch_touch(VersionSet& proposed, const VersionSet& plain, const LeaderTime& time) {
  const Stamp touched = plain.context().counter(batch_touch_actor());
  if (touched <= proposed.context().counter(batch_touch_actor())) return;
  const auto touch = std::ranges::find_if(plain.siblings(), [touched](const Sibling& one) {
    const ExpiryItem item = expiry_item(one);
    return item.touched == touched && (!one.tombstone || item.expires != kNoExpiry);
  });
  const auto is_of_later_command = [&](const Sibling& one) {
    return one.dot.actor == serial_actor() && one.op.is_nil() && !plain.context().covers(one.dot);
  };
  if (touch != plain.siblings().end() &&
      std::ranges::all_of(proposed.siblings(), is_of_later_command))
    touch_values(proposed, expiry_item(*touch).expires,
                 time.is_confirmed() ? time.now() : WallTime{1}, time.mark());
}

void apply_batch_write(VersionSet& proposed, const VersionSet& plain) {
  const auto batch = std::ranges::find_if(plain.siblings(), [&](const Sibling& one) {
    return one.dot.actor == batch_actor() && !proposed.context().covers(one.dot);
  });
  if (batch == plain.siblings().end()) return;
  VersionVector by_leaders;
  by_leaders.add({serial_actor(), proposed.context().counter(serial_actor())});
  VersionSet replacing;
  replacing.write(by_leaders, *batch);
  proposed.merge(replacing);
}

// A proposal without a value may be new or purged, and then readers may know the plain siblings.
void apply_replace_all(VersionSet& proposed, const ResultLog& log, const VersionSet& plain,
                       const LeaderTime& time) {
  const auto is_value = [&](const Sibling& one) { return outlives(one, time.to_drop()); };
  const RetryLog* retries = proposed.context().retries();
  const auto write = std::ranges::find_if(plain.siblings(), [&](const Sibling& one) {
    const bool is_repeated = log.has(one.op) || (retries != nullptr && !retries->of(one).empty()) ||
                             std::ranges::count(proposed.siblings(), one.op, &Sibling::op) > 0;
    return time.now() < replaces_until(one) && !proposed.context().covers(one.dot) && !is_repeated;
  });
  if (write == plain.siblings().end() || std::ranges::none_of(proposed.siblings(), is_value))
    return;
  const VersionVector seen = proposed.context();
  proposed.write(seen, *write);
  for (const Sibling& other : plain.siblings()) proposed.add_unused_dot(other.dot);
  // Its other attempts stay, or the retry log would take the whole write for replaced.
  std::vector<Sibling> attempts;
  for (const Sibling& other : plain.siblings()) {
    if (!other.op.is_nil() && other.op == write->op && !seen.covers(other.dot))
      attempts.push_back(other);
  }
  proposed.put_back(std::move(attempts));
}

}  // namespace

void absorb_plain(VersionSet& proposed, ResultLog& log, const VersionSet& plain,
                  const LeaderTime& time) {
  apply_batch_touch(proposed, plain, time);
  if (proposed.stamp() != 0) return absorb_by_stamp(proposed, log, plain);
  apply_replace_all(proposed, log, plain, time);
  apply_batch_write(proposed, plain);
  proposed.merge(plain);
}

bool is_outstamped(const Dot& dot, const VersionSet& proposed, const ResultLog& log) {
  const auto before = context_before_losses(proposed, log);
  return before && !before->covers(dot);
}

}  // namespace parley::replication
