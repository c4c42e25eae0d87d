// RecordExchange: what a member tells another one of the records that both should hold, and which
// of the other's words it believes. A decider over the records and over Swim.
//
// The rule: a record is believed only from the boot that wrote it, since nobody else raises its
// (generation, version). Where a copy of a node's disk runs too, whoever speaks or is spoken of may
// be a boot that the members do not accept: its words wait until Swim has found out, or are
// dropped.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "membership/messages.h"
#include "membership/records/record_codec.h"
#include "membership/records/records.h"
#include "membership/swim/swim.h"

namespace parley::membership {

// What a message has changed. If anything, the records must be saved.
struct RecordNews {
  bool changed = false;
  bool is_of_member = false;  // its sender is in the boot that is accepted
};

// The current boots of the other members, by which old copies of their disks are noticed.
struct KnownBoots {
  std::map<NodeId, BootMark> marks;  // of those that their records name
  LaterBoots later;
  bool operator==(const KnownBoots&) const = default;
};

class RecordExchange {
 public:
  // `self` is this node's own record, as it is at any moment; `commits` counts those of its disk.
  RecordExchange(const NodeRecord& self, Records& records, Swim& swim,
                 std::function<std::uint64_t()> commits)
      : self_(self), records_(records), swim_(swim), commits_(std::move(commits)) {}

  // What the last boot knew of the others' boots: believed until Swim has heard of them.
  void remember(KnownBoots boots) { remembered_ = std::move(boots); }

  // What is believed of a member, and of this node.
  Claim claim_of(const NodeRecord& record) const;
  Claim own_claim() const;
  KnownBoots known_boots() const;

  // Asks for all that is known, and tells nothing.
  MemberSync question() const;
  // Names all that this node has, and asks for what it lacks. Until the others accept its boot
  // (`accepted`) it says nothing of itself, so each answer tells which boot they accept; and its
  // record might take another one's place.
  MemberSync summary(bool accepted) const;
  // What the sender of `message` asked for, and, if it named all that it has, what it lacks and
  // what this node lacks.
  MemberSync answer_to(const MemberSync& message) const;

  RecordNews take(Instant now, const MemberSync& message, const Endpoint& from, SwimOutbox& out);
  // What a message tells of another boot of this node, and where that was. `by_member`: its sender
  // is in the boot that is accepted.
  void take_own(const MemberSync& message, bool by_member, SwimOutbox& out) const;
  // Records that waited for the boot that wrote them.
  bool has_waiting() const { return !waiting_.empty(); }
  RecordNews take_waiting(Instant now, SwimOutbox& out);

 private:
  struct Waiting {
    NodeRecord record;
    std::uint64_t nonce = 0;  // of the boot that wrote it; 0: not known
  };
  using NodeSummaries = std::map<NodeId, const MemberSync::NodeSummary*>;

  MemberSync::NodeSummary summary_of(const NodeRecord& record) const;
  void answer_wanted(const MemberSync& message, MemberSync& answer) const;
  void ask_for_nodes(const MemberSync& message, MemberSync& answer) const;
  void tell_nodes(const MemberSync& message, const NodeSummaries& theirs, MemberSync& answer) const;
  void compare_keyspaces(const MemberSync& message, MemberSync& answer) const;
  bool is_word_of_member(Instant now, const MemberSync& message, const Endpoint& from,
                         SwimOutbox& out);
  void take_record(Instant now, const NodeRecord& record, const std::map<NodeId, Claim>& claims,
                   RecordNews& news, SwimOutbox& out);

  const NodeRecord& self_;
  Records& records_;
  Swim& swim_;
  const std::function<std::uint64_t()> commits_;
  KnownBoots remembered_;
  std::map<NodeId, Waiting> waiting_;
};

}  // namespace parley::membership
