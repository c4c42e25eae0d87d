// Gossiper: the driver around SWIM, joining and the exchange of records. It owns the datagram
// socket and timers, and feeds the deciders (swim.h, join.h) with bytes and time.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/metric.h"
#include "base/random.h"
#include "membership/identity/exclusion.h"
#include "membership/layout/room.h"
#include "membership/link_table.h"
#include "membership/machine_seat.h"
#include "membership/options.h"
#include "membership/peer_clocks.h"
#include "membership/seeds.h"
#include "membership/topology/waiting_joiners.h"
#include "membership/view.h"
#include "ring/shift.h"
#include "runtime/loop.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc.h"

namespace parley::membership {

// Where membership keeps what must survive a restart. Implemented by whoever owns the disk.
class StateKeeper {
 public:
  virtual ~StateKeeper() = default;
  // Durable before `done`. The newest save wins. A failed save ends the process (fail-stop), so
  // `done` means success.
  virtual void save(Bytes state, std::function<void()> done) = 0;
  // How many commits of clients' data that disk has had (storage/store.h).
  virtual std::uint64_t commits() const = 0;
};

struct GossiperStart {
  NodeRecord self;             // id, generation (already durable), addresses, rack, dc; no slots
  std::optional<Bytes> state;  // what StateKeeper::save last kept; nullopt on the first start
  std::string cluster_name;    // --cluster
  // --seed, as it resolves now: asked again before each use, since names come to mean other
  // addresses. None: there are no seeds.
  std::function<Seeds()> seeds_now;
  // What the sockets listen on, where that is not the address that the others are told (a wildcard,
  // or the inner side of a translated address); empty: the record's address.
  std::string bind_address;
  std::uint16_t bind_port = 0;  // 0: the record's peer port
  bool found = false;           // --found
  std::string replaces;    // --replace: the member that an empty directory becomes (replacement.h)
  std::size_t vnodes = 0;  // --vnodes
  // --conflict-rule: of the keyspace `default`, if this node founds the cluster. nullopt: siblings.
  std::optional<ConflictRule> conflict_rule = std::nullopt;
  std::function<bool()> has_records;  // does this node hold data?
  // Is a client's write under way here, which may yet leave data?
  std::function<bool()> writes_under_way = nullptr;
  bool stopped_cleanly = true;  // This is said of the last boot.
  Generation untracked = 0;     // See BootHistory.
  // A member knows a boot up to that generation which this disk does not include. That has to be
  // saved at once: if this process were killed, the next boot might exceed it and pass for current.
  std::function<void(Generation)> on_doubt = [](Generation) {};
  // Gossiper::view() has become null again. Observers are told only of views that are shown.
  std::function<void()> on_view_hidden = [] {};
  Features features = kFeatures;  // that this node tells the others of
  bool redis_compat = false;      // --redis-compat, if this node founds the cluster
  std::string name = {};          // --name (layout/names.h)
  MachineSeat seat = {};
  MachineStart machine = {};
  // This first node is about to join with its present id, and waits for its further nodes.
  std::function<void(std::uint64_t machine)> gathers = nullptr;
  // This empty node is about to become the first one of a machine with these further seats.
  std::function<void(std::uint64_t machine, const std::vector<std::uint32_t>& seats)>
      replaces_machine = nullptr;
  Exclusion exclusion = {};  // as last saved
  // Saves it as StateKeeper::save() does, but apart from the state.
  std::function<void(const Exclusion&, std::function<void()> done)> save_exclusion =
      [](const Exclusion&, const std::function<void()>& done) { done(); };
  std::function<DiskUse()> disk_use = nullptr;  // null: room is not checked
};

// One row of `parley gossip`.
struct GossipRow {
  Member member;
  std::int64_t last_heard_ms = -1;  // since the last proof of life; -1: never
  double rtt_ms = -1;
  std::uint64_t view_digest = 0, ring_digest = 0;  // as last said by it
};

// Tells why this boot cannot be a member. With nothing but an error, the process exits.
struct Refusal {
  Error error;
  // If it is not 0, the node restarts with a generation above this one, and rebuilds itself.
  Generation later = 0;
  // The node restarts although `later` is 0, because its next boot will fare better.
  bool restarts = false;
  // If it is not nil, the next boot has this id. The directory is empty then, and `later` is set.
  NodeId becomes = {};
  // Unless it is None, this is on disk before the refusal is told.
  Exclusion::Kind exclusion = Exclusion::Kind::None;
};

// A level that nobody names stays as it is.
struct KeyspaceChange {
  std::optional<LevelCode> read_level, write_level;
};

class LayoutProposer;

class Gossiper {
 public:
  virtual ~Gossiper() = default;

  // Begins to probe, found or join. `refused` comes at most once, with one clear line, when this
  // node can not be a member as it is (another cluster or name, its disk runs twice, an old copy of
  // its disk came back, it has data to copy before it takes part): destroy the Gossiper.
  virtual void start(std::function<void(const Refusal&)> refused) = 0;
  // It is null until this node has founded or joined a cluster, or the members have accepted its
  // restart (identity/acceptance.h). It is null again once this boot is refused.
  virtual ViewPtr view() const = 0;
  // While waiting to join: why, for the log and /readyz ("waiting for 127.0.0.2:7401 ...").
  virtual std::string waiting_for() const = 0;
  // False for a moment while this node, alone and empty, may give up its cluster for that of a
  // seed. Writes are then refused as overloaded, with a retry time.
  virtual bool accepts_writes() const = 0;
  virtual LayoutProposer& layouts() = 0;
  // The member that has lately shown another layout of the same version.
  virtual std::optional<NodeId> forked_with() const = 0;

  virtual void observe(MembershipObserver* observer) = 0;  // any number; before start()
  virtual std::vector<GossipRow> gossip() const = 0;
  // Of those that have asked this member lately; others may know more.
  virtual std::vector<WaitingJoiner> waiting_joiners() const = 0;
  // Gives the address of this disk's last boot, if that was another one.
  virtual std::optional<Endpoint> previous_address() const = 0;
  // That boot did not stop cleanly, so it may still run, and this disk may be a copy. This node
  // then tells the others that it does not serve, until begin_serving().
  virtual bool may_run_twice() const = 0;
  // True when every up member last said the same view and ring digest as ours.
  virtual bool views_agree() const = 0;
  // This node has rebuilt itself (GossiperStart::self.serves was false), or is the only one with
  // its id: tells the others.
  virtual void begin_serving() = 0;
  // Replaces the items of this member's record, and tells the others.
  virtual void set_items(const Bytes& items) = 0;
  virtual ring::RingStatus ring_status() const = 0;
  // How far this node's wall clock is ahead of the median of the members' clocks, its own among
  // them; nullopt until a majority of the members has answered in this boot.
  virtual std::optional<Duration> clock_off() const = 0;
  // While it is not fresh, asking for it has the members asked that have no fresh sample.
  virtual ClusterTime cluster_time() = 0;
  // Once it is done, the two above allow for any standstill of this machine before the call. False:
  // there is no other member, and `done` does not come.
  virtual bool compare_clocks(ClockComparison request) = 0;
  // Asks the members whose samples are from before `since`.
  virtual void refresh_clocks(Instant since) = 0;
  // Two data centres whose clocks disagree, if there are such.
  virtual std::optional<DcSkew> dc_skew() const = 0;
  // Views show these from now on.
  virtual void set_broken_links(const BrokenLinks& links) = 0;
  // A reason to probe this member out of turn (a call to it failed, its connection broke).
  virtual void suspect_evidence(const NodeId& node) = 0;
  // Sets a keyspace's levels in the layout, and answers with its record then. Errors: NotFound,
  // and those of LayoutProposer::propose().
  virtual void change_keyspace(const KeyspaceId& id, const KeyspaceChange& change, Duration timeout,
                               std::function<void(Result<KeyspaceRecord>)> done) = 0;
  // Says goodbye (Left) and calls `done` when it is on its way to all, at most `patience` later.
  virtual void leave(Duration patience, std::function<void()> done) = 0;
};

// Errors: InvalidArgument when the datagram socket cannot be bound or the saved state is
// unreadable; Refused if this node has left its cluster or was removed.
Result<std::unique_ptr<Gossiper>> make_gossiper(const MembershipOptions& options,
                                                GossiperStart start, runtime::Loop& loop,
                                                runtime::Network& network, runtime::Rpc& rpc,
                                                StateKeeper& keeper, Random random, Logger log,
                                                MetricRegistry& metrics);

}  // namespace parley::membership
