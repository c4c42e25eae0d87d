// The floors below repair, in memory and on virtual time: a store, a replica, a hint log and an
// rpc that counts what travels. A version set is a sorted string of letters; the merge of two has
// each letter as often as the one that has more of it.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replication/hints/hint_log.h"
#include "replication/replica/replica.h"
#include "ring/ring.h"
#include "runtime/rpc/rpc.h"
#include "storage/store.h"
#include "tests/fake/fake_world.h"

namespace parley::repair::test {

Bytes letters_union(const Bytes& a, const Bytes& b);
bool is_letters(const Bytes& set);
storage::RecordKey record_key(const Bytes& key);

class MemoryStore final : public storage::Store {
 public:
  explicit MemoryStore(runtime::Loop& loop);
  void finish() override {}

  // Straight into the table; the observer is told as by a commit.
  void put(const Bytes& key, const Bytes& value);
  void damage(const Bytes& key);
  // Rot that nobody noticed: the observer is not told.
  void rot(const Bytes& key);
  std::optional<Bytes> value(const Bytes& key) const;
  void remove(const Bytes& key);
  std::size_t size() const { return records_.size(); }
  bool disk_full = false;

  void get(storage::RecordKey key, storage::Completion<storage::Found> done) override;
  void update(storage::RecordKey key, storage::Decide decide, storage::Durability,
              storage::Completion<storage::Updated> done) override;
  void scan(storage::RecordScan request,
            storage::Completion<std::vector<storage::ListedRecord>> done) override;
  void sum_intervals(std::vector<storage::KeyInterval> intervals,
                     storage::Completion<std::vector<storage::IntervalSum>> done) override;
  void sum_page(storage::KeyInterval, storage::Completion<std::optional<std::uint64_t>>) override {
    PARLEY_UNREACHABLE();
  }
  void split_interval(const storage::KeyInterval& interval, std::size_t parts,
                      storage::Completion<std::vector<storage::RecordKey>> done) override;
  void largest_tokens(storage::KeyspaceNumber, std::size_t,
                      const storage::Completion<std::vector<storage::TokenSize>>&) override {
    PARLEY_UNREACHABLE();
  }
  bool holds_data() const override { return !records_.empty(); }
  std::uint64_t undone() const override { return 0; }
  std::uint64_t commits() const override { return 0; }
  std::uint64_t bytes_on_disk() const override { return 0; }
  void observe(storage::RecordObserver* observer) override { observer_ = observer; }
  std::vector<storage::SlotDigest> take_slot_digests(storage::KeyspaceNumber) override;
  storage::Inventory& inventory() override { return inventory_; }
  // Hints live in MemoryHints.
  void update_hint(storage::HintKey, bool, WallTime, storage::Decide,
                   storage::Completion<storage::Updated>) override;
  void erase_hint(storage::HintKey, std::uint64_t, storage::Completion<bool>) override;
  void list_hints(NodeId, std::optional<storage::HintKey>, std::size_t, std::size_t,
                  storage::Completion<std::vector<storage::HintRow>>) override;
  void find_hints(storage::RecordKey, storage::Completion<std::vector<storage::HintRow>>) override;
  void drop_hints(std::optional<NodeId>, storage::Completion<std::uint64_t>) override;
  const std::map<NodeId, storage::HintTotals>& hint_totals() const override { return totals_; }
  std::optional<Bytes> named(ByteView name) const override;
  void put_named(Bytes name, Bytes value, storage::Completion<Done> done) override;

 private:
  std::map<Bytes, Bytes, std::less<>> named_;
  storage::Found find(const storage::RecordKey& key) const;
  std::vector<storage::ListedRecord> list(const storage::KeyInterval& interval,
                                          std::size_t limit = SIZE_MAX) const;
  struct Record {
    Bytes value;
    bool damaged = false;
  };
  static std::uint64_t digest_of(const storage::RecordKey& key, const Record& record);
  void tell(const storage::RecordKey& key, std::uint64_t before, std::uint64_t after);
  void set(const storage::RecordKey& key, const Bytes& value, bool damaged);

  runtime::Loop& loop_;
  std::map<storage::RecordKey, Record> records_;
  storage::Inventory inventory_;
  storage::RecordObserver* observer_ = nullptr;
  std::map<NodeId, storage::HintTotals> totals_;
};

class MemoryReplica final : public replication::Replica {
 public:
  explicit MemoryReplica(MemoryStore& store);
  StorageId storage_id() const override { return {}; }
  void read(const storage::RecordKey&,
            std::function<void(Result<replication::LocalCopy>)>) override;
  void read_stored(const storage::RecordKey&, std::uint64_t, bool,
                   std::function<void(Result<replication::StoredCopy>)>) override {
    PARLEY_UNREACHABLE();
  }
  void merge(const storage::RecordKey& key, Bytes set, storage::Durability durability,
             std::function<void(Result<storage::Updated>)> done,
             std::function<bool()> still_owned = nullptr, std::uint64_t onto = 0) override;
  void mend(const storage::RecordKey&, Bytes,
            std::function<void(Result<storage::Updated>)>) override;
  void rewrite(const storage::RecordKey&, Edit, storage::Purpose, std::function<void(Bytes)>,
               std::function<void(Status)>) override {
    PARLEY_UNREACHABLE();
  }
  void write_off(const storage::RecordKey&) override { PARLEY_UNREACHABLE(); }
  void mint(replication::MintRequest, std::function<void(replication::Minted)>,
            std::function<void(Status)>) override;
  void after_merges(std::function<void()> done) override {
    merging ? waiting.push_back(std::move(done)) : done();
  }
  bool merging = false;  // for as long as the test says so
  std::vector<std::function<void()>> waiting;
  // While `stands_still` nothing is merged or answered; so many bytes wait.
  bool stands_still = false;
  std::size_t waiting_bytes = 0;
  void go_on();
  std::size_t merges = 0;
  std::function<void(const Bytes& key)> met_damage;

 private:
  MemoryStore& store_;
  std::vector<std::function<void()>> held_;
};

class MemoryHints final : public replication::HintLog {
 public:
  explicit MemoryHints(runtime::Loop& loop);

  void keep(const NodeId& target, const Bytes& key, const Bytes& set, bool damaged = false,
            bool sole = false);
  std::size_t size() const { return rows_.size(); }

  void add(const NodeId&, const storage::RecordKey&, Bytes, bool,
           std::function<void(Status)>) override;
  void find(const storage::RecordKey&, Instant,
            std::function<void(Result<std::vector<storage::HintRow>>)>) override;
  void list(const NodeId& target, std::optional<storage::HintKey> after, std::size_t limit,
            std::size_t bytes_limit,
            std::function<void(Result<std::vector<storage::HintRow>>)> done) override;
  void erase(const storage::HintKey& key, std::uint64_t digest,
             std::function<void(Result<bool>)> done) override;
  void drop(std::optional<NodeId>, std::function<void(Result<std::uint64_t>)>) override;
  const std::map<NodeId, storage::HintTotals>& totals() const override { return totals_; }

 private:
  runtime::Loop& loop_;
  std::map<storage::HintKey, storage::HintRow> rows_;
  std::map<NodeId, storage::HintTotals> totals_;
};

class MemoryRpc;

// Connects the nodes; a millisecond each way.
struct Switchboard {
  std::map<Endpoint, MemoryRpc*> nodes;
  std::set<Endpoint> down;  // answers nothing
  std::map<runtime::Verb, std::size_t> calls;
  std::uint64_t bytes = 0;
  void forget();
};

class MemoryRpc final : public runtime::Rpc {
 public:
  MemoryRpc(Switchboard& board, runtime::Loop& loop, NodeId node, Endpoint at);
  ~MemoryRpc() override;

  runtime::CallHandle call(const Endpoint& to, runtime::Verb verb, Bytes body,
                           const runtime::CallOptions& options,
                           std::function<void(Result<Bytes>)> done) override;
  void serve(runtime::Verb verb, runtime::Admission, runtime::RpcHandler handler) override;
  void set_identity(const runtime::RpcIdentity&) override {}
  void admit_members(Admits) override;
  void exchange_commits(std::function<std::uint64_t()>, HeardCommits) override;
  void peer_recovered(const Endpoint&) override {}
  void on_peer_broken(std::function<void(NodeId, const Endpoint&)>) override;

 private:
  struct Handle final : runtime::PendingCall {
    std::shared_ptr<bool> open = std::make_shared<bool>(true);
  };
  void deliver(const Endpoint& to, runtime::Verb verb, const Bytes& body,
               const runtime::CallOptions& options, std::function<void(Result<Bytes>)> once);
  Switchboard& board_;
  runtime::Loop& loop_;
  const NodeId node_;
  const Endpoint at_;
  std::map<runtime::Verb, runtime::RpcHandler> handlers_;
};

}  // namespace parley::repair::test
