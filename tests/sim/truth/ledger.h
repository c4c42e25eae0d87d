// What all stores of a run were made to hold, judged at the moment when it is decided: what lies
// between the replies, and is mended before anybody looks.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "replication/version/version.h"
#include "storage/store.h"
#include "tests/sim/history/history.h"
#include "tests/sim/truth/purge_ledger.h"
#include "tests/sim/truth/sibling_ledger.h"

namespace parley::sim {

// No key of a workload has a slash.
inline std::string hint_name(const std::string& target, const std::string& key) {
  return target + "/" + key;
}
// The key of excuses for one hint, or for all that a holder has for a target.
inline std::string hint_place(const std::string& holder, const std::string& target,
                              const std::string& key = "") {
  return holder + "/" + hint_name(target, key);
}

class Ledger {
 public:
  explicit Ledger(History& history)
      : purges(history.excuses), siblings(history), history_(history) {}
  Excuses& excuses() { return history_.excuses; }

  // One change of a record as it is decided. `own`: the storage id of the node.
  struct Change {
    const std::string& node;  // its address
    const std::string& key;
    const StorageId& own;
    const replication::VersionSet& before;  // of a sound record
    const replication::VersionSet& after;
    // What this process has stored; null: a full disk has made it forget that.
    std::multimap<OpId, replication::Dot>* recent = nullptr;
    Instant started = {};  // when this process opened its store
  };
  void judge(const Change& change, Instant now);
  // A node gives back what it does not own any more: as many others as a key has replicas have it.
  void judge_erased(const std::string& node, const std::string& key,
                    const replication::VersionSet& set, Instant now);
  void erased(const std::string& node, const std::string& key, Instant now);
  // Its disk is emptied, or has lost all. Whoever heard before that it had something may still act
  // on that.
  void emptied(const std::string& node) {
    std::erase_if(there_, [&node](const auto& one) { return one.first.first == node; });
  }
  void lost(const std::string& node, Instant now) {
    for (const auto& [place, context] : there_) {
      if (place.first == node) just_lost_[place] = {context, now};
    }
    emptied(node);
  }
  void came(const std::string& node, const std::string& key,
            const replication::VersionVector& context) {
    there_[{node, key}].merge(context);
  }
  bool has(const std::string& node, const std::string& key, const replication::Dot& dot) const {
    const auto found = there_.find({node, key});
    return found != there_.end() && found->second.covers(dot);
  }
  // Of each record that some store was given; an empty set for any other digest.
  void has_digest(const replication::VersionSet& set, std::uint64_t digest) {
    sets_.try_emplace(digest, set);
  }
  replication::VersionSet set_with(std::uint64_t digest) const {
    const auto found = sets_.find(digest);
    return found == sets_.end() ? replication::VersionSet() : found->second;
  }
  // When a record first had this version; the earliest time if that is not known.
  Instant first_stored(const replication::Dot& dot) const {
    const auto found = first_stored_.find(dot);
    return found == first_stored_.end() ? Instant{} : found->second;
  }
  // The sizes of all values that any record or hint of this key has had.
  const std::map<replication::Dot, std::size_t>& value_sizes(const std::string& key) {
    return value_sizes_[key];
  }
  // Some clock is wrong now. A late one has a negative lead.
  void note_wrong_clock(Duration lead, Instant now) {
    max_clock_lead_ = std::max(max_clock_lead_, lead);
    wrong_clock_at_ = now;
  }
  Instant last_change() const { return last_change_; }
  Instant last_mint() const { return last_mint_; }
  // The same of a hint.
  void judge_hint(const std::string& holder, const storage::HintKey& key,
                  const replication::VersionSet& before, const replication::VersionSet& after);

  // A further hint is begun for a target for which so many bytes are kept.
  void hint_begun(const std::string& holder, const storage::HintKey& key, std::uint64_t kept,
                  std::uint64_t most);

  // What became of it, in the order of commits.
  void node_is(const NodeId& node, const std::string& address) {
    addresses_[node] = address;
    history_.names.node_is(node, address);
  }
  std::string address_of(const NodeId& node) const {
    const auto found = addresses_.find(node);
    return found == addresses_.end() ? std::string() : found->second;
  }
  void stored(const std::string& node, const std::string& key,
              const replication::VersionVector& context, Instant now);
  // The same, and of what need not be durable; of a hint, hint_name() is the key.
  std::function<void(const std::string& node, const std::string& key,
                     const replication::VersionVector& context)>
      on_commit;
  // A node saves the state of its membership.
  std::function<void(const std::string& node, ByteView state)> on_membership;
  std::function<void(const std::string& holder, const std::string& name)> on_hint_gone;
  std::function<void(const std::string& node, const std::string& key)> on_erased;
  void hint_kept(const std::string& holder, const storage::HintKey& key,
                 const replication::VersionSet& set);
  // Not because of its age, nor by command.
  void hint_erased(const std::string& holder, const storage::HintKey& key);
  void hint_gone(const std::string& holder, const storage::HintKey& key) {
    hints_.erase({holder, key});
    if (on_hint_gone) on_hint_gone(holder, hint_name(address_of(key.target), key.record.key));
  }

  // Keys that may be purged have only this rule. `after` is empty for an erasure.
  void judge_session(const Change& change, const repair::PurgeState& state, Instant now);
  std::function<void(const std::string& key, const replication::VersionSet&)> on_session;
  // A record or hint of a serial key is decided. The set is empty if a purge erases the record.
  std::function<void(const std::string& key, const replication::VersionSet&)> on_serial_key;
  // Any record is decided. Only runs with batches have this.
  std::function<void(const std::string& key, const replication::VersionSet&)> on_record;
  // The same on a copy of a disk, which may serve in its node's place.
  std::function<void(const std::string& key)> on_record_of_copy;
  bool is_batch_log(const std::string& key) const {
    return on_record && !history_.replicas.contains(keyspace_of(key));
  }
  bool is_purgeable(const std::string& key) const {
    return may_be_purged(key) || is_batch_log(key);
  }
  PurgeLedger purges;
  SiblingLedger siblings;
  // The last checks of a run create keyspaces, whose writes no history has.
  void ignore_keyspaces_from(std::uint32_t number) {
    first_ignored_ = std::min(first_ignored_, number);
  }
  bool ignores(std::uint32_t keyspace) const { return keyspace >= first_ignored_; }
  bool ignores(const std::string& key) const {
    return first_ignored_ != UINT32_MAX && ignores(keyspace_of(key));
  }
  // Nodes that leave, by the layouts that they have saved last.
  std::set<std::string> leavers;
  // Nodes of whose disks a copy has been made.
  std::set<std::string> copied_nodes;

  // Whether no fault has delayed this write where the node could not measure that.
  std::function<bool(const WriteRecord& write, const std::string& node)> has_known_age;
  // For how long the node has known by now that its clock is off; 0: not at all.
  std::function<Duration(const std::string& node)> clock_off_for;

 private:
  struct Held {
    const std::string& node;
    const std::string& key;
    const replication::VersionSet& before;
    const replication::VersionSet& after;
    const StorageId* own = nullptr;  // of a record: who mints here
    bool mints(const replication::Dot& dot) const {
      return own != nullptr && dot.actor.storage == *own && !before.context().covers(dot);
    }
  };
  bool have_owners_had(const std::string& key, const replication::Dot& dot, std::size_t dc) const;
  void judge_stamps(const Held& held);
  void judge_first_stamp(const Held& held, const replication::Sibling& minted);
  void judge_mint(const Change& change, const replication::Sibling& minted, Instant now);
  bool remembers(const Change& change, const WriteRecord& write) const;
  void judge_time(const Change& change, const replication::Sibling& minted,
                  const WriteRecord& write, Instant now);

  History& history_;
  std::uint32_t first_ignored_ = UINT32_MAX;
  Instant last_change_{}, last_mint_{}, wrong_clock_at_ = Instant::min();
  Duration max_clock_lead_{};
  std::map<replication::Dot, Instant> first_stored_;
  std::set<std::pair<std::string, replication::Dot>> own_dots_;  // that a node has ever held
  std::set<replication::Dot> hinted_;  // in some hint, perhaps of another node
  std::map<std::string, std::map<replication::Dot, std::size_t>> value_sizes_;
  std::map<NodeId, std::string> addresses_;
  std::map<std::uint64_t, replication::VersionSet> sets_;
  std::map<std::pair<std::string, std::string>, replication::VersionVector> stored_;
  // The same with what need not be durable at once, and without what was given back.
  std::map<std::pair<std::string, std::string>, replication::VersionVector> there_;
  std::map<std::pair<std::string, std::string>, std::pair<replication::VersionVector, Instant>>
      just_lost_;
  std::map<std::pair<std::string, storage::HintKey>, replication::VersionVector> hints_;
};

}  // namespace parley::sim
