// Swim: which life of a member it is that speaks.
//
// A disk may be copied, and the copy started more often than the node itself: the later life is not
// always the member. So a member moves on to its next life only when
// - that life answered a ping that names the one we hold with: it answers only if that life is
//   behind its disk (lineage.h), so it lacks nothing that we have seen its node acknowledge; and
// - nobody answers where that one was: it is dead to us, or the answer itself came from there.
#include <algorithm>
#include <iterator>

#include "membership/swim/swim.h"

namespace parley::membership {

namespace {

constexpr Duration kQuestionInterval = 100ms;
constexpr std::size_t kAskedMyselfMost = 64;
// Longer than what an earlier life sent is on its way while the next one is silent.
constexpr Duration kReplacedLeast = 1s;
// An old copy in its node's place begins again by itself as soon as it hears of that.
constexpr Duration kContradictedLeast = 3s;

}  // namespace

Datagram Swim::ping_of(const NodeId& node, std::uint64_t sequence) const {
  const Claim& known = peers_.at(node).claim;
  Datagram ping;
  ping.kind = DatagramKind::Ping;
  ping.sequence = sequence;
  ping.target = node;
  ping.target_generation = known.generation;
  ping.target_mark = known.mark();
  return ping;
}

// False for a ping that is meant for a life which is neither ours nor behind our disk.
bool Swim::answers_for(const Endpoint& from, const Datagram& ping, bool by_member,
                       SwimOutbox& out) const {
  if (ping.target_generation == 0) return true;
  if (lineage_.holds(ping.target_generation, ping.target_mark)) {
    if (!ping.relayed) out.held_with_by = ping.sender;
    const bool same = ping.target_generation == lineage_.generation && ping.target_mark.nonce != 0;
    if (same) out.commits_known = ping.target_mark.commits;
    const bool earlier = ping.target_generation != lineage_.generation;
    if (earlier && lineage_.rebuilding) {
      out.lives_behind.emplace_back(ping.target_generation, ping.target_mark);
    }
    return true;
  }
  if (ping.relayed) return false;  // whoever asked for it asks here too
  const bool told = std::any_of(out.other_lives.begin(), out.other_lives.end(),
                                [&](const OtherLife& life) { return life.told_by == ping.sender; });
  if (!told) {
    out.other_lives.push_back({ping.target_generation, ping.target_mark, Liveness::Alive,
                               std::nullopt, ping.sender, true, by_member, from});
  }
  return false;
}

bool Swim::takes_later_life(Instant now, const Endpoint& from, const Datagram& d, SwimOutbox& out) {
  Peer& peer = peers_.at(d.sender);
  std::optional<Endpoint> answered_at;
  if (d.kind == DatagramKind::Ack) {
    const auto probe = probes_.find(d.sequence);
    const auto& question = peer.question;
    if (probe != probes_.end() && probe->second.target == d.sender &&
        probe->second.life == peer.claim.generation) {
      answered_at = probe->second.at;
    } else if (question && question->sequence == d.sequence &&
               question->life == peer.claim.generation) {
      answered_at = question->at;
    }
  }
  const bool gone = !is_up(peer.claim.liveness) || answered_at == peer.endpoint;
  if (answered_at && gone) {
    peer.endpoint = *answered_at;
    return true;
  }
  on_later_life(now, d.sender, from, out);
  return false;
}

void Swim::on_later_life(Instant now, const NodeId& node, const Endpoint& at, SwimOutbox& out) {
  const auto found = peers_.find(node);
  if (left_ || found == peers_.end()) return;
  Peer& peer = found->second;
  peer.later_at = at;
  const bool up = is_up(peer.claim.liveness);
  if (!up || at == peer.endpoint) ask_later_life(now, node, at, out);
  if (!up && !peer.replaced_since) {
    peer.replaced_since = now;
    replaced_.insert(node);
  }
  // Is the one that we know still there? Or, where it is not: others may reach the later one.
  if (!up || at != peer.endpoint) probe_out_of_turn(now, node, out);
}

// No probe: its silence says nothing of the life that we know, and after a power cut all members
// are asked at once.
void Swim::ask_later_life(Instant now, const NodeId& node, const Endpoint& at, SwimOutbox& out) {
  Peer& peer = peers_.at(node);
  const auto& last = peer.question;
  if (last && last->at == at && now - last->asked < kQuestionInterval) return;
  // A repeated question keeps its number, since a round trip may take longer than the interval.
  const bool repeats = last && last->at == at && last->life == peer.claim.generation;
  peer.question = {repeats ? last->sequence : ++sequence_, peer.claim.generation, at, now};
  send(at, node, ping_of(node, peer.question->sequence), out);
}

// Not the next one of the life that we hold with: one that was before it, or that a copy lives. Is
// the one that we know still there? A healthy one may have no reason to speak for long.
void Swim::on_other_life(Instant now, const NodeId& node, SwimOutbox& out) {
  Peer& peer = peers_.at(node);
  probe_out_of_turn(now, node, out, false);
  if (!peer.replaced_since && peer.out_of_turn == now) peer.replaced_since = now;
  if (!peer.replaced_since) return;
  replaced_.insert(node);
  peer.is_no_successor = true;
}

// Neither the own machine nor that of `except` votes, since a disk is copied with all its nodes.
MachineMajority Swim::count_machines(const std::set<NodeId>& in_favour,
                                     const NodeId& except) const {
  MachineMajority votes;
  if (in_favour.empty()) return votes;
  const auto machine_of = [this](const NodeId& node) {
    const auto found = machines_.find(node);
    return found != machines_.end() ? found->second : ring::machine_begun_by(node);
  };
  const std::uint64_t own = machine_of(self_), other = machine_of(except);
  for (const auto& [node, peer] : peers_) {
    const std::uint64_t machine = machine_of(node);
    if (machine != own && machine != other)
      votes.add_voter(node, machine, in_favour.contains(node));
  }
  return votes;
}

bool Swim::is_stranger(Instant now) const {
  const auto is_replaced = [&](const NodeId& node) {
    const Peer& peer = peers_.at(node);
    return peer.is_no_successor && now - *peer.replaced_since >= kReplacedLeast;
  };
  std::set<NodeId> nodes;
  std::ranges::copy_if(replaced_, std::inserter(nodes, nodes.end()), is_replaced);
  const MachineMajority replaced = count_machines(nodes, self_);
  // One alone is no proof: that may be a copy of its disk, while the member itself is dead.
  return replaced.in_favour() > 1 && replaced.is_reached();
}

std::vector<NodeId> Swim::forget_contradicted(Instant now) {
  std::vector<NodeId> forgotten;
  for (const NodeId& node : replaced_) {
    const Peer& peer = peers_.at(node);
    if (now - *peer.replaced_since < kContradictedLeast) continue;
    if (count_machines(peer.hold_with_other, node).is_reached()) forgotten.push_back(node);
  }
  for (const NodeId& node : forgotten) {
    Peer& peer = peers_.at(node);
    peer.claim = {node, 0, 0, Liveness::Dead, {}, 0};  // any life of it is a later one
    peer.replaced_since.reset();
    peer.is_no_successor = false;
    peer.hold_with_other.clear();
    peer.admitted = 0;
    replaced_.erase(node);
  }
  return forgotten;
}

bool Swim::holds_with(const Claim& life) const {
  const auto peer = peers_.find(life.node);
  if (peer == peers_.end()) return true;
  const Claim& known = peer->second.claim;
  return life.generation == known.generation && !other_life(life, known);
}

// Members alone, not other processes with their ids. One that has moved is a member at its new
// place once it has answered there. In one place lives follow each other: after the first request
// of a later one, what an earlier one sent is taken no more.
bool Swim::admits(const Claim& life, const Endpoint& listens_at, bool asks) {
  if (life.node == self_) return false;
  const auto found = peers_.find(life.node);
  // A node that was never known may have just joined.
  if (found == peers_.end()) return !has_forgotten(life.node);
  Peer& peer = found->second;
  const bool is_over = life.generation < std::max(peer.claim.generation, peer.admitted);
  if (is_over || other_life(life, peer.claim) || listens_at != peer.endpoint) return false;
  if (asks) peer.admitted = life.generation;
  return true;
}

void Swim::heard_commits(const Claim& life) {
  const auto peer = peers_.find(life.node);
  if (peer == peers_.end()) return;
  Claim& known = peer->second.claim;
  if (known.generation != life.generation || other_life(known, life)) return;
  known.commits = std::max(known.commits, life.commits);
}

// Our own id from elsewhere: a disk runs twice. Who asks whether we live is told so, and will go;
// who answers our own question lives.
void Swim::hear_myself(const Endpoint& from, const Datagram& d, SwimOutbox& out) {
  if (d.nonce == lineage_.nonce) {
    const auto asked = asked_myself_.extract(d.sequence);
    if (d.kind == DatagramKind::Ping && asked) out.own_place = asked.mapped();
    return;
  }
  if (d.kind == DatagramKind::Ping && d.target == self_) {
    out.copy_at = from;
    Datagram ack;
    ack.kind = DatagramKind::Ack;
    ack.sequence = d.sequence;
    return send(from, self_, std::move(ack), out);
  }
  if (d.kind != DatagramKind::Ack || asked_myself_.erase(d.sequence) == 0) return;
  out.other_lives.push_back(
      {d.generation, d.nonce, Liveness::Alive, from, NodeId{}, !d.introducing});
}

void Swim::ask_other_life(const Endpoint& at, SwimOutbox& out) {
  if (left_) return;
  Datagram ping;
  ping.kind = DatagramKind::Ping;
  ping.sequence = ++sequence_;
  ping.target = self_;
  asked_myself_[ping.sequence] = at;
  if (asked_myself_.size() > kAskedMyselfMost) asked_myself_.erase(asked_myself_.begin());
  send(at, self_, std::move(ping), out);
  // An earlier version that hears of a life later than its own ends itself.
  out.sends.back().datagram.generation = 1;
}

// A known member's records name whoever is a member. Only who knows nobody asks the sender itself:
// else a datagram could have any address dialled.
void Swim::ask_for_records(const NodeId& unknown, const Endpoint& from, SwimOutbox& out) {
  const auto known = some_up(1, self_);
  if (known.empty()) {
    out.syncs.push_back({unknown, from});
  } else {
    out.syncs.push_back({known.front(), peers_.at(known.front()).endpoint});
  }
}

}  // namespace parley::membership
