// StateSaver: writes membership's state to disk, and knows what is there.
//
// One save is under way at a time, and whatever changes meanwhile goes into the next one together.
// That matters because the state is as long as the cluster is large, and a start learns something
// of every member. Each change asks for a save in the turn that makes it, so the last save that was
// asked for holds all changes.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "base/lifetime.h"
#include "membership/driver/local_member.h"
#include "membership/records/record_exchange.h"

namespace parley::membership {

class StateSaver {
 public:
  // `snapshot` gives the state as it is at that moment.
  StateSaver(runtime::Loop& loop, StateKeeper& keeper, const LocalMember& local,
             const RecordExchange& exchange, std::function<SavedState()> snapshot);

  void save(std::function<void()> done = [] {});
  // Without a change, `done` only waits for the saves that were asked for, and may come at once.
  void save_if(bool changed, const std::function<void()>& done);
  // Saves that this node is a member, before it acts as one.
  void save_as_member(std::function<void()> done);

  // How many commits the others have is news all the time. So these marks are saved now and then,
  // until stop(), and whenever one may be final: a node ends before its disk is put back.
  void keep_saving_marks();
  void save_marks();
  void set_saved_boots(KnownBoots boots) { saved_boots_ = std::move(boots); }
  // Gives the keeper all that is unsaved, without waiting for the save under way.
  void flush();
  void stop() { marks_timer_.cancel(); }

  bool is_saving() const { return !saving_.empty(); }
  // The disk has the present ring, in the present step of its change.
  bool has_saved_ring() const { return saved_ring_ == ring_step(); }
  // The commits of this disk: those of the store, and the votes.
  std::uint64_t commits() const { return keeper_.commits() + saved_votes_; }

 private:
  std::uint64_t ring_step() const;
  bool has_unsaved_marks() const { return exchange_.known_boots() != saved_boots_; }
  void save_now();

  StateKeeper& keeper_;
  const LocalMember& local_;
  const RecordExchange& exchange_;
  const std::function<SavedState()> snapshot_;

  // Who waits for the save under way, and who for the one after it.
  std::vector<std::function<void()>> saving_, to_save_;
  KnownBoots saved_boots_;
  std::uint64_t saved_ring_ = 0;
  std::uint64_t saved_votes_;
  runtime::Timer marks_timer_;
  Lifetime lifetime_;
};

}  // namespace parley::membership
