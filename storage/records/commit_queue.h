// The updates that are decided and on their way to the journal, in order. When the writer has made
// them durable, they become visible, the observer is told, and then they are answered. Loop only.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "storage/memtable/memtable.h"
#include "storage/store_context.h"

namespace parley::storage {

class CommitQueue {
 public:
  // Never refused, in order; with the bytes that the request keeps in memory.
  using Write = std::function<void(WriteRequest&&, std::size_t)>;
  struct Reply {
    Completion<Updated> done;  // empty: it was given before
    Updated updated = {};
    std::size_t bytes = 0;  // that a client's update holds until then
  };

  CommitQueue(const StoreContext& context, Memtable& memtable, Inventory& inventory,
              Counter& refused, Write write)
      : alive_(context.alive),
        memtable_(memtable),
        inventory_(inventory),
        refused_(refused),
        write_(std::move(write)) {}

  // A compaction may meet rot before there is an observer, which then hears of the marks here.
  void observe(RecordObserver* observer);
  RecordObserver* observer() const { return observer_; }
  // The damage marker bounds them.
  std::size_t unobserved_marks() const { return unobserved_marks_.size(); }

  void add_change(Memtable::Place place, Version version, Reply reply);
  // Nothing has changed, but the reply waits for all that came before it.
  void add_reply(Reply reply);
  void after_commits(const std::function<void()>& done);  // as in Store

  // --- what the writer did, in its order; false: the store was destroyed meanwhile ---
  bool commit(std::size_t updates, std::uint64_t commit);
  bool answer(std::size_t updates);
  // The disk was full: everything that is not durable is undone.
  bool undo();

  std::size_t size() const { return pending_.size(); }
  std::size_t held_bytes() const { return held_bytes_; }
  // That the journal is yet to get.
  std::size_t uncommitted_bytes() const { return uncommitted_bytes_; }
  std::uint64_t undone() const { return undone_; }  // as in Store
  void count_undone() { ++undone_; }

 private:
  struct Pending {
    Reply reply;
    Version version = {};  // none: nothing changed
    Token token = 0;
    std::uint64_t position = 0;  // of its record when it was decided
    std::uint64_t digest_before = 0;
  };

  void prefetch(std::size_t updates);

  const std::shared_ptr<const bool> alive_;
  Memtable& memtable_;
  Inventory& inventory_;
  Counter& refused_;
  const Write write_;
  RecordObserver* observer_ = nullptr;
  std::vector<std::pair<RecordKey, std::uint64_t>> unobserved_marks_;  // with the digest before

  std::deque<Pending> pending_;
  std::size_t committed_ = 0;  // of these from the front: durable, and not answered yet
  std::size_t held_bytes_ = 0, uncommitted_bytes_ = 0;
  std::uint64_t era_ = 1;
  std::atomic<std::uint64_t> undone_{0};
};

}  // namespace parley::storage
