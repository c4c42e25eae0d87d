// SWIM with Lifeguard, as a decider: datagrams, evidence and time in; datagrams, changes and a
// wake-up time out. Das, Gupta, Motivala (DSN 2002); Dadgar, Phillips, Currey (arXiv:1707.00788).
//
// What differs from memberlist: a persisted generation orders boots of a node; nobody is forgotten
// who may come back; what others say about a dead member is checked before it is believed; digests
// in every datagram tell within a period that records are missing.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/result.h"
#include "membership/identity/acceptance.h"
#include "membership/identity/boot_history.h"
#include "membership/machine_majority.h"
#include "membership/member.h"
#include "membership/swim/awareness.h"
#include "membership/swim/datagram.h"
#include "membership/swim/dissemination.h"
#include "membership/swim/suspicion.h"

namespace parley::membership {

// Values of MembershipOptions, see there.
struct SwimOptions {
  Duration probe_interval = 1s;
  Duration probe_timeout = 500ms;
  std::size_t indirect_probes = 3;
  std::size_t suspicion_factor = 4;
  std::size_t max_suspicion_factor = 6;
  int max_health_score = 8;
  Duration dead_probe_interval = 2s;
};

struct SwimOutbox {
  struct Send {
    Endpoint to;
    Datagram datagram;
  };
  struct StreamProbe {
    NodeId node;
    std::uint64_t probe = 0;  // give it back to on_stream_answer
    Endpoint at;
  };
  struct Sync {
    NodeId node;
    Endpoint at;  // where it was heard; its record may be missing or old
  };
  std::vector<Send> sends;
  // Dial it: is anybody listening? Give a refusal to on_refused.
  struct Knock {
    NodeId node;
    Endpoint at;
    Generation generation = 0;
  };
  std::vector<StreamProbe> stream_probes;
  std::vector<Knock> knocks;
  std::vector<Sync> syncs;             // their records differ from ours
  std::vector<NodeId> returned;        // were dead or left, or run in a new boot
  bool changed = false;                // some member's generation, incarnation or liveness
  std::vector<OtherBoot> other_boots;  // of this very node
  std::optional<NodeId> accepted_by;   // this member accepts our boot, or takes it if we answer
  std::vector<std::pair<Generation, BootMark>> covered_boots;  // of ours, that a rebuild covers
  std::optional<Endpoint> copy_at;      // a process with our id asked from there whether we live
  std::optional<Endpoint> own_address;  // what we asked there came back to us
  std::uint64_t commits_known = 0;      // that this boot of ours has told, as others remember
  bool nonce_learned = false;           // of some member's boot
  bool boot_may_be_over = false;        // some member is suspected, dead or has said goodbye
  std::uint64_t probe_failures = 0;     // probes of members believed up that nobody answered
  // What was heard is a member's own answer to a ping of ours, sent so long before.
  std::optional<Duration> round_trip;
};

class Swim {
 public:
  struct Peer {
    Endpoint endpoint;
    Claim claim;            // what we believe: the highest heard
    bool verified = false;  // itself heard in this boot of ours
    std::optional<Instant> last_heard;
    std::optional<Duration> rtt;
    std::uint64_t view_digest = 0, ring_digest = 0;  // as last said by it
    std::uint8_t health = 0;
    // Probes that it answered over a stream since its last datagram.
    std::size_t stream_answers = 0;

   private:
    friend class Swim;
    std::optional<Suspicion> suspicion;
    std::optional<Instant> asked_last;  // its last question, see next_question_at
    std::optional<Instant> answered;    // last unasked-for correction sent to it
    std::optional<Instant> out_of_turn;
    std::optional<Instant> knocked;
    // A boot later than the one that we accept is said to be there (swim_boots.cpp).
    std::optional<Endpoint> later_at;
    // Another process with its id speaks, in a boot of the same generation. Perhaps nobody else
    // accepts the one that we know, and could confirm that it is gone.
    bool another_speaks = false;
    // Since when another boot speaks and the one that we accept does not answer.
    std::optional<Instant> replaced_since;
    bool is_no_successor = false;   // that other boot, for certain
    std::set<NodeId> accept_other;  // members that say since then that the other one is up
    bool asked_later = false;       // while it is dead to us, both places are asked in turn
    struct Question {
      std::uint64_t sequence = 0;
      Generation boot = 0;  // the one that it named
      Endpoint at;
      Instant asked;
    };
    std::optional<Question> question;
    // Another's word that it is dead, which our own evidence does not bear out: our next failed
    // probe agrees, its next word refutes.
    std::optional<Claim> unchecked;
    Generation admitted = 0;  // the latest boot that asked for copies of data
  };

  Swim(const SwimOptions& options, const NodeId& self, BootHistory history, Random random);

  // A member record was learned (or moved to another address). `claim.node` is the member; what is
  // already believed about it stays if it is higher. Members that are believed up are probed at
  // once, since nobody has heard them yet.
  void learn(Instant now, const Endpoint& endpoint, const Claim& claim, SwimOutbox& out);

  void on_datagram(Instant now, const Endpoint& from, const Datagram& datagram, SwimOutbox& out);
  // What another member said over a stream, of any number of members.
  void on_claims(Instant now, const NodeId& from, const std::vector<Claim>& claims,
                 SwimOutbox& out);
  // A probe over a stream was answered by `node` itself, in the boot that `answer` names.
  void on_stream_answer(Instant now, std::uint64_t probe, const Claim& answer, SwimOutbox& out);
  // The kernel refused a datagram: evidence against the way to it and against our own health.
  void on_send_failed(Instant now, const Endpoint& to, SwimOutbox& out);
  // Nobody listens where `knock` was sent: its kernel said so.
  void on_refused(Instant now, const SwimOutbox::Knock& knock, SwimOutbox& out);
  // A call to it failed or its connection broke.
  void on_evidence(Instant now, const NodeId& node, SwimOutbox& out);
  // At next_wake() or later. `lag`: how late this process is known to run for other reasons.
  void on_tick(Instant now, Duration lag, SwimOutbox& out);
  Instant next_wake() const;

  // Is a process with our id running there? Its answer comes back as one of `other_boots`.
  void ask_other_boot(const Endpoint& at, SwimOutbox& out);
  // Somebody says that a later boot of this member is there.
  void on_later_boot(Instant now, const NodeId& node, const Endpoint& at, SwimOutbox& out);
  // While on, our datagrams say that we do not serve yet.
  void set_introducing(bool on) { introducing_ = on; }
  // Is it the very boot that we take for the member? What a later one remembers may be a copied
  // disk's memory, until it has been asked whose it is.
  bool is_current(const Claim& boot) const;
  // Is it the member, so that its requests for copies of data are taken? `asks`: it has sent one;
  // else it only says how much it has stored.
  bool admits(const Claim& boot, const Endpoint& listens_at, bool asks);
  // A member's disk has so many commits in this boot of it.
  void heard_commits(const Claim& boot);
  // The next two count machines, apart from the own one. `machines` has those of further nodes.
  void set_machines(std::map<NodeId, std::uint64_t> machines) { machines_ = std::move(machines); }
  // Most members run in other boots than this node remembers, so it has known only their copies.
  bool remembers_copies(Instant now) const;
  // Forgets the boots of members that are over, where the member speaks in another one and most of
  // the rest accept that. Whose they were.
  std::vector<NodeId> forget_contradicted(Instant now);
  void set_history(BootHistory history) { history_ = std::move(history); }

  // It is no member any more. As long as it is up it may not know, and stays.
  void forget(const NodeId& node);
  bool has_forgotten(const NodeId& node) const { return forgotten_.contains(node); }

  // Goodbye: tells every member once; call again to repeat it. Nothing is probed afterwards.
  void leave(Instant now, SwimOutbox& out);

  // What our own datagrams say from now on. A change is told to some members at once, so that
  // whoever lacks the records hears of it before its turn to be probed.
  void set_digests(Instant now, std::uint64_t view, std::uint64_t ring);

  Claim self_claim() const;
  const std::map<NodeId, Peer>& peers() const { return peers_; }
  int health() const { return awareness_.score(); }

 private:
  struct Probe {
    NodeId target;
    Endpoint at;
    Generation boot = 0;  // the one that it named
    Instant sent, indirect_at, ends_at;
    Instant asked_at{}, knock_at{};  // since asked_others
    bool asked_others = false;
    bool counts = true;     // a failure accuses; false for members believed down
    bool is_first = false;  // sent when the member became known
    bool blamed = false;    // has cost its step of our health
    std::size_t helpers = 0;
    std::set<NodeId> owing;  // helpers of which neither ack nor nack has come

    Instant wake() const {
      if (!asked_others) return indirect_at;
      return counts ? std::min(ends_at, knock_at) : ends_at;
    }
  };
  struct Relay {  // a probe on behalf of another
    Endpoint origin;
    NodeId origin_node, target;
    std::uint64_t origin_sequence = 0;
    Instant ends_at;
  };

  // swim_claims.cpp
  bool hear(Instant now, const Endpoint& from, const Datagram& datagram, SwimOutbox& out);
  void on_own_id(const Endpoint& from, const Datagram& datagram, SwimOutbox& out);
  void believe(Instant now, const Claim& claim, bool first_hand, SwimOutbox& out);
  void weigh(Instant now, const NodeId& from, const Claim& claim, SwimOutbox& out);
  void weigh_about_me(Instant now, const NodeId& from, const Claim& claim, SwimOutbox& out);
  static void note_other_boot(const NodeId& from, const Claim& claim, Peer& peer);
  void weigh_accusation(Instant now, const Claim& claim, Peer& peer, SwimOutbox& out);
  bool doubtful(const Claim& claim, const Peer& peer) const;
  // `refused`: its kernel said so; else our probe failed.
  void accuse(Instant now, const NodeId& node, bool refused, SwimOutbox& out);
  void correct(Instant now, const NodeId& about, const NodeId& whom, const Endpoint& at,
               SwimOutbox& out);

  // swim_boots.cpp
  MachineMajority count_machines(const std::set<NodeId>& in_favour, const NodeId& except) const;
  bool accepts_later_boot(Instant now, const Endpoint& from, const Datagram& d, SwimOutbox& out);
  void on_other_boot(Instant now, const NodeId& node, SwimOutbox& out);
  void ask_later_boot(Instant now, const NodeId& node, const Endpoint& at, SwimOutbox& out);
  bool answers_for(const Endpoint& from, const Datagram& ping, bool by_member,
                   SwimOutbox& out) const;
  Datagram ping_of(const NodeId& node, std::uint64_t sequence) const;

  // swim.cpp
  void note_time(Instant now);
  void answer_ping(Instant now, const Endpoint& from, const Datagram& datagram, SwimOutbox& out);
  void probe_for_other(Instant now, const Endpoint& from, const Datagram& datagram,
                       SwimOutbox& out);
  static bool vouches_for_another(const Datagram& ack, const Claim& known);
  void ask_for_records(const NodeId& unknown, const Endpoint& from, SwimOutbox& out);
  void take_ack(Instant now, const Datagram& datagram, SwimOutbox& out);
  void send(const Endpoint& to, const NodeId& node, Datagram datagram, SwimOutbox& out);
  void gossip(Instant now, SwimOutbox& out);
  void gossip_soon(Instant now);
  std::size_t cluster_size() const { return peers_.size() + 1; }

  // swim_probe.cpp
  void probe(Instant now, const NodeId& node, SwimOutbox& out, bool urgent = false);
  void probe_out_of_turn(Instant now, const NodeId& node, SwimOutbox& out, bool urgent = true);
  void probe_next(Instant now, SwimOutbox& out);
  void probe_the_dead(Instant now, SwimOutbox& out);
  void knock(Instant now, const NodeId& node, SwimOutbox& out);
  void ask_others(Instant now, std::uint64_t sequence, Probe& probe, SwimOutbox& out);
  void end_probes(Instant now, SwimOutbox& out);
  void end_relays(Instant now, SwimOutbox& out);
  void convict(Instant now, SwimOutbox& out);
  Instant suspicion_deadline(const Peer& peer) const;
  Instant next_question_at(const Peer& peer) const;
  Instant conviction_at(const Peer& peer) const;
  bool asked_too_long_ago(Instant now, const Peer& peer) const;
  void ask_suspects(Instant now, SwimOutbox& out);
  std::vector<NodeId> some_up(std::size_t count, const NodeId& except);
  std::vector<NodeId> draw_alive(std::size_t count, const NodeId& except);
  void extend_all(Duration gap);

  static constexpr std::size_t kProbesAtOnce = 32;

  // Constant after construction.
  const SwimOptions options_;
  const NodeId self_;
  BootHistory history_;

  Random random_;
  Incarnation incarnation_ = 0;
  bool left_ = false, introducing_ = false;
  std::map<std::uint64_t, Endpoint> asked_own_id_;  // by sequence: ask_other_boot, the last few
  Awareness awareness_;
  Dissemination news_;
  std::map<NodeId, Peer> peers_;
  std::set<NodeId> forgotten_;  // former members; none of them is in peers_
  std::map<NodeId, std::uint64_t> machines_;
  // Of peers_, so that no call walks through a large cluster to find them.
  std::size_t alive_ = 0;
  std::set<NodeId> suspects_, replaced_;
  std::vector<NodeId> known_;
  std::uint64_t view_digest_ = 0, ring_digest_ = 0;
  bool digests_are_news_ = false;

  std::uint64_t sequence_;
  std::map<std::uint64_t, Probe> probes_;  // by our sequence
  Instant probe_wake_ = Instant::max();    // none of them has anything to do before
  std::map<std::uint64_t, Relay> relays_;  // by our sequence
  std::vector<NodeId> round_;              // shuffled; probed from the back
  std::vector<NodeId> dead_round_;
  std::optional<Instant> next_probe_, next_dead_probe_, next_gossip_;
  std::optional<Instant> awake_at_;  // the last call of any kind
  Instant no_conviction_before_{};
};

}  // namespace parley::membership
