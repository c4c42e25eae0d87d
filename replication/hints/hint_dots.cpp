#include "replication/hints/hint_dots.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "replication/version/serial_record.h"

namespace parley::replication {
namespace {

// Lets a mint continue at most one epoch.
class HintEpochs final : public EpochSource {
 public:
  HintEpochs(EpochSource& fresh, std::optional<std::uint64_t> continued) : fresh_(fresh) {
    if (continued) bounds_ = {.floor = draw_of(*continued), .next = draw_of(*continued) + 1};
  }
  EpochBounds bounds() const override { return bounds_; }
  std::optional<std::uint64_t> draw() override { return fresh_.draw(); }

 private:
  EpochSource& fresh_;
  EpochBounds bounds_;
};

}  // namespace

Result<MintDecision> HintDots::mint(VersionSet hinted, const MintRequest& request,
                                    EpochSource& epochs) {
  const std::lock_guard hold(lock_);
  return mint_after(last_write(kept_, request.key), std::move(hinted), request, epochs);
}

Result<MintDecision> HintDots::mint_unkept(MintRequest request, EpochSource& epochs) {
  const std::lock_guard hold(lock_);
  LastWrite& last = last_write(unkept_, request.key);
  // Where the last writer wins, a greater stamp is enough to replace the last write. An attempt
  // that is late or retried may have to lose to it.
  if (request.last_writer && !request.backdated_to && !request.retry) {
    request.seen.add({{own_, last.epoch}, last.counter});
    request.last_writer->seen = std::max(request.last_writer->seen, last.stamp);
  }
  // The write replaces all that it has seen, so its set accounts for those dots.
  VersionSet seen;
  for (const auto& [actor, counter] : request.seen.entries()) seen.add_unused_dot({actor, counter});
  return mint_after(last, std::move(seen), request, epochs);
}

HintDots::LastWrite& HintDots::last_write(LastWrites& all, const storage::RecordKey& key) {
  const std::uint64_t hash = hash64(key.key, key.keyspace);
  if (all.size() >= kMaxKeys && !all.contains(hash)) all.clear();
  return all[hash];
}

Result<MintDecision> HintDots::mint_after(LastWrite& last, VersionSet set,
                                          const MintRequest& request, EpochSource& epochs) const {
  const VersionSet& plain = set.serial() != nullptr ? set.serial()->plain : set;
  const bool has_last_dot = plain.context().counter({own_, last.epoch}) == last.counter;
  HintEpochs allowed(epochs,
                     last.counter > 0 && has_last_dot ? std::optional(last.epoch) : std::nullopt);
  const auto condition = set.empty() ? storage::Condition::Missing : storage::Condition::Sound;
  auto decision = decide_mint({condition, std::move(set)}, request, own_, allowed, limits_);
  if (decision && !decision->again)
    last = {decision->dot.actor.epoch, decision->dot.counter, decision->set.stamp()};
  return decision;
}

}  // namespace parley::replication
