// A model of one node with two other members, for the explorer of a start. The node's disk may have
// a copy, so there are two processes. Each runs the real StartMachine, Acceptance and BootHistory,
// and the model stands in for their drivers, the disks and the members. It is a value, so the
// explorer can copy it at any point.
#pragma once

#include <array>
#include <bitset>
#include <optional>
#include <string>
#include <vector>

#include "membership/identity/acceptance.h"
#include "node/start/start_machine.h"

namespace parley::node::start_model {

inline constexpr Duration kTakeoverTimeout = 15s;

// Each bit is a write that a client has made at quorum.
using Writes = std::bitset<512>;

// These falsify an event or an effect.
enum class Bug {
  None,
  GenerationNotSaved,
  DoubtNotMarked,
  RefusalNotMarked,
  MoveIgnored,
  StopAlwaysClean,
  OneCoOwnerIsEnough,
  RivalsIgnored,
  AddressNeverLearned,
};

struct Disk {
  StoredIdentity identity;
  std::optional<membership::SavedBoots> history;  // It is absent in an empty directory.
  int saved_address = 0;
  std::uint64_t commits = 0;
  Writes data;
  bool was_replaced = false, has_missed_purge = false, has_old_data = false, is_full = false;

  // The rest is known only to the model.
  Generation max_opened = 0;
  std::pair<Generation, std::uint64_t> accepted;  // This is its last boot that was accepted.
  bool was_copied_running = false;
  bool was_warned = false;  // It has saved, or should have, that a member knows better.
  // The manual's two limits: it is an old copy that has reached nobody who knows that, or it has
  // waited in vain for a co-owner until the takeover timeout.
  bool is_past_limit = false;
};

// Something that is under way in a process. Writes to its disk end in the order of their start.
struct Pending {
  enum class Kind : std::uint8_t {
    SaveBoot,
    SaveHistory,
    SaveLastHistory,
    SaveMark,
    SaveId,
    SaveCleanStop,
    SaveReplaced,
    SaveVerdict,
    Prepare,  // This is the last kind that needs the disk.
    Open,
    Resolve,
    FindRoom,
    Erase,
    FindMember,
    Answer,
    RivalTimeout,
    Gossip,
    Compare,
    JudgeDisk,
    Drain,
  };
  Kind kind = Kind::Open;
  std::uint64_t argument = 0;  // It is a member's index, or the value that is saved.
  bool needs_disk() const { return kind <= Kind::Prepare; }
};

struct Process {
  int address = 0;
  Disk disk;
  bool runs = false;
  StartMachine machine;
  std::optional<membership::Acceptance> acceptance;
  std::vector<Pending> pending;
  bool gossips = false, has_moved = false, counts = false, is_refused = false;
  std::optional<Instant> accepted_at, timeout_at;
  std::array<bool, 2> reaches = {true, true}, compared = {};
};

struct Member {
  bool is_up = true;
  // It accepts this boot of the node.
  Generation generation = 0;
  membership::BootMark mark;
  int address = 0;
  int silent_for = 0;  // It takes that boot for dead after two seconds.
  Generation admitted = 0;
  Writes data;
};

class Model {
 public:
  explicit Model(Bug bug = Bug::None) : bug_(bug) {}

  // The first process has founded the cluster, and serves.
  void found();
  void start(std::size_t process);
  void kill(std::size_t process);
  void stop(std::size_t process);
  void heal();

  // Whether that pending event can happen now, and makes it happen.
  bool is_enabled(std::size_t process, std::size_t index) const;
  void deliver(std::size_t process, std::size_t index);
  // Delivers the oldest event that is enabled. Gives false if there is none.
  bool deliver_next();
  // A second passes: the members gossip, timers fire, and each process that serves takes a write.
  void tick();

  bool serves(std::size_t process) const;
  // Gives the text of /readyz.
  std::string wait_reason(std::size_t process) const;
  // It changes whenever the start has made a step.
  std::uint64_t progress() const;

  std::array<Process, 2> processes;
  std::array<Member, 2> members;
  bool processes_reach_each_other = true;
  std::string broken;  // This names the first rule that was broken.
  std::bitset<32> states_seen, effects_seen;

 private:
  void add(Process& p, Pending::Kind kind, std::uint64_t argument = 0) {
    p.pending.push_back({kind, argument});
  }
  void perform(Process& p, const StartMachine::Effects& effects);
  void perform(Process& p, StartMachine::Effect effect);
  void perform(Process& p, membership::Acceptance::Step step);
  void on_saved(Process& p, const Pending& write);
  void on_event(Process& p, const Pending& event);
  void open_ports(Process& p);
  void save_history(Process& p, bool is_old_copy);
  void compare(Process& p, std::size_t member);
  void gossip(Process& p, std::size_t member);
  void report(Process& p, std::size_t member);
  void hear(Process& p, const membership::OtherBoot& other);
  void ask_rival(Process& p);
  void decide(Process& p);
  void on_accepted(Process& p);
  void write(Process& p);
  void check();
  void hold(bool holds, const char* rule) {
    if (!holds && broken.empty()) broken = rule;
  }

  bool reaches(const Process& p, std::size_t member) const {
    return p.runs && p.reaches[member] && members[member].is_up;
  }
  bool is_current(const Process& p, const Member& member) const;
  bool is_admitted(const Process& p, std::size_t member) const;
  bool has_quorum(const Process& p) const;

  Bug bug_;
  Instant now_{1s};
  std::uint64_t next_nonce_ = 1;
  std::size_t writes_ = 0;
  Writes acknowledged_;
};

}  // namespace parley::node::start_model
