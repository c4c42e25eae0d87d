// Admits updates and decides them. An update is admitted if the queues have room, is decided once
// the memtable has its record, and goes to the journal if the disk has room for its purpose. Only
// replace() needs no more than the record's digest. Loop only.
#pragma once

#include <functional>

#include "storage/flush/flusher.h"
#include "storage/records/commit_queue.h"
#include "storage/records/record_loader.h"

namespace parley::storage {

class RecordUpdater {
 public:
  struct World {
    Memtable& memtable;
    RecordLoader& loader;
    CommitQueue& commits;
    Flusher& flusher;
    Counter& refused;
    std::function<DiskBudget()> budget;
    std::function<std::size_t()> queued_writes;  // that wait for the writer, named values included
  };
  RecordUpdater(const StoreContext& context, World world);

  // As in Store.
  void update(const RecordKey& key, Decide decide, Durability durability, Completion<Updated> done);
  void replace(const RecordKey& key, std::uint64_t digest, Bytes value, Durability durability,
               Completion<Updated> done);
  // No further update is admitted.
  void finish() { is_finished_ = true; }

 private:
  struct Update {
    Decide decide;
    Durability durability;
    Completion<Updated> done;
    std::size_t bytes;
  };

  std::size_t held_bytes() const { return waiting_bytes_ + world_.commits.held_bytes(); }
  bool is_overloaded(std::size_t bytes) const;
  void loaded(Update update, const Result<Memtable::Place>& place);
  void decide(Update update, Memtable::Place place);
  void submit(Update update, Memtable::Place place, std::optional<Bytes> value);
  void refuse(Update update, const Error& error) const;
  void refuse_for_room(Update update);

  const StoreContext& context_;
  const World world_;
  const std::size_t max_updates_, max_bytes_;    // that are not answered yet
  std::size_t waiting_ = 0, waiting_bytes_ = 0;  // for their records
  Found current_;                                // a small record, while it is decided upon
  bool has_had_room_ = false;                    // since the last refusal
  bool is_finished_ = false;
};

}  // namespace parley::storage
