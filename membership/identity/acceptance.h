// Acceptance decides whether this process may act as the member whose id is on its disk. That is
// not obvious, because disks are copied for backups and test systems, and each copy that is started
// claims the same id. Pure: on_ functions are events, and CopyGuard performs the steps.
//
// Each member accepts one boot of this node at a time. A member that accepts another boot than this
// one objects. The rules are these:
//
// - A restarted node is accepted once most of the other members accept its boot. It must also be
//   able to serve alone, so it is accepted too if nobody objects for a second.
// - A process that is accepted stays, whatever its generation. One that is starting exits if it
//   meets such a process, and of two that are starting the earlier boot exits.
// - If a member knows a boot that this disk does not include (boot_history.h), the disk lacks
//   writes, and a starting process is in doubt. It is never accepted. Once that boot is over, the
//   node restarts with a higher generation and rebuilds itself. If that boot had another address,
//   it may only be restarting, so this one first waits for the takeover timeout.
// - A process that is accepted exits only if most members have accepted another one in its place.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "base/units.h"
#include "membership/identity/boot_history.h"
#include "membership/view.h"

namespace parley::membership {

// These complete "it waits for ...".
inline constexpr const char* kAwaitsAcceptance = "the other members to accept this node's restart";
inline constexpr const char* kAwaitsDisk =
    "its disk to save its state (if that is full, make room)";

// A report of another boot with this node's id.
struct OtherBoot {
  Generation generation = 0;
  BootMark mark;
  Liveness liveness = Liveness::Alive;  // The reporter believes this.
  std::optional<Endpoint> at;           // Datagrams do not tell a boot's address, but records do.
  NodeId reporter;                      // It is nil if that boot itself has answered.
  bool is_accepted = true;              // A boot that answers tells whether it is accepted.
  bool by_member = true;                // If not, the reporter may be a copy of a member.
  std::optional<Endpoint> reporter_at = std::nullopt;  // Its datagram came from there.
};

// The members of the cluster apart from this node.
struct OtherMembers {
  std::size_t count = 0;
  std::function<bool(const NodeId&)> is_up;
  // Where nodes share machines, this tells whether they stand for most of the other machines.
  std::function<bool(const std::set<NodeId>&)> are_most = nullptr;
};

class Acceptance {
 public:
  // A node that founds or joins a cluster has no earlier boot to fear, and begins as Accepted.
  enum class State : std::uint8_t {
    Saving,           // It saves this boot, so that the next one will know it as its own.
    AskingMembers,    // It asks a few members which boot they accept, and tells nothing itself.
    AskingOtherBoot,  // They have named another address, where a process may answer.
    Announced,        // It gossips with all members, and waits until they accept this boot.
    Accepted,
  };
  enum class Step : std::uint8_t {
    Wait,
    AskMembers,      // Each answer or failure is followed by on_answer().
    AwaitOtherBoot,  // It is followed by on_timeout().
    Announce,        // It is followed by on_announced().
    Accept,          // The node may publish views from now on.
    Rebuild,         // The node restarts above max_generation(), and rebuilds itself.
    Exit,            // The process at rival_address() is this node.
  };

  // `address` is absent if other processes may listen there too, as behind a wildcard.
  Acceptance(BootHistory history, std::optional<Endpoint> address, Duration takeover_timeout)
      : history_(std::move(history)), address_(std::move(address)), timeout_(takeover_timeout) {}

  // These lead through the states, in this order. If another process has replaced this node before,
  // it `needs_majority`: the silence of the members is not enough then.
  void on_restart(bool needs_majority);
  Step on_saved(Instant now, std::size_t members_to_ask);
  Step on_answer(bool is_ok);
  Step on_timeout();
  // A joiner that resumes an earlier join enters here, without the steps before.
  void on_announced(Instant now, std::size_t others, const std::optional<Endpoint>& previous);

  // These may come in any state, and decide() follows them.
  void on_other_boot(Instant now, const OtherBoot& other);
  // The member has accepted this boot, in answer to a question that was sent at `asked`.
  void on_accepted_by(const NodeId& member, Instant asked);
  // A question to another boot at this address has come back to this very process.
  void on_own_address(const Endpoint& address);
  // It is also called once a second until is_settled(). It gives Wait, Accept, Rebuild or Exit.
  Step decide(Instant now, const OtherMembers& members);

  State state() const { return state_; }
  bool is_accepted() const { return state_ == State::Accepted; }
  bool is_settled() const { return is_accepted() && objections_.empty(); }
  bool is_in_doubt() const { return doubted_at_.has_value(); }
  // Another process with this id may send a datagram, although this one does not gossip yet.
  bool expects_rival() const { return state_ == State::AskingMembers || !other_addresses_.empty(); }
  // Completes "it waits for ...", and says what an operator can do if the wait does not end. Once
  // the boot is accepted it is empty, unless a member may still refuse to send it data.
  std::string waiting_for() const;

  BootHistory& history() { return history_; }
  const BootHistory& history() const { return history_; }
  // A boot is missed if the history does not include it.
  bool is_missed(const OtherBoot& boot) const {
    return !history_.includes(boot.generation, boot.mark);
  }
  // Tells whether the rebuild that is under way makes up for a missed boot.
  bool rebuild_makes_up_for(const OtherBoot& other) const;
  // The next boot's rebuild will make up for these.
  const Boots& missed_boots() const { return missed_; }
  Generation max_generation() const { return max_generation_; }

  struct Objection {
    OtherBoot boot;
    Instant first, last;  // The member has reported that boot at these times.
  };
  // The driver keeps asking these members and these addresses, since their answers end each wait.
  const std::map<NodeId, Objection>& objections() const { return objections_; }
  const std::set<Endpoint>& other_addresses() const { return other_addresses_; }
  std::string rival_address() const;

 private:
  void on_missed_boot(Instant now, const OtherBoot& other);
  const OtherBoot& add_objection(Instant now, const OtherBoot& other);
  Step decide_while_starting(Instant now, const OtherMembers& members);
  Step decide_while_accepted(Instant now, const OtherMembers& members) const;
  bool outranks(const OtherBoot& rival) const;
  bool is_earlier_boot(const OtherBoot& other) const;
  // No boot that had this process's address can still run, whatever the members believe.
  bool was_here(const OtherBoot& other) const { return address_ && other.at == address_; }
  bool has_stopped(const OtherBoot& other) const {
    return !is_up(other.liveness) || was_here(other);
  }

  BootHistory history_;
  std::optional<Endpoint> address_;
  Duration timeout_;
  State state_ = State::Accepted;
  bool needs_majority_ = false;
  bool is_old_copy_ = false;  // A boot that the history lacks had this very address.
  std::size_t asked_ = 0, answered_ = 0, failed_ = 0;  // These count in AskingMembers.
  Instant first_asked_{};
  std::optional<Instant> doubted_at_;  // A missed boot was last reported at this time.
  std::optional<Instant> over_since_;  // A missed boot was first reported as over at this time.
  std::optional<OtherBoot> rival_;     // It has answered, and outranks this boot.
  std::map<NodeId, Objection> objections_;
  std::set<NodeId> accepted_by_;
  // Since this boot was accepted, this member has reported that an earlier one still runs.
  std::optional<NodeId> follows_earlier_;
  std::set<Endpoint> other_addresses_;
  Boots missed_;
  Generation max_generation_ = history_.generation;
};

}  // namespace parley::membership
