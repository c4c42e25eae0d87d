// OwnLife: may this process be the node whose id its disk holds? Disks are copied, for backups and
// test systems, and every copy that runs claims the same id. A decider.
//
// The rule:
// - Who serves, and whom the others hold with, stays. A process that is not serving yet goes when
//   another one answers with its id, whatever their generations; of two that do not serve, the
//   earlier life goes. Of two that serve, each with half of the others, the later one goes.
// - A disk follows only upon lives that are behind it (lineage.h). Where a member knows another
//   life that is over, this disk is an old copy: it begins again above it, and rebuilds itself.
//   At another address than that life it first waits for it to come back: its node may only be
//   restarting.
// - It serves once most of the others hold with this life, or when nobody is there who does not.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/units.h"
#include "membership/identity/lineage.h"
#include "membership/view.h"

namespace parley::membership {

// Another life of this very node.
struct OtherLife {
  Generation generation = 0;
  LifeMark mark;                        //
  Liveness liveness = Liveness::Alive;  // as whoever tells of it believes
  std::optional<Endpoint> at;           // where it spoke, or its record says that it is
  NodeId told_by;                       // nil: it answered this node itself, so it runs
  bool serves = true;                   // of one that answered
  bool by_member = true;                // whoever tells is in the life that is held with
  std::optional<Endpoint> told_from = std::nullopt;  // where that one was heard, by a datagram
};

// Who else is in the cluster.
struct Company {
  std::size_t others = 0;
  std::function<bool(const NodeId&)> is_up;
  // Where nodes share machines, this tells whether they stand for most of the other machines.
  std::function<bool(const std::set<NodeId>&)> are_most = nullptr;
};

class OwnLife {
 public:
  enum class Verdict : std::uint8_t {
    Wait,        // show no view, and go on asking
    Serve,       //
    BeginAgain,  // an old copy: above highest(), with a rebuild
    Refused,     // another process is this node: see rival_at()
  };

  // `self_at`: where nobody else can listen, as this process does; nullopt while that is not known.
  // `patience`: how long a life that is over may take to come back.
  OwnLife(Lineage lineage, std::optional<Endpoint> self_at, Duration patience)
      : lineage_(std::move(lineage)), self_at_(std::move(self_at)), patience_(patience) {}

  void set_lineage(Lineage lineage) { lineage_ = std::move(lineage); }
  // After a restart: until judge() says Serve, this node serves nothing.
  void introduce(Instant now);
  // Another process had taken this node's place, so the silence of the others is not enough.
  void require_acceptance() { needs_acceptance_ = true; }
  // Where this disk's last life was, if it was elsewhere.
  void was_at(const Endpoint& place) { places_.insert(place); }
  // A question that was sent there came back to this process.
  void is_at(const Endpoint& place);

  void hear(Instant now, const OtherLife& other);
  // An earlier life that ran in this process's place, while this one takes all that the others
  // hold: it lacks nothing of that life once it serves.
  bool rebuilds_past(const OtherLife& other) const {
    return lineage_.rebuilding && !serves_ && other.generation < lineage_.generation &&
           !other.told_by.is_nil() && was_here(other);
  }
  // `node` holds with this life, as it said in answer to what was asked at `asked`.
  void accepted(const NodeId& node, Instant asked);
  Verdict judge(Instant now, const Company& company);

  bool serves() const { return serves_; }
  // A life that is not behind this disk was heard of before this one served.
  bool doubted() const { return doubted_; }
  // The highest generation that is known of this id, this life's included.
  Generation highest() const { return highest_; }
  // Lives that are not behind this disk, as far as members told of them.
  const Lineage::Lives& others() const { return others_; }
  // Another life is over that had what this disk lacks, and may come back.
  bool awaits_return() const { return !serves_ && gone_since_.has_value(); }
  // Where another life may run, as far as is known: ask there.
  const std::set<Endpoint>& places() const { return places_; }
  std::string rival_at() const;
  // Members that hold with another life, as they said last.
  const std::map<NodeId, OtherLife>& objections() const { return objections_; }

 private:
  void hear_earlier(Instant now, const OtherLife& other);
  void hear_stranger(Instant now, const OtherLife& other);
  const OtherLife& object(Instant now, const OtherLife& other);
  bool was_here(const OtherLife& other) const { return self_at_ && other.at == self_at_; }
  bool over(const OtherLife& other) const { return !is_up(other.liveness) || was_here(other); }
  bool is_there(Instant now, const Company& company, const NodeId& member) const;
  void forget_objection(const NodeId& member);
  bool lacks_something(Instant now, const Company& company) const;
  bool outranks(const OtherLife& rival) const;
  bool has_heard(Instant now, const Company& company) const;
  bool objectors_know_earlier() const;
  std::size_t count_objections(Instant now, const Company& company) const;

  Lineage lineage_;
  std::optional<Endpoint> self_at_;
  const Duration patience_;
  bool serves_ = true, doubted_ = false, old_copy_ = false, needs_acceptance_ = false;
  Generation highest_ = lineage_.generation;
  Instant begun_{}, doubted_at_{};
  std::optional<Instant> gone_since_;
  std::optional<OtherLife> rival_;  // answered this node itself, and goes before it
  std::map<NodeId, OtherLife> objections_;
  std::map<NodeId, Instant> objected_at_, objects_since_;
  std::set<NodeId> accepted_;
  std::set<Endpoint> places_;
  Lineage::Lives others_;
};

}  // namespace parley::membership
