// The drivers of both sides of a descent (descent.h): they ask their stores for splits, sums and
// keys. Completions come in a later turn, with the errors of the store or of the peer.
#pragma once

#include "repair/anti_entropy/descent.h"
#include "repair/local_copies.h"

namespace parley::repair {

// `alive` is as in local_copies.h.
void answer_intervals(storage::Store& store, const Lifetime& alive, TokenOf token_of,
                      IntervalRequest request, storage::Completion<IntervalReply> done);

// One call at a time. A completion may destroy it, and after an error it is of no more use.
class DescentRun {
 public:
  using AskPeer = std::function<void(const IntervalRequest&, storage::Completion<IntervalReply>)>;

  DescentRun(storage::Store& store, SlotIndex& index, storage::KeyspaceNumber keyspace,
             const Descent::Settings& settings, AskPeer ask_peer);

  // Of the `slots` that differ, those in `on_both` have records on both nodes. Both are ascending
  // and not empty. False: none of the latter is large, and the slots are better listed.
  void start(std::vector<Slot> slots, const std::vector<Slot>& on_both,
             storage::Completion<bool> done);
  bool ended() const { return descent_.ended() && unlisted_.empty(); }
  // The next differences, if any: no more than a page of each side.
  void next(storage::Completion<std::vector<KeyDifference>> done);

 private:
  void split(const Descent::Split& order, storage::Completion<Descent::Parts> done);
  void on_reply(const Result<IntervalReply>& reply);
  void list_mine();
  void on_listed(const Result<ListReply>& mine);
  void give(Result<std::vector<KeyDifference>> differences);

  storage::Store& store_;
  SlotIndex& index_;
  const storage::KeyspaceNumber keyspace_;
  const Descent::Settings settings_;
  const AskPeer ask_peer_;
  Descent descent_;
  std::vector<std::pair<Slot, std::uint32_t>> changes_;  // SlotIndex::slot_changes at the start
  std::vector<storage::KeyInterval> unlisted_;           // here; the peer has listed them
  KeyJoin join_{settings_.token_of};
  storage::Completion<std::vector<KeyDifference>> done_;
  Lifetime alive_;
};

}  // namespace parley::repair
