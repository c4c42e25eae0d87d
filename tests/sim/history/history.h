// Whether what the clients of one run were told can all be true. Takes the calls as they begin and
// end, judges each at once, and what is left at the end.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/history/excuses.h"
#include "tests/sim/history/factors.h"
#include "tests/sim/history/key_model.h"
#include "tests/sim/history/losses.h"
#include "tests/sim/history/node_names.h"
#include "tests/sim/history/records.h"
#include "tests/sim/history/stamps.h"
#include "tests/sim/run/told.h"
#include "tests/sim/world/defaults.h"

namespace parley::sim {

// The version set of a key that all its replicas hold in the end.
struct FinalSibling {
  WriteNumber write = 0;
  replication::Dot dot;
  bool tombstone = false;
};
struct FinalState {
  std::vector<FinalSibling> siblings;
  replication::VersionVector context;
  std::set<WriteNumber> elements;  // of a set: all that its values hold
  // The tombstones that the retry log has left of the attempts that it has dropped.
  std::set<replication::Dot> dropped;
};

// One call, so that it can be held against its own deadline.
struct Call {
  Instant begun{};
  Duration timeout{};
  std::optional<Instant> resumed = {};  // when its client last went on after a pause
  Addresses asked = {};                 // as in CallRoute
};

class History {
 public:
  // To be filled in before its first call.
  WriteRecord& new_write(std::uint32_t client, std::string key, std::string level,
                         std::size_t dc = 0);
  void begin_write(WriteNumber number, Instant now);
  // Judges what it says at once.
  void end_write(WriteNumber number, const Call& call, client::WriteResult result, Instant now);
  std::size_t begin_read(std::uint32_t client, std::string key, std::string level, Instant now,
                         std::size_t dc = 0);
  void end_read(std::size_t number, const Call& call, client::ReadResult result, Instant now);

  // What a listing tells of one key's values. Only ranges have contexts. `then`: as it began.
  void judge_listed(ReadRecord read, Scope scope, const KeyModel::Snapshot& then);
  // Must it be listed at a majority by whoever asked then, and was told now?
  bool had_value(const std::string& key, Scope scope, Instant then,
                 const KeyModel::Snapshot& known) const;
  // The excuse for whatever a read at a majority of this scope shows; null: there is none.
  const char* excuse_for_read(const std::string& key, Scope scope, const std::string& level,
                              Replicas asked, Instant begun) const;
  // What is known now of each key that anybody has written.
  const std::map<std::string, KeyModel>& models(Scope scope = kQuorumScope) const {
    return scopes_[scope].models;
  }
  // A run with centres has more scopes than that of `quorum`. To be called before any other.
  void use_dcs(std::size_t count) { scopes_.resize(local_scope(count)); }
  std::size_t scope_count() const { return scopes_.size(); }
  std::function<std::size_t(const std::string& node)> dc_of = [](const auto&) {
    return std::size_t{0};
  };

  // What the state of a call's nodes allows (run/fault_periods.h).
  using CallTest = std::function<bool(const CallRoute&)>;
  static bool never(const CallRoute&) { return false; }
  CallTest may_lack_dc = never, may_refuse_stamp = never;
  std::function<bool(const CallRoute&, WallTime date)> may_be_dated = [](const auto&, WallTime) {
    return false;
  };
  // Whom the client of an open write has asked since it began.
  std::function<Addresses(const WriteRecord&)> asked_so_far = [](const auto&) {
    return Addresses();
  };
  CallRoute route_of(const WriteRecord& write) const {
    return {write.key, write.begun, write.open > 0 ? asked_so_far(write) : write.asked};
  }

  // After healing and convergence: what every replica of the key holds.
  void judge_final(const std::string& key, const FinalState& state);

  // This disk has lost something (losses.h).
  void lost(const std::string& address, Instant now);
  // Of the keys that this node has owned alone, calls that begin until then promise nothing.
  void lost_only_copies(const std::string& address, Instant until);
  std::function<std::map<std::string, Scopes>(const std::string& address)> owned_alone;
  // The same for one key, of which `holder`, a node or a centre, was a quorum in these scopes.
  void lost_quorum(const std::string& key, Scopes scopes, const std::string& holder, Instant until);
  bool has_lost_quorum(const std::string& key, Scopes scopes = only(kQuorumScope)) const;
  bool has_lost_only_copy(const std::string& key) const {
    return has_lost_quorum(key) && replicas_of(key).min == 1;
  }
  // Others may go on without this node, and without the writes that it alone has.
  void begin_removal(const std::string& address);
  // All nodes know how the removals so far have ended.
  void end_removals(Instant now);
  bool has_removed_owner(const std::string& key, Instant since) const;
  // It had left, and its disk is emptied.
  void left(const std::string& address, Instant now) { losses_.left(address, now); }
  void erased(const std::string& address, const std::string& key, Instant now) {
    losses_.erased(address, key, now);
  }
  // Most disks are gone at once, of which lost() tells too. The `spared` keys keep their quorums.
  void lost_most(Instant now, const std::set<std::string>& spared = {});
  const Losses& losses() const { return losses_; }
  // It went back to an earlier day of the same life, which nobody can see: reads that count it may
  // go back with it, until it has all again (KeyModel).
  void went_back(const std::string& address, Instant now);
  // Has that happened to an owner of the key since then?
  bool has_old_copy(const std::string& key, Instant since) const {
    return std::ranges::any_of(went_back_, [&](const std::string& node) {
      return losses_.is_lost(node, since) && may_hold(node, key);
    });
  }
  // Has any owner of the key lost data since then?
  bool has_lost_copy(const std::string& key, Instant since) const;
  // Why fewer owners may have a write than they did then; null: none may lack it.
  const char* excuse_for_miss(const std::string& key, Instant since) const;
  // May what a majority said to a call that began then be gone?
  bool is_void(const std::string& key, Instant begun, Scopes scopes = only(kQuorumScope)) const;
  // What this node has of a key now, durably.
  void holds(const std::string& address, const std::string& key,
             const replication::VersionVector& context, Instant now);

  // A process ended: what was sent to it may have been sent to another one too.
  void process_ended(const std::string& node, Instant now) { ends_.emplace(node, now); }
  // A node stores this record. Judges the stamps of the attempts in it.
  void note_attempts(const std::string& node, const replication::VersionSet& set, Instant now);
  // How long after a write was first stored its attempts may be dated, if clocks are right.
  // Without it, dates are not judged.
  std::optional<Duration> max_dating_error;
  // In preference order, where known: receipts are held against them.
  bool owners_changed = false;  // somebody joined while there was data
  void set_owners(const std::string& key, std::vector<std::string> owners) {
    owners_[key] = std::move(owners);
  }
  const std::vector<std::string>& owners(const std::string& key) const;
  std::vector<std::string> owned_by(const std::string& address) const;
  // For keys whose owners change.
  std::function<bool(const std::string& address, const std::string& key)> may_own;
  bool may_hold(const std::string& address, const std::string& key) const;
  // May nodes have gone by different owners of the key since then?
  std::function<bool(const std::string& key, Instant since)> has_moved = [](const auto&, Instant) {
    return false;
  };
  NodeNames names;
  // Of `default`; a call at its default is judged by the level at which it was executed.
  Defaults defaults;
  // Its conflict rule; to be said before the first call. What then is shown goes by the stamps.
  bool last_writer_wins = false;
  std::set<std::uint32_t> other_rule;  // the keyspaces whose rule is not that of `default`
  bool is_lww(const std::string& key) const {
    return last_writer_wins != other_rule.contains(keyspace_of(key));
  }
  std::map<std::uint32_t, Replicas> replicas = {{1, {}}};  // by keyspace
  Replicas replicas_of(const std::string& key) const { return replicas.at(keyspace_of(key)); }
  // `replicas` spans a whole run. These tell the periods, for keyspaces in which it may vary.
  std::map<std::uint32_t, Factors> factors;
  // What a call may have met that began then and ends now. More than one factor is an excuse.
  Replicas replicas_of_call(std::uint32_t keyspace, Instant begun) const;
  // The same, but nothing is counted.
  Replicas replicas_since(std::uint32_t keyspace, Instant begun) const;
  std::set<std::uint32_t> partitioned;  // the keyspaces that have a separator
  Token token_of_key(const std::string& key) const {
    return expected_token(key, partitioned.contains(keyspace_of(key)));
  }
  // Whether a range can read this key.
  bool is_in_partition(const std::string& key) const {
    return partitioned.contains(keyspace_of(key)) && !partition_prefix(key).empty();
  }
  // Has any node's clock been wrong? Null: the times of stamps are not judged.
  std::function<bool()> clocks_were_wrong;
  Stamps stamps;
  Excuses excuses;  // of all checkers of the run
  // Told of every write that ended, and of every read that ended well.
  std::function<void(const WriteRecord&, const client::WriteResult&)> on_write;
  std::function<void(const ReadRecord&)> on_read;
  void fail(std::string rule, const std::string& key, std::string what);
  // Counts its excuse, or fails.
  void report(const std::string& key, const Finding& finding);
  void check_deadline(const std::string& key, const char* what, const Call& call, Instant now);
  bool was_sent_once(const WriteRecord& write) const;
  // Why an attempt of the write may stay after a write with the context `seen` has replaced another
  // one; null: none may.
  const char* excuse_for_return(const WriteRecord& write,
                                const replication::VersionVector& seen) const;

  WriteRecord& write(WriteNumber number) { return writes_.at(number); }
  const ReadRecord& read(std::size_t number) const { return reads_[number].record; }
  const std::vector<WriteRecord>& writes() const { return writes_; }
  std::optional<WriteNumber> write_with(const OpId& op) const;
  std::set<std::string> keys() const;
  const std::vector<Violation>& violations() const { return violations_; }
  // Who was told what about a key.
  std::vector<Told> timeline(const std::string& key) const;

 private:
  struct Reading {
    ReadRecord record;
    std::vector<KeyModel::Snapshot> then;  // by scope
  };
  struct InScope {
    std::map<std::string, KeyModel> models;
    std::map<std::string, std::map<std::string, Instant>> void_until;  // by key and holder
  };
  // A node that has stored an attempt.
  struct Witness {
    std::string node;
    replication::Dot dot;
    Instant since{};
    std::optional<Instant> met_retry = {};
  };
  bool remembered(const Witness& witness) const;
  const char* excuse_for_loss(const WriteRecord& write) const;
  bool lasts(const WriteRecord& write) const {
    return write.ok() && excuse_for_loss(write) == nullptr;
  }
  void judge_clock_refusal(const WriteRecord& write, const client::WriteResult& result);
  void take_dc(const CallRoute& route, const std::string& level, const std::string& answered,
               Replicas& asked);
  bool may_have_lost_hint(const WriteRecord& write) const;
  void lost_copies(const std::string& address);
  void establish(const WriteRecord& write, Scope scope, const client::WriteResult& result);
  std::vector<KeyModel::SeenValue> take_values(ReadRecord& read);
  void judge_latest(const ReadRecord& read);
  void judge_majorities(const Reading& reading, const std::vector<KeyModel::SeenValue>& values);
  std::vector<Finding> judge_sum_by_factor(const ReadRecord& read) const;
  void judge_sum(const ReadRecord& read, const KeyModel::Snapshot& then);
  std::vector<Finding> judge_attempts(const ReadRecord& read, Scope scope,
                                      const KeyModel::Snapshot& then) const;
  void judge_latest(const std::string& key, const FinalState& state);
  void name(const std::string& key, const replication::Dot& dot, WriteNumber write);
  void report(const ReadRecord& read, const std::vector<Finding>& findings, const char* excuse);
  std::map<WriteNumber, std::vector<replication::Dot>> deletes_of(const std::string& key) const;
  std::set<WriteNumber> explained_by(const std::string& key, const FinalState& state,
                                     bool goes_by_time) const;
  void judge_dropped(const std::string& key, const FinalState& state);
  void judge_survivors(const std::string& key, const FinalState& state);
  void judge_replaced(const std::string& key, const FinalState& state);
  void judge_elements(const std::string& key, const FinalState& state);

  std::vector<WriteRecord> writes_;
  std::map<OpId, WriteNumber> by_op_;
  std::vector<Reading> reads_;
  std::vector<InScope> scopes_ = {{}};
  std::map<replication::Dot, WriteNumber> names_;
  std::map<std::string, std::vector<std::string>> owners_;
  std::multimap<std::string, Instant> ends_;        // by node
  std::map<OpId, std::vector<Witness>> witnesses_;  // in the order of time
  Losses losses_;
  std::map<Instant, std::set<std::string>> lost_most_;  // with the keys that were spared
  std::set<std::string> losers_;                        // the nodes that have lost data
  std::set<std::string> went_back_;                     // on one machine at most
  std::map<std::string, Instant> removed_until_;        // by node
  std::vector<Violation> violations_;
};

}  // namespace parley::sim
