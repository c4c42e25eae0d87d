// What goes wrong in one run: each seed turns on a random part of the faults and draws when they
// come. Everything that it breaks it can mend.
//
// Each strike has a number, and draws from its own source of chance: a run in which some of them do
// not happen is otherwise as like the whole as it can be.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "tests/sim/run/told.h"
#include "tests/sim/world/sim_client.h"
#include "tests/sim/world/sim_process.h"

namespace parley::sim {

enum class Fault : std::uint8_t {
  Kill,
  PowerCut,
  Pause,
  Cut,          // all links of some nodes to the others
  OneWay,       // one direction between two nodes
  Flap,         // a link goes and comes
  Loss,         // datagrams lost, twice, late
  Corrupt,      // bits flip on the wire
  Slow,         // one link
  Skew,         // wall clocks jump
  DiskError,    // a write or an fsync fails
  DiskFull,     // for a while
  ReadError,    // a read fails
  Restarts,     // killed again and again as soon as it starts
  Drift,        // both clocks of a node run too fast, or too slowly
  SlowCpu,      // every turn of a node takes time
  Swizzle,      // the links of a node go one after another, and come back in another order
  Partial,      // two groups do not see each other, and the rest sees both
  ClientCut,    // clients and nodes do not see each other
  Damage,       // a record of one node's rots, again and again
  OldCopy,      // a node's disk is put back to an earlier day, of this life or of one before
  Wipe,         // a node's disk is emptied, once, and an empty one takes its place
  ClientKill,   // a client's process ends amid its calls, and another one begins
  ClientPause,  // and stops for a while
  Firewall,     // datagrams pass between two nodes and streams do not, or the reverse
  Founding,     // nodes and links fail while the cluster forms
  Stranger,     // another cluster knocks at this one's doors
  ClientLink,   // the links between clients and a node are slow, or lose packets
  Operator,     // what `parley fault` does to a node
  Stop,         // a node is told to stop, does so, and starts again
  Move,         // nodes come back with their disks at other addresses
  Copies,       // copies of nodes' disks are started beside the nodes
  Join,         // some nodes join only while clients are at work, and all else goes on
  Leave,        // the same, and nodes leave for good; their machines join again, empty
  Shift,        // nodes get other weights, or other racks, and serve on; racks are turned on
  Recover,      // half of the nodes or more are lost for ever, and the others go on without them
  BadPages,     // pages turn to zeros on several nodes at once
  AllFull,      // all disks fill up at once, for a while
  Freeze,       // a machine stands still with both its clocks
  ClockFix,     // wrong clocks are corrected while a node is cut off
  ClockBack,    // all clocks are ahead during a purge, and are then set back
  LongOneWay,   // one direction is lost for longer than any timer waits
  // The rest needs a layout.
  Factor,     // keyspaces get other replication factors
  Keyspaces,  // they are created, truncated, dropped and erased
  HandOver,   // nodes and links fail just when a hand-over begins or ends
  Absent,     // the ring changes while a member or a rack is away
  Upgrade,    // the nodes begin as a release without a layout
              // The rest needs data centres.
  DcCut,      // one is cut off from another one, or from all, in one direction or both
  DcDown,     // all its machines lose their power, for a while
  DcSkew,     // all its clocks jump alike
  DcChanges,  // centres are added, filled and removed while clients work
  DcLoss,     // one is lost for ever, removed, and built anew
  CountOfFaults,
};
// What a run has or has not, beside its strikes.
inline constexpr Fault kOfTheWholeRun[] = {
    Fault::Founding, Fault::Stranger, Fault::Move,    Fault::Copies,    Fault::Join,
    Fault::Leave,    Fault::Shift,    Fault::Recover, Fault::Factor,    Fault::Keyspaces,
    Fault::HandOver, Fault::Absent,   Fault::Upgrade, Fault::DcChanges, Fault::DcLoss};
const char* to_text(Fault fault);
std::optional<Fault> fault_of(const std::string& text);

inline constexpr Duration kDownMost = 12s;  // of a node that was killed

struct Strike {
  std::size_t number = 0;  // from 1 on; from kStirring on: of the strangers; from
                           // kFounding on: while the cluster formed;
                           // from kFrozen on: what stays when all else is frozen;
                           // from kMoving on: moves; from kCopying on: of the copies
                           // from kLeaving on: of those that leave
                           // from kShifting on: of those that shift
                           // from kRecovering on: of those that are lost for ever
                           // from kAltering, kNaming and kAiming on: Factor, Keyspaces and HandOver
  Fault fault{};
};

// What became of the ring, by node.
struct RingChanges {
  std::uint64_t joined = 0, left = 0, removed = 0;
  std::uint64_t moved = 0;  // to another place; or it gave up leaving or moving, and stayed

  std::uint64_t all() const { return joined + left + removed + moved; }
  RingChanges& operator+=(const RingChanges& other) {
    joined += other.joined;
    left += other.left;
    removed += other.removed;
    moved += other.moved;
    return *this;
  }
};

class Dcs;

struct NemesisOptions {
  std::vector<Fault> on;                      // the faults of this run
  std::optional<std::set<std::size_t>> only;  // the numbers of the strikes that happen
  Duration mean_pause = 3s;
  Duration change_pause = 1500ms;  // of Leave and of Shift
  std::uint64_t seed = 0;
  std::function<void()> new_client = [] {};
  std::function<std::string(Random&)> stir_strangers;  // of a run with Stranger
  // Of a run with Copies: something happens to them; the disk of one is taken for this node.
  std::function<std::string(Random&)> stir_copies;
  std::function<std::optional<DiskImage>(const SimProcess&)> take_copy;
  // Of a run with Factor or Keyspaces: an order to this node.
  std::function<std::string(Fault, SimProcess&, Random&)> stir_keyspaces;
  std::function<void()> on_move = [] {};  // some node's address is another one
  std::function<void(const std::string&)> count = [](const auto&) {};  // what befalls machines
  bool rots_sort_keys = false;                                         // under BadPages
  bool upgrades_in_two_steps = false;  // Nodes run as 0.5 for a while.
  Dcs* dcs = nullptr;                  // in a run with centres
};

class Nemesis {
 public:
  static constexpr std::size_t kStirring = 10'001;
  static constexpr std::size_t kFounding = 20'001;
  static constexpr std::size_t kFrozen = 30'001;
  static constexpr std::size_t kMoving = 40'001;
  static constexpr std::size_t kCopying = 50'001;
  static constexpr std::size_t kLeaving = 60'001;
  static constexpr std::size_t kShifting = 70'001;
  static constexpr std::size_t kRecovering = 80'001;
  static constexpr std::size_t kAltering = 90'001;
  static constexpr std::size_t kNaming = 100'001;
  static constexpr std::size_t kAiming = 110'001;
  static constexpr std::size_t kChangingDcs = 120'001;
  static constexpr std::size_t kLosingDcs = 130'001;

  using Clients = std::vector<std::unique_ptr<SimClient>>;

  Nemesis(fake::World& world, std::vector<std::unique_ptr<SimProcess>>& nodes, Clients& clients,
          NemesisOptions options);

  // Which of the faults a seed has. Some are alone, because what is promised under them depends on
  // what else goes on.
  static std::vector<Fault> draw(Random random);
  // The same with moves and copies, which take the place of what does not go with them.
  static std::vector<Fault> draw_moves(std::vector<Fault> on, Random random);
  // The same for a cluster with a layout.
  static std::vector<Fault> draw_for_layout(std::vector<Fault> on, Random random);
  // Adds the harder forms of pauses, wrong clocks and one-way cuts where `on` has the plain ones.
  static std::vector<Fault> draw_harder(std::vector<Fault> on, Random random);

  // Adds the faults of whole centres.
  static std::vector<Fault> draw_for_dcs(std::vector<Fault> on, bool may_change, Random random);
  // A hand-over has just begun or ended.
  void aim_at_hand_over();
  // For absences.h. The first two take the whole machine. Nodes that have left are held back;
  // false: none is there to join.
  void take_away(SimProcess& node, Random& random);
  void bring_back(SimProcess& node, Random& random);
  void leave_and_wait(SimProcess& node);
  bool join_together(std::size_t count);
  bool is_held_back(const SimProcess& node) const {
    return held_back_.contains(&node) || deferred_.contains(&node);
  }
  // This empty node starts when the cluster has its centre, and its machine has a seat for it.
  void defer_start(SimProcess& node);
  bool is_late(const SimProcess& node) const {
    return held_back_.contains(&node) || held_back_.contains(&node.machine().first()) ||
           !node.machine().wants(node);
  }
  bool has_lost_dc(std::size_t dc) const;

  // Of a run with Join: nobody starts this node before it joins.
  void holds_back(SimProcess& node) { held_back_.insert(&node); }
  // Of a run with Founding: starts the nodes, one now and one then, amid trouble; heal() ends it.
  void start_founding();
  void start();
  // What has ended by itself is started again. To be called now and then, from outside a callback.
  void supervise();
  // Everything works again: links, clocks, processes.
  void heal();
  // No further fault, and none goes away. The core is healed within itself and towards the clients;
  // to each of the others something more happens. From then on supervise() looks after the core.
  void freeze(const std::set<std::string>& core);

  // Machines of which nobody can demand that they serve while others are away: a record that rotted
  // is mended, and a rebuild ends, only with the help of all owners.
  std::set<std::string> unfit() const;
  // The one whose records rot under Fault::Damage.
  SimProcess& rotting_node() { return node_for(bad_disk_); }
  bool has(Fault fault) const;
  // Not all nodes are members.
  bool lets_join() const { return has(Fault::Join) || lets_leave(); }
  bool lets_leave() const {
    return has(Fault::Leave) || has(Fault::Absent) || has(Fault::DcChanges) || has(Fault::DcLoss);
  }
  // The machine of this stopped node goes to another cluster.
  void give_away(SimProcess& node);
  // Whose machine is another cluster's now.
  bool is_lost(const SimProcess& node) const { return &node.machine().first() == lost_; }
  const RingChanges& changes() const { return changes_; }
  // The disks that are put back, by node. They are of one machine.
  const std::map<std::string, Snapshot>& backups() const { return backups_; }
  // Damage has hit what a salvage needs to tell old records: a key file, or perhaps the list of
  // free pages.
  bool has_blinded_salvage() const { return has_blinded_salvage_; }
  // The disk of this node has lost something.
  std::function<void(const std::string& address)> on_loss;
  // A node without a layout is told to remove this one. Layouts show the other removals.
  std::function<void(const std::string& name)> on_remove = [](const auto&) {};
  // A strike may have changed the clock of a node.
  std::function<void()> on_strike = [] {};
  // This node has left for good, and its disk is emptied now.
  std::function<void(const std::string& name)> on_leave;
  // The disks of these nodes are gone, at one moment.
  std::function<void(const std::vector<std::string>& names)> on_lose_most;
  // Requests wait unmeasured on their way to a node that is slow or cut off from clients.
  struct Delay {
    std::string node, address;
    Instant from, until = Instant::max();

    // A stream backs off for as long as it was cut, and what has piled up has to drain.
    bool lasts_until(Instant time) const {
      return time <= until || time - until <= std::min<Duration>(until - from, 60s) + 5s;
    }
  };
  const std::vector<Delay>& delays() const { return delays_; }
  // What was done.
  const std::vector<Told>& story() const { return story_; }
  const std::vector<Strike>& strikes() const { return strikes_; }

 private:
  // A strike under way: which, and what it draws from.
  struct Stroke {
    Strike strike;
    Random random;
    bool lasting = false;  // never undone
    Duration up_to(Duration most) {
      return Duration(
          static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(most.count()) + 1)));
    }
  };

  // One strike after the other. Those of the whole run have plans of their own, so that the others
  // stay as they are without them.
  struct Plan {
    Random random;
    std::vector<Fault> faults;
    Duration mean_pause;
    std::size_t number;  // of the next strike
  };
  void follow(std::shared_ptr<Plan> plan);
  std::optional<Stroke> begin(std::size_t number, Fault fault);
  void strike(Stroke stroke);
  // False: the strike is left to a single node or link.
  bool strike_machine(Stroke& stroke, SimProcess& victim);
  // The victim alone, or in half of the cases all nodes of its machine.
  static std::vector<SimProcess*> draw_victims(Stroke& stroke, SimProcess& victim);
  // The links between this node's machine and all others, by their addresses.
  std::vector<std::pair<std::string, std::string>> outer_links(const SimProcess& node) const;
  void count_machine(const SimProcess& node, const std::string& what) const;
  void let_grow(SimMachine& machine);
  void grow(SimMachine& machine);
  void wipe_further_nodes(SimMachine& machine);
  void dissolve(SimMachine& machine, bool was_lost);
  bool may_start(const SimProcess& node) const;
  // One node; false: this fault is about links.
  bool strike_at(Stroke& stroke, SimProcess& victim);
  void strike_lives(Stroke& stroke, SimProcess& victim);
  void stop(Stroke& stroke, SimProcess& victim);
  void cut_at_work(Stroke& stroke, SimProcess& victim);
  void strike_time(Stroke& stroke, SimProcess& victim);
  SimProcess& node_with_bad_clock(Stroke& stroke);
  void freeze_machine(Stroke& stroke);
  void fix_clocks_behind_cut(Stroke& stroke);
  void set_clocks_ahead(Stroke& stroke);
  void set_clocks_back(Instant at_latest);
  void cut_off_for(const SimProcess& victim, Duration span,
                   fake::Traffic what = fake::Traffic::All);
  void cut_one_way_for_long(Stroke& stroke, const SimProcess& victim);
  void strike_disk(Stroke& stroke, SimProcess& victim);
  void fill_disks(Stroke& stroke);
  void wipe(Stroke& stroke, SimProcess& victim);
  void spoil_pages(Stroke& stroke, SimProcess& victim);
  void spoil_files(Stroke& stroke, SimProcess& node, bool loses_records);
  void reveal_bad_pages();
  void replace_machine(Stroke& stroke, SimProcess& victim);
  void put_old_copy_back(Stroke& stroke, SimProcess& victim);
  void strike_link(Stroke& stroke, SimProcess& one, SimProcess& other);
  void cut(Stroke& stroke, SimProcess& one, SimProcess& other);
  void filter(Stroke& stroke, const std::string& a, const std::string& b);
  void filter_all(Stroke& stroke, SimProcess& one);
  void swizzle(Stroke& stroke, SimProcess& victim);
  void part(Stroke& stroke);
  bool strike_clients(Stroke& stroke, SimProcess& node);
  void order(Stroke& stroke, SimProcess& node);
  struct Removal {
    std::vector<SimProcess*> movers;
    bool swap = false;
    Random random;
  };
  void move(Stroke& stroke);
  void relocate(Removal& removal);
  bool may_be_empty(const SimProcess& node) const;
  std::string new_address();
  std::string free_address(const SimProcess& node, Random& random);
  std::vector<Endpoint> draw_seeds(const SimProcess& node, Random& random) const;
  void lead_together(const std::vector<SimProcess*>& nodes);
  void let_leave(Stroke& stroke, SimProcess& victim);
  void take_back_after(Duration span, SimProcess& victim);
  void let_shift(Stroke& stroke, SimProcess& victim);
  // False: this cluster has racks, or is to stay without them.
  bool enable_racks(Stroke& stroke, SimProcess& at);
  void lose(Stroke& stroke, SimProcess& victim);
  void lose_most(Stroke& stroke);
  void go_on_without();
  bool strike_dc(Stroke& stroke);
  std::vector<SimProcess*> nodes_in(std::size_t dc) const;
  void cut_dc(Stroke& stroke, std::size_t dc);
  void lose_dc(Stroke& stroke, std::size_t dc);
  void start_deferred();
  // `was_lost`: the others have not taken what it had.
  void begin_anew(SimProcess& victim, bool was_lost = false);
  void count_changes(SimProcess& node);
  void name_members(SimProcess& node);
  void strike_copies(Stroke& stroke, SimProcess& victim);
  SimClient* living_client(Stroke& stroke);
  void kill_client(Stroke& stroke);
  void pause_client(Stroke& stroke);
  void cut_clients(Stroke& stroke, SimProcess& node);
  void slow_clients(Stroke& stroke, SimProcess& node);
  void strike_outside(const std::set<std::string>& core);
  void heal_inside(const std::set<std::string>& core);
  void heal_node(SimProcess& node);
  void let_in(SimProcess& node);
  void after(Duration pause, std::function<void()> task);
  // Records a delay at this node. The result calls `undo` and ends the delay.
  std::function<void()> begin_delay(const SimProcess& node, std::function<void()> undo);
  void undo_later(Stroke& stroke, Duration most, std::function<void()> task);
  void undo_perhaps(Stroke& stroke, std::function<void()> task);
  void start_again(SimProcess& victim);
  void let_join();
  void let_upgrade();
  void upgrade(SimProcess& node, membership::Release release = membership::kNewestRelease);
  void abort_changes(Stroke& stroke);
  void tell(const Stroke& stroke, const std::string& what);
  void tell(const std::string& line);
  SimProcess& node_for(std::uint64_t draw) { return *nodes_[draw % nodes_.size()]; }

  fake::World& world_;
  std::vector<std::unique_ptr<SimProcess>>& nodes_;
  Clients& clients_;
  const NemesisOptions options_;
  fake::Node& host_;
  std::optional<std::set<std::string>> core_;
  std::uint64_t bad_disk_;  // the one whose records rot
  std::uint64_t old_copy_;  // whose disk is put back, once
  bool lives_on_;           // it has another life after the backup
  std::map<std::string, Snapshot> backups_;
  bool put_back_ = false;
  const SimProcess* wiped_ = nullptr;
  const SimProcess* lost_ = nullptr;
  std::map<const SimProcess*, NodeId> member_ids_;  // as last seen
  std::set<const SimProcess*> held_back_, deferred_;
  std::map<const SimProcess*, Instant> lost_until_;  // till then it may not know that it is out
  bool founded_ = false;
  std::set<const SimProcess*> told_to_shift_;       // and not told to stay since
  std::set<const SimProcess*> joining_, changing_;  // as last seen
  // Till nobody knows them any more. By place: a run is to be the same each time.
  struct ByName {
    bool operator()(const SimProcess* a, const SimProcess* b) const {
      return a->name() < b->name();
    }
  };
  std::set<SimProcess*, ByName> lost_for_ever_;
  // The files with bad pages that their nodes have not met, by name.
  std::map<SimProcess*, std::map<std::string, FilePtr>, ByName> spoiled_;
  bool has_blinded_salvage_ = false;
  const SimProcess* unmended_ = nullptr;  // may have damaged records
  Instant ask_again_{};
  std::uint64_t asks_ = 0;
  RingChanges changes_;
  bool aims_ = false;
  std::size_t aimed_ = 0;
  bool moving_ = false;
  std::vector<std::string> vacated_;  // addresses that nodes had, and none has
  unsigned addresses_made_ = 0;
  std::vector<Delay> delays_;
  std::vector<Strike> strikes_;
  std::vector<Told> story_;
  Lifetime alive_;
};

}  // namespace parley::sim
