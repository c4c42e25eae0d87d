#include "node/store_state_keeper.h"

#include <utility>

namespace parley::node {
namespace {

constexpr Duration kRetryAfter = 200ms;

}  // namespace

std::optional<Bytes> StoreStateKeeper::stored() const { return store_.named(name_); }

Status keep_exclusion(membership::GossiperStart& start, StoreStateKeeper& keeper) {
  const auto stored = membership::Exclusion::decode(keeper.stored());
  if (!stored) return stored.error();
  start.exclusion = *stored;
  start.save_exclusion = [&keeper](const membership::Exclusion& exclusion,
                                   std::function<void()> done) {
    keeper.save(exclusion.encode(), std::move(done));
  };
  return Done{};
}

void StoreStateKeeper::save(Bytes state, std::function<void()> done) {
  newest_ = std::move(state);
  waiting_.push_back(std::move(done));
  if (!writing_ && !retry_.pending()) write();
}

void StoreStateKeeper::flush() {
  if (newest_) store_.put_named(name_, *newest_, [](const Status&) {});
}

void StoreStateKeeper::write() {
  writing_ = true;
  const Bytes state = *std::exchange(newest_, std::nullopt);
  Waiting waiting = std::exchange(waiting_, {});
  store_.put_named(name_, state, lifetime_.guard([this, state, waiting](const Result<Done>& saved) {
    writing_ = false;
    if (saved.ok()) {
      for (const auto& done : waiting) done();
    } else {
      log_.warn("journal.retry", {{"reason", saved.error().message}});
      if (!newest_) newest_ = state;
      waiting_.insert(waiting_.begin(), waiting.begin(), waiting.end());
      return retry_.after(kRetryAfter, [this] { write(); });
    }
    if (newest_ && !writing_) write();
  }));
}

}  // namespace parley::node
