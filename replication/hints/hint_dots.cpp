#include "replication/hints/hint_dots.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "replication/version/serial_record.h"
#include "replication/version/write_context.h"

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
  return mint_after(last_writes(kept_, request.key), std::move(hinted), request, epochs);
}

Result<MintDecision> HintDots::mint_unkept(MintRequest request, EpochSource& epochs) {
  const std::lock_guard hold(lock_);
  LastWrites& lasts = last_writes(unkept_, request.key);
  // Where the last writer wins, a greater stamp is enough to replace the last write. An attempt
  // that is late or retried may have to lose to it.
  if (request.last_writer && !request.backdated_to && !request.retry && !lasts.empty()) {
    const LastWrite& last = lasts.front();
    request.seen.add({{own_, last.epoch}, last.counter});
    request.last_writer->seen = std::max(request.last_writer->seen, last.stamp);
  }
  // The write replaces all that it has seen, so its set accounts for those dots.
  VersionSet seen;
  for (const auto& [actor, counter] : request.seen.entries()) seen.add_unused_dot({actor, counter});
  return mint_after(lasts, std::move(seen), request, epochs);
}

void HintDots::forget_kept() {
  const std::lock_guard hold(lock_);
  kept_ = Keys();
}

void HintDots::forget_unkept() {
  const std::lock_guard hold(lock_);
  unkept_ = Keys();
}

HintDots::LastWrites& HintDots::last_writes(Keys& all, const storage::RecordKey& key) {
  const std::uint64_t hash = hash64(key.key, key.keyspace);
  if (all.size() >= kMaxKeys && !all.contains(hash)) all.clear();
  return all[hash];
}

Result<MintDecision> HintDots::mint_after(LastWrites& lasts, VersionSet set,
                                          const MintRequest& request, EpochSource& epochs) const {
  auto decision = decide(lasts, std::move(set), request, epochs);
  if (!decision || decision->again) return decision;
  const LastWrite last{decision->dot.actor.epoch, decision->dot.counter, decision->set.stamp()};
  std::erase_if(lasts, [&last](const LastWrite& one) { return one.epoch == last.epoch; });
  if (lasts.size() == kMaxEpochs) lasts.pop_back();
  lasts.insert(lasts.begin(), last);
  return decision;
}

Result<MintDecision> HintDots::decide(const LastWrites& lasts, VersionSet set,
                                      const MintRequest& request, EpochSource& epochs) const {
  const auto condition = set.empty() ? storage::Condition::Missing : storage::Condition::Sound;
  const VersionSet& plain = set.serial() != nullptr ? set.serial()->plain : set;
  for (const LastWrite& last : lasts) {
    const bool has_last_dot = plain.context().counter({own_, last.epoch}) == last.counter;
    if (!has_last_dot) continue;
    HintEpochs allowed(epochs, last.epoch);
    auto decision = decide_mint({condition, set}, request, own_, allowed, limits_);
    if (!decision || decision->again) return decision;
    // No owner may have the write when its writer replaces it, and there an own dot does nothing.
    // So the reply has to cover the dot, which it cannot above a sibling of another writer.
    const Dot& dot = decision->dot;
    if (context_after_write(request.seen, dot, decision->set).vector.covers(dot)) return decision;
  }
  HintEpochs fresh(epochs, std::nullopt);
  return decide_mint({condition, std::move(set)}, request, own_, fresh, limits_);
}

}  // namespace parley::replication
