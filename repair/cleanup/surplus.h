// Surplus: gives back the disk space of what this node owned before the ring changed. A driver.
//
// Nothing is erased that might be missed:
// - It works only while nobody joins or leaves, so no owner of before can be asked to count again.
// - A page of records at a time, from slots with the same owners: each of these lists its own, and
//   is given what it lacks. A record goes when all owners have it durably, and only if it is still
//   the one that they were asked about. Only the owners in this data centre are asked, unless it
//   has none.
// - Whoever comes to own the slot again fetches all of it first, as any node does (ring/change.h).
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "base/lifetime.h"
#include "repair/anti_entropy/slot_index.h"
#include "repair/copy_store.h"
#include "repair/repair.h"
#include "repair/sync_codec.h"
#include "repair/world.h"

namespace parley::repair {

class Surplus {
 public:
  Surplus(const RepairWorld& world, SlotIndex& index, CopySender& sender);

  void start();
  void view_changed();
  // Whether this node may have records that it does not own. If so, the next pass begins now.
  bool hurry();
  // The latest failure of an owner, until a whole pass has had none.
  const std::optional<CleanupFailure>& failure() const { return failure_; }

 private:
  // The records under way. Whoever answers after its end finds nobody.
  struct Page {
    storage::KeyspaceNumber keyspace = 0;
    Partitioner partitioner;
    std::vector<Slot> slots;  // they have the same owners
    bool is_remote = false;   // these are in other data centres
    std::size_t max_keys = 0;
    Bytes from;  // the last key before it; empty: it is the first page
    std::vector<storage::ListedKey> keys;
    bool last = false;                     // of the slots
    std::vector<bool> stays;               // by key: not all owners have it
    std::vector<NodeId> owners;            // still to be asked; the last one is being asked
    std::map<Bytes, std::uint64_t> there;  // what that one has listed
    Bytes after;                           // and how far
    std::vector<std::size_t> lacks;        // what it is still to be given, by key
    runtime::WorkToken work;
    Lifetime alive;
  };

  // May records be erased now?
  bool is_quiet(const membership::View& view) const;
  void look();
  std::vector<Slot> take_slots(const membership::View& view, std::size_t first);
  // Slots are counted through all keyspaces.
  std::optional<std::size_t> next_slot(std::size_t from) const;
  void list(const membership::View& view, storage::KeyspaceNumber keyspace, std::vector<Slot> slots,
            Bytes after);
  void begin_owner();
  void ask_owner();
  void on_listed(const Result<ListReply>& theirs);
  void give();
  void send(std::vector<FetchedCopy> copies);
  void erase();
  void next_page();
  void when_paced();
  void owner_failed(std::string reason);
  void give_up();

  const RepairWorld& world_;
  SlotIndex& index_;
  CopySender& sender_;
  bool started_ = false;
  std::uint64_t catalog_ = 0;
  std::uint64_t ring_ = 0;                                          // membership::stage_of()
  std::vector<std::pair<storage::KeyspaceNumber, SlotSet>> owned_;  // under it
  std::size_t at_ = 0;       // the first slot that this pass has not seen
  bool is_hurried_ = false;  // the disk was short of room during this pass
  bool has_erased_ = false;  // in this pass
  bool has_failed_ = false;  // in this pass
  std::optional<CleanupFailure> failure_;
  std::unique_ptr<Page> page_;
  runtime::CallHandle call_;
  runtime::Pacer::Job pace_;
  runtime::Timer timer_;
  Counter erased_;
};

}  // namespace parley::repair
