// Clients that update counters and CRDT sets at any level and node, several at nearly the same
// moment. Some keys are deleted now and then, some get and lose an expiry, and some are serial.
#pragma once

#include "tests/sim/eventual/client_host.h"
#include "tests/sim/eventual/crdt_history.h"

namespace parley::sim {

class CrdtClients {
 public:
  explicit CrdtClients(ClientHost& host);

  void start();
  void start_chains();
  // A few more updates, at once.
  void rush();
  void stored(const std::string& key, const replication::VersionSet& set);
  // After healing: every acknowledged update counts.
  void must_count();
  std::vector<std::string> lost_keys() const;
  // Keys whose losses have ended get further updates.
  void reuse_keys();
  void must_count_reused();

 private:
  struct Key {
    std::string name;
    bool is_counter = false, is_deleted = false, is_serial = false, has_only_majorities = false;
    bool expires = false;
    Instant last_expiry = {};
    std::size_t member = 0;  // that updates of a set name now; earlier ones keep their outcome
    CrdtHistory history = {};
    // What the first store that had a version knew then.
    std::map<replication::Dot, replication::VersionVector> contexts = {};
    // Of updates that were acknowledged below a majority.
    std::vector<std::pair<CrdtOp*, std::vector<client::ReplicaReceipt>>> receipts = {};
    ClientHost::Dc dc = {};  // its majorities are those of this centre

    const char* majority() const { return dc ? "local_quorum" : "quorum"; }
  };
  // Deletes that each use the context of the reply before, with updates between them. The last
  // steps go to an owner that hears nothing of the others meanwhile.
  struct Chain {
    Key& key;
    std::vector<const SimProcess*> owners;  // the last one lags
    std::uint64_t steps_ahead = 0, steps_behind = 0;
    std::optional<Bytes> context = {};
    replication::VersionVector seen = {};  // by the client, whatever that context covers
  };
  using AfterUpdate = std::function<void(const CrdtOp&, const client::WriteResult&)>;

  std::string draw_level(const Key& key);
  void update(Key& key, bool prefers_one = false);
  // `then` is not called if the key takes no further update.
  void update(Key& key, bool prefers_one, const SimProcess* node, const AfterUpdate& then);
  // These are in crdt_chains.cpp.
  void begin_chain();
  void go_on(Chain chain);
  void delete_in(Chain chain, const SimProcess& node);
  void change_expiry(Key& key);
  void touch(Key& key, Instant expires);
  ClockDoubt doubt(const Key& key);
  LostSince losses(const Key& key) const;
  void ended(Key& key, CrdtOp& op, const client::WriteResult& result);
  void read(Key& key, bool then_deletes);
  void judge(Key& key, const std::vector<client::Value>& values, Instant begun);
  void must_count(Key& key);

  Key& draw_key();

  ClientHost& host_;
  std::vector<Key> keys_;
  std::size_t bursts_ = 0;
};

}  // namespace parley::sim
