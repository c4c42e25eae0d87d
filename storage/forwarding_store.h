// A store in front of another one: passes everything on. Those who listen override some of it.
#pragma once

#include <memory>
#include <utility>

#include "storage/store.h"

namespace parley::storage {

class ForwardingStore : public Store {
 public:
  explicit ForwardingStore(std::unique_ptr<Store> store) : store_(std::move(store)) {}

  void finish() override { store_->finish(); }
  void get(RecordKey key, Completion<Found> done) override {
    store_->get(std::move(key), std::move(done));
  }
  const Found* known(const RecordKey& key) override { return store_->known(key); }
  void expect(Token token) override { store_->expect(token); }
  void update(RecordKey key, Decide decide, Durability durability,
              Completion<Updated> done) override {
    store_->update(std::move(key), std::move(decide), durability, std::move(done));
  }
  std::uint64_t known_digest(const RecordKey& key) override { return store_->known_digest(key); }
  void replace(RecordKey key, std::uint64_t digest, Bytes value, Durability durability,
               Completion<Updated> done) override {
    store_->replace(std::move(key), digest, std::move(value), durability, std::move(done));
  }
  void after_commits(const std::function<void()>& done) override { store_->after_commits(done); }
  void scan(RecordScan request, Completion<std::vector<ListedRecord>> done) override {
    store_->scan(std::move(request), std::move(done));
  }
  void sum_intervals(std::vector<KeyInterval> intervals,
                     Completion<std::vector<IntervalSum>> done) override {
    store_->sum_intervals(std::move(intervals), std::move(done));
  }
  void sum_page(KeyInterval interval, Completion<std::optional<std::uint64_t>> done) override {
    store_->sum_page(std::move(interval), std::move(done));
  }
  void largest_tokens(KeyspaceNumber keyspace, std::size_t count,
                      const Completion<std::vector<TokenSize>>& done) override {
    store_->largest_tokens(keyspace, count, done);
  }
  void split_interval(const KeyInterval& interval, std::size_t parts,
                      Completion<std::vector<RecordKey>> done) override {
    store_->split_interval(interval, parts, std::move(done));
  }
  Room room() override { return store_->room(); }
  std::uint64_t undone() const override { return store_->undone(); }
  bool holds_data() const override { return store_->holds_data(); }
  Duration disk_latency() const override { return store_->disk_latency(); }
  bool is_behind() const override { return store_->is_behind(); }
  std::uint64_t bytes_on_disk() const override { return store_->bytes_on_disk(); }
  std::uint64_t commits() const override { return store_->commits(); }
  void observe(RecordObserver* observer) override { store_->observe(observer); }
  std::vector<SlotDigest> take_slot_digests(KeyspaceNumber keyspace) override {
    return store_->take_slot_digests(keyspace);
  }
  Inventory& inventory() override { return store_->inventory(); }
  ChangeLogs* change_logs() override { return store_->change_logs(); }
  DueIndex* due_index() override { return store_->due_index(); }
  StoreAdmin* admin() override { return store_->admin(); }

  void update_hint(HintKey key, bool sole, WallTime now, Decide decide,
                   Completion<Updated> done) override {
    store_->update_hint(std::move(key), sole, now, std::move(decide), std::move(done));
  }
  void erase_hint(HintKey key, std::uint64_t digest, Completion<bool> done) override {
    store_->erase_hint(std::move(key), digest, std::move(done));
  }
  void list_hints(NodeId target, std::optional<HintKey> after, std::size_t limit,
                  std::size_t bytes_limit, Completion<std::vector<HintRow>> done) override {
    store_->list_hints(target, std::move(after), limit, bytes_limit, std::move(done));
  }
  void find_hints(RecordKey key, Completion<std::vector<HintRow>> done) override {
    store_->find_hints(std::move(key), std::move(done));
  }
  void drop_hints(std::optional<NodeId> target, Completion<std::uint64_t> done) override {
    store_->drop_hints(target, std::move(done));
  }
  const std::map<NodeId, HintTotals>& hint_totals() const override { return store_->hint_totals(); }

  std::optional<Bytes> named(ByteView name) const override { return store_->named(name); }
  void put_named(Bytes name, Bytes value, Completion<Done> done) override {
    store_->put_named(std::move(name), std::move(value), std::move(done));
  }
  std::string write_failure() const override { return store_->write_failure(); }

 private:
  const std::unique_ptr<Store> store_;
};

}  // namespace parley::storage
