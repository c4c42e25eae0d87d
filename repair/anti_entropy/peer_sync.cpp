#include "repair/anti_entropy/peer_sync.h"

#include <utility>
#include "membership/layout/layout.h"

namespace parley::repair {
namespace {

// Whoever gains a slot takes it from the earlier owners, so no write has fewer copies afterwards.
// Whether the other owners have to catch up is decided in membership/layout/change_progress.h.
std::function<bool(Slot)> needed_slots(const membership::View& view,
                                       const membership::KeyspaceRecord& keyspace) {
  if (view.change == nullptr) return nullptr;
  const ring::Factors factor = keyspace.before().factors;
  return [change = view.change, self = view.self, factor](Slot slot) {
    return !change->before().owns(self, slot, factor);
  };
}

}  // namespace

PeerSync::PeerSync(const RepairWorld& world, SlotIndex& index, SharedCache& cache,
                   const membership::View& view, const SyncPeer& peer,
                   std::function<void(SyncOutcome)> done)
    : world_(world),
      index_(index),
      next_keyspace_(view.layout->next_keyspace_number),
      done_(std::move(done)) {
  total_.equal = total_.took_all = total_.took_needed = total_.took_deletes = true;
  for (const membership::KeyspaceRecord& keyspace : view.keyspaces) {
    Part part{cache.get(view, keyspace.number, peer.node), peer};
    if (part.shared->empty()) continue;
    part.peer.keyspace = keyspace.id;
    part.peer.partitioner = keyspace.partitioner;
    if (!peer.eager) part.peer.is_needed = needed_slots(view, keyspace);
    parts_.push_back(std::move(part));
  }
}

void PeerSync::start() {
  const Part& part = parts_.at(next_++);
  run_ = std::make_unique<SyncRun>(world_, index_, part.shared, part.peer,
                                   [this](const SyncOutcome& outcome) { on_ended(outcome); });
  run_->start();
}

void PeerSync::add(const SyncOutcome& outcome) {
  total_.equal = total_.equal && outcome.equal;
  total_.took_all = total_.took_all && outcome.took_all;
  total_.took_needed = total_.took_needed && outcome.took_needed;
  total_.took_deletes = total_.took_deletes && outcome.took_deletes;
  total_.is_incomplete = total_.is_incomplete || outcome.is_incomplete;
  total_.pulled += outcome.pulled;
  total_.pushed += outcome.pushed;
  total_.damaged_there += outcome.damaged_there;
  if (outcome.error) total_.error = outcome.error;
}

void PeerSync::on_ended(const SyncOutcome& outcome) {
  const auto view = world_.view();
  const bool is_erased =
      next_ > 1 && view != nullptr && view->keyspace(parts_[next_ - 1].peer.keyspace) == nullptr;
  if (!is_erased) add(outcome);
  if (next_ == 1 && outcome.next_keyspace > next_keyspace_) {
    add({.error = Error{ErrorCode::WrongRing, "the peer knows a newer keyspace"}});
  }
  if ((outcome.went_through || is_erased) && next_ < parts_.size()) return start();
  std::exchange(done_, nullptr)(total_);
}

}  // namespace parley::repair
