// Join: how a node that is on no ring comes to be on one. A decider.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "membership/machine_seat.h"
#include "membership/messages.h"
#include "membership/seeds.h"
#include "membership/topology/takeover.h"

namespace parley::membership {

struct JoinOptions {
  NodeId self;
  Endpoint self_at;
  std::string cluster_name;
  Seeds seeds;
  std::vector<Endpoint> members;   // of the cluster that was begun to join: as good as seeds
  bool found = false;              // --found
  std::string replaces;            // --replace: it is to become a member, and founds nothing
  std::string name;                // --name
  bool copies = false;             // this boot serves nothing before it has its share of the data
  bool gave_up = false;            // a cluster of its own, for that of a seed
  std::optional<ClusterId> known;  // a join that was begun in an earlier boot: this one or none
  Duration retry = 200ms;
  std::string dc = NodeRecord().dc;  // --dc
  MachineSeat seat = {};
  MachineStart machine = {};
  Duration takeover_timeout = 60s;
  std::optional<Endpoint> own_address = std::nullopt;  // see Takeover
  Exclusion exclusion = {};                            // as an earlier boot has saved it
};

struct JoinOutbox {
  // This empty directory is to become that member's (replacement.h).
  struct Place {
    NodeRecord member;
    Generation generation = 0;
    std::vector<std::uint32_t> further_seats = {};  // of that member's machine
  };
  std::vector<Endpoint> asks;
  std::vector<Endpoint> place_asks;  // ask these whether the place of `place_of` is free
  std::string place_of;
  std::optional<Endpoint> applies_to;  // ask this member to put us into the layout
  bool found = false;                  // mint a cluster, save it, become its first member
  bool allocate = false;  // take slots on the shown ring, save durably, then on_saved()
  bool member = false;    // done: publish
  std::optional<Place> place;
  std::optional<Exclusion> exclusion;  // save this
  bool copies_first = false;  // there is data: join anew in a boot that copies its share first
  std::optional<Error> refused;
};

class Join {
 public:
  explicit Join(JoinOptions options);

  // What the seeds mean from the next round on.
  void set_seeds(Seeds seeds);
  void on_ask_answer(Instant now, const Endpoint& seed, const Result<JoinAskReply>& answer,
                     JoinOutbox& out);
  void on_place_answer(Instant now, const Endpoint& from, const Result<JoinAskReply>& answer,
                       JoinOutbox& out);
  void on_admission(Instant now, const Status& answer, JoinOutbox& out);
  void on_saved(JoinOutbox& out);
  void on_tick(Instant now, JoinOutbox& out);
  Instant next_wake() const;

  // What to answer to other nodes that ask while we have no cluster.
  bool would_found() const {
    return begins_machine() && options_.replaces.empty() &&
           (may_found() || options_.found || alone());
  }
  // False for a further node, and for a first one that has lost its data: their machine is in a
  // cluster already, or is about to be, so they found none.
  bool begins_machine() const;
  // This node has a name, or is to replace a member by its name. It then finds its place in the
  // cluster that a seed shows.
  bool goes_by_names() const;
  // No cluster to join has been found, nor is one being founded.
  bool is_looking() const { return phase_ == Phase::Resting || phase_ == Phase::Asking; }
  // The member list that slots go by; valid once a seed has shown its cluster.
  const JoinAskReply& shown() const { return *shown_; }
  // One line for people; changes only when the reason does.
  const std::string& waiting_for() const { return waiting_for_; }

 private:
  enum class Phase : std::uint8_t { Resting, Asking, Polling, Applying, Saving, Over };

  void rest(Instant now, std::string why);
  // Of nodes that gave up their clusters for each other's, none need be the first seed.
  bool may_found() const { return first_seed_ || options_.gave_up; }
  bool alone() const { return others_.empty() && unresolved_.empty(); }
  bool founds_alone() const;
  bool forbids_founding(const Result<JoinAskReply>& answer) const;
  void begin(Instant now, JoinOutbox& out);
  void follow_first(const Endpoint& first, const JoinAskReply& answer, JoinOutbox& out);
  void judge_answers(Instant now, JoinOutbox& out);
  bool seeks_place(Instant now, const Endpoint& seed, const JoinAskReply& shown, JoinOutbox& out);
  Result<Generation> judge_poll(Instant now, JoinOutbox& out);
  void heed_place(Instant now, const JoinAskReply& answer, JoinOutbox& out);
  void heed_layout(const Endpoint& seed, const JoinAskReply& shown, JoinOutbox& out);

  JoinOptions options_;
  Phase phase_ = Phase::Resting;
  std::vector<Endpoint> others_;         // seeds but ourselves, each once
  std::vector<std::string> unresolved_;  // names of seeds without an address
  bool first_seed_ = false;

  std::string waiting_for_;
  Instant wake_{};
  std::map<Endpoint, std::optional<Result<JoinAskReply>>> answers_;
  std::optional<JoinAskReply> shown_;
  std::optional<PlacePoll> poll_;  // none if the operator has named the member: one seed is enough
  std::map<NodeId, Takeover> takeovers_;  // a name may pass to another member
};

}  // namespace parley::membership
