// The loop's side of the records: answers what memory knows, decides updates, hands what they
// changed to the writer, and sees to it that the table follows.
//
// An update needs the record as it is. If neither memory nor a glance at the table tells it, the
// reader is asked, and this update and all later ones of the record wait. Other records do not.
// Only replace() needs no more than the record's digest.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/metric.h"
#include "runtime/loop.h"
#include "storage/disk/disk_room.h"
#include "storage/memtable/fold_plan.h"
#include "storage/memtable/record_memory.h"
#include "storage/sqlite/sqlite_reader.h"
#include "storage/write_request.h"

namespace parley::storage {

Error queue_full();

class RecordKeeper {
 public:
  struct Limits {
    std::size_t updates_most = 0;  // that are not answered yet
    std::size_t bytes_most = 0;    // of these
    std::size_t reads_most = 0;
    std::uint64_t memory_bytes = 0;
  };
  struct World {
    std::function<void(runtime::Task)> post;  // a later turn of the loop
    // Never refused, in order; with the bytes that it keeps in memory.
    std::function<void(WriteRequest, std::size_t)> write;
    std::function<std::size_t()> writes;    // that wait for the writer
    std::function<void(ReadRequest)> read;  // a full queue answers Overloaded
    // The table's record, if that can be had at once.
    std::function<std::optional<Found>(const RecordKey&)> glance;
    std::function<void()> undone;       // Store::undone goes up
    std::shared_ptr<const bool> alive;  // false once the store is gone
  };

  // `memory` as the journal left it.
  RecordKeeper(RecordMemory memory, const FoldMarks& marks, FoldPlan::Moment journal, Limits limits,
               DiskRoom& room, Counter& refused, World world);

  void observe(RecordObserver* observer) { observer_ = observer; }
  const RecordMemory& memory() const { return memory_; }
  RecordMemory& memory() { return memory_; }
  const Limits& limits() const { return limits_; }
  // While the store is idle, everything is flushed.
  void set_idle(bool is_idle);
  bool is_flushed() const { return plan_.is_flushed() && trim_to_ == 0; }
  bool has_uncommitted() const { return uncommitted_bytes_ > 0; }
  DiskBudget budget() { return room_.look(uncommitted_bytes_, memory_.growing_bytes()); }
  bool has_heavy_fold() const { return plan_.is_heavy(fold_pressure()); }
  // What can be known at once; nullptr: the reader would have to be asked. Valid until the
  // next call of anything here, or the end of this turn.
  const Found* known(const RecordKey& key);
  void expect(Token token) { memory_.expect(token); }
  void get(const RecordKey& key, Completion<Found> done);
  void update(RecordKey key, Decide decide, Durability durability, Completion<Updated> done);
  std::uint64_t known_digest(const RecordKey& key);
  void replace(const RecordKey& key, std::uint64_t digest, Bytes value, Durability durability,
               Completion<Updated> done);
  void after_commits(const std::function<void()>& done);
  void list_slot(KeyspaceNumber keyspace, Slot slot, std::optional<RecordKey> after,
                 std::size_t limit, Completion<std::vector<ListedKey>> done);
  void list_records(KeyspaceNumber keyspace, std::optional<RecordKey> after, std::size_t limit,
                    std::size_t bytes_limit, DetailOf detail,
                    Completion<std::vector<ListedRecord>> done);

  void take_page(const SurveyPage& page);
  Survey& survey() { return memory_.survey(); }

  // --- what the writer did, in its order ---
  // Appended records are durable: what changed becomes visible, and observers are told. False if
  // one of them ended the store.
  bool commit(std::size_t records);
  // ... and the answers to them, later. False as above.
  bool answer(std::size_t records);
  void marked(const RecordMarked& row);
  // The disk was full: everything that is not durable is undone.
  void undo();
  // After each group: goes on with the fold if there is one to do.
  void wrote(std::uint64_t commits, std::size_t journal_bytes);

  // Decides all that waits, asking `read` for the records that it needs; then nothing more.
  void finish(const std::function<Result<Found>(const RecordKey&)>& read);

 private:
  struct Update {
    RecordKey key;
    Decide decide;
    Durability durability;
    Completion<Updated> done;
    std::size_t bytes;
  };
  // For the reader to bring a record.
  struct Waiting {
    std::vector<Completion<Found>> reads;
    std::vector<Update> updates;
  };
  using Loading = std::map<RecordKey, Waiting>;
  // Decided, and on its way to the disk.
  struct Pending {
    Version version;  // none: nothing changed
    Token token = 0;  // of the version
    Updated updated;
    Completion<Updated> done;  // empty: answered before, or nobody asked
    std::size_t bytes = 0;
  };
  struct Slice : RecordMemory::Slice {
    std::optional<FoldPlan::Moment> taken;  // nullopt: the fold stays where it is
  };
  struct SlotListing;
  struct RecordListing;

  RecordMemory::Place glance(const RecordKey& key);
  const Version* committed(const RecordKey& key);
  void get_unread(const RecordKey& key, Completion<Found> done);
  Waiting& load(const RecordKey& key);
  void loaded(Loading::iterator at, Result<Found> found);
  RecordMemory::Place learn(const RecordKey& key, Found found);
  void mark(const RecordKey& key);
  void tell_of_damage(const RecordKey& key);
  void decide(Update update, RecordMemory::Place place);
  void refuse(Update update, const Error& error);
  void append(Pending pending);
  void prefetch(std::size_t records);
  void refuse_for_room(Update update);
  bool overloaded(std::size_t bytes) const;
  std::uint64_t fold_pressure() const;  // in bytes, as FoldPlan takes them
  void fold();
  void wrote_slice(const Slice& slice, const Result<bool>& more);
  template <typename T>
  bool refuse_read(const Completion<T>& done);  // and say so, or count it
  void go_on(const std::shared_ptr<SlotListing>& listing);
  void go_on(const std::shared_ptr<RecordListing>& listing);
  template <typename Listing, typename T>
  void end(Listing& listing, Result<T> result);

  RecordMemory memory_;
  const Limits limits_;
  DiskRoom& room_;
  Counter& refused_;
  const World world_;
  RecordObserver* observer_ = nullptr;
  Found shown_;  // a small record, to the last one who asked

  Loading loading_;
  std::size_t reads_ = 0;    // that wait for the reader
  std::size_t updates_ = 0;  // that wait for it
  std::deque<Pending> pending_;
  std::size_t committed_ = 0;          // of these from the front: durable, and not answered yet
  std::size_t bytes_ = 0;              // of both
  std::size_t uncommitted_bytes_ = 0;  // that are on their way to the journal
  std::uint64_t era_ = 1;
  bool finished_ = false;

  FoldPlan plan_;
  std::optional<RecordKey> freed_to_;  // by slices that only make room
  std::uint64_t trim_to_ = 0;          // the journal is not needed up to there; 0: it is trimmed
  bool marks_moved_ = false;           // since they were stored
  bool at_work_ = false;               // a slice is with the writer
};

template <typename T>
bool RecordKeeper::refuse_read(const Completion<T>& done) {
  if (reads_ < limits_.reads_most && !finished_) {
    ++reads_;
    return false;
  }
  world_.post([done] { done(queue_full()); });
  return true;
}

}  // namespace parley::storage
