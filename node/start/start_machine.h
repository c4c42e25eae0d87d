// StartMachine takes one boot of a node from its opened directory to serving, and ends that boot if
// it must not go on. Pure: each on_ function is an event, and returns the effects that StartDriver
// performs in their order. Its state is the node's readiness.
//
// It keeps one rule: a node serves only with a disk that has all the writes which were acknowledged
// in its name, and only if no other process does so. membership/identity/acceptance.h finds out
// whether the disk is an old copy, or whether another process is the node. This machine acts on
// that, so that the rule survives a crash between any two events:
//
// - No port is opened before the boot's generation is durable, so no generation is used twice.
// - A disk that lacks data has a durable rebuild mark. It is set before the node restarts or takes
//   a member's id, and cleared only when the node has fetched everything from its co-owners.
// - A disk whose last boot had another address, and did not stop cleanly, may be in use twice. The
//   node then serves only after the co-owners have stopped working with the other process.
#pragma once

#include <vector>

#include "membership/driver/gossiper.h"
#include "node/start/node_identity.h"

namespace parley::node {

class StartMachine {
 public:
  // A boot passes through these in their order, and skips those that do not apply. From NoView on
  // it is in the first state whose condition holds, so it may also go back.
  enum class State : std::uint8_t {
    Ended,           // Its process exits, or the node restarts within it.
    Ending,          // It saves what the next boot has to know, and then restarts.
    Opening,         // open_node_store() opens the directory, and salvages it if it is damaged.
    AwaitingRoom,    // The disk has no room to set aside its data from before a purge.
    Erasing,         // It erases that data instead. After either state it restarts.
    SavingBoot,      // It makes its new generation durable.
    Preparing,       // Its ports are open, and it reserves the numbers for its writes.
    ResolvingSeeds,  // It resolves the names of its seeds, which has a timeout.
    NoView,          // It founds or joins a cluster, or waits until the members accept it.
    OldDisk,         // Its disk has missed a purge, and it asks its co-owners what to keep.
    Rebuilding,      // It fetches its data from all co-owners.
    MayRunTwice,     // It compares itself twice with all co-owners, or until the takeover timeout.
    Joining,         // It has its data, but its join may still be aborted.
    AwaitingUsers,   // It asks the members whether a user was revoked while it was away.
    Serving,
  };
  // The comment on each effect names the event that follows it, if one does.
  enum class Effect : std::uint8_t {
    AwaitRoom,     // It is followed by on_old_data_handled().
    EraseOldData,  // It is followed by on_old_data_handled().
    SaveBoot,      // It is followed by on_boot_saved().
    OpenPorts,     // It is followed by on_ports_open(), and later by on_prepared().
    ResolveSeeds,  // It is followed by on_seeds_resolved().
    StartGossip,   // Membership then sends on_view(), on_doubt() and on_refused().
    StartRepair,
    // An epoch is a series of version numbers (replication/version/epoch_range.h). A boot draws new
    // ones until it knows that its disk has every write that earlier boots have numbered.
    ContinueEpochs,
    AbandonEpochs,    // Earlier epochs are never continued, since another process may use them.
    WarnOfDamage,     // It logs a warning if damaged copies prevent ContinueEpochs.
    Compare,          // It is followed by on_compared() once all co-owners have been compared.
    CompareAgain,     // The same holds, but comparisons that have begun already do not count.
    StartTimeout,     // It is followed by on_timeout(), unless the node serves by then.
    SaveRebuildMark,  // It is followed by on_mark_saved(), unless a later one overtakes it.
    BeginServing,     // The members are told that this node's copies count.
    SetOldDiskAside,  // The purge saves its verdict, and then sends on_refused().
    NoteLostDisk,     // The next boot will check whether keys are lost (lost_disk.h).
    SaveNodeId,       // It is followed by on_id_saved().
    SaveCleanStop,
    Restart,
    Exit,
  };
  using Effects = std::vector<Effect>;

  enum class OldData : std::uint8_t { None, NeedsRoom, ToErase };
  // This is known once the node's parts are built.
  struct Facts {
    bool may_run_twice = false;  // See Gossiper::may_run_twice().
    bool has_users = false;  // The cluster is secured, so a table of users has to be up to date.
  };
  struct Compared {
    bool is_complete = true;  // No copy was left out for its damage or because its holder is down.
    bool is_joiner = false;   // The node is not on the ring yet.
  };

  // These are the events of the steps before NoView.
  Effects on_opened(OldData old_data);
  Effects on_old_data_handled();
  Effects on_boot_saved(const NodeIdentity& identity);
  void on_ports_open(const Facts& facts);
  Effects on_prepared(Instant now);
  Effects on_seeds_resolved();

  // These bring the node's data up to date.
  Effects on_compared(Instant now, const Compared& compared);
  Effects on_timeout();
  Effects on_mark_saved();

  // These tell what the cluster says, and may come at any time once the ports are open.
  Effects on_view(bool is_shown);
  void on_ring_status(bool is_joining) { set(is_joining_, is_joining); }
  void on_users_ready() { set(lacks_users_, false); }
  void on_missed_purge() { set(has_old_disk_, true); }
  Effects on_old_disk_judged();
  Effects on_doubt(Generation later);

  // These end the boot.
  Effects on_refused(const membership::Refusal& refusal);
  Effects on_id_saved();
  Effects on_failed(const Error& error);
  // A stop is no state. The node takes no new clients, but serves until its requests are drained.
  void on_stop() { is_stopping_ = true; }
  Effects on_drained() const;

  State state() const { return state_; }
  bool is_over() const { return state_ <= State::Ending; }
  bool is_stopping() const { return is_stopping_ || is_over(); }
  // Coordinators, feeds and purges may rely on its copies. The end of its own join needs that.
  bool has_valid_copies() const { return state_ >= State::Joining; }
  // Logins that need the table of users wait by themselves, so other callers need not.
  bool takes_requests() const { return state_ >= State::AwaitingUsers; }
  bool may_run_twice() const {
    return task_ == Task::FirstComparison || task_ == Task::SecondComparison;
  }

  // It cannot go on before its disk has taken a write, such as the mark, which a full one refuses.
  bool awaits_disk() const {
    return state_ == State::Ending ||
           (!is_over() && (task_ == Task::ClearingMark || (has_old_disk_ && rebuild_mark_ > 0)));
  }

  // The effects take their arguments from these.
  const NodeIdentity& identity() const { return identity_; }
  Generation rebuild_mark() const { return rebuild_mark_; }
  const membership::Refusal& refusal() const { return refusal_; }

 private:
  // The work on the node's data runs beside the states, since it may begin before there is a view.
  enum class Task : std::uint8_t {
    None,
    Checking,  // An ordinary restart serves at once, and compares only to continue its epochs.
    Copying,
    ClearingMark,
    FirstComparison,
    SecondComparison,
  };

  Effects on_copied(Instant now, const Compared& compared);
  Effects begin_serving();
  Effects raise_rebuild_mark(Generation later);
  Effects end(Effect last);
  void set(bool& condition, bool value);
  void update_state();

  State state_ = State::Opening;
  Task task_ = Task::None;
  NodeIdentity identity_;
  membership::Refusal refusal_;
  Generation rebuild_mark_ = 0;  // This boot wants the mark to have this value.
  Instant copy_begun_{};
  Duration last_copy_took_ = Duration::max();
  bool continues_epochs_ = false, is_stopping_ = false, has_timeout_ = false;
  bool sets_disk_aside_ = false;  // The purge waits for the mark.
  bool has_view_ = false, has_old_disk_ = false, is_joining_ = false, lacks_users_ = false;
};

}  // namespace parley::node
