// This part of Swim decides which boot of each other member it accepts, and reports what it hears
// of other boots of this node to identity/acceptance.h.
//
// A copy of a disk may have been started more often than the original, so a higher generation
// proves nothing. This node accepts a member's later boot only when both of these hold:
// - The later boot has answered a ping that names the accepted one. It answers only if its disk
//   includes that boot (boot_history.h), so it has all that we have seen the member acknowledge.
// - The accepted boot is over: it is dead, or the answer has come from its own address.
#include <algorithm>
#include <iterator>

#include "membership/swim/swim.h"

namespace parley::membership {

namespace {

constexpr Duration kQuestionInterval = 100ms;
constexpr std::size_t kMaxOwnIdQuestions = 64;
// Messages of an earlier boot may arrive for a while, but not for this long.
constexpr Duration kMinReplaced = 1s;
// Within this time, an old copy at its node's address has restarted by itself.
constexpr Duration kMinContradicted = 3s;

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

// Gives false for a ping that names a boot which this disk does not include.
bool Swim::answers_for(const Endpoint& from, const Datagram& ping, bool by_member,
                       SwimOutbox& out) const {
  if (ping.target_generation == 0) return true;
  if (history_.includes(ping.target_generation, ping.target_mark)) {
    if (!ping.relayed) out.accepted_by = ping.sender;
    const bool same = ping.target_generation == history_.generation && ping.target_mark.nonce != 0;
    if (same) out.commits_known = ping.target_mark.commits;
    const bool earlier = ping.target_generation != history_.generation;
    if (earlier && history_.is_rebuilding) {
      out.covered_boots.emplace_back(ping.target_generation, ping.target_mark);
    }
    return true;
  }
  if (ping.relayed) return false;  // The member that wanted it also pings directly.
  const bool told =
      std::any_of(out.other_boots.begin(), out.other_boots.end(),
                  [&](const OtherBoot& boot) { return boot.reporter == ping.sender; });
  if (!told) {
    out.other_boots.push_back({ping.target_generation, ping.target_mark, Liveness::Alive,
                               std::nullopt, ping.sender, true, by_member, from});
  }
  return false;
}

bool Swim::accepts_later_boot(Instant now, const Endpoint& from, const Datagram& d,
                              SwimOutbox& out) {
  Peer& peer = peers_.at(d.sender);
  std::optional<Endpoint> answered_at;
  if (d.kind == DatagramKind::Ack) {
    const auto probe = probes_.find(d.sequence);
    const auto& question = peer.question;
    if (probe != probes_.end() && probe->second.target == d.sender &&
        probe->second.boot == peer.claim.generation) {
      answered_at = probe->second.at;
    } else if (question && question->sequence == d.sequence &&
               question->boot == peer.claim.generation) {
      answered_at = question->at;
    }
  }
  const bool gone = !is_up(peer.claim.liveness) || answered_at == peer.endpoint;
  if (answered_at && gone) {
    peer.endpoint = *answered_at;
    return true;
  }
  on_later_boot(now, d.sender, from, out);
  return false;
}

void Swim::on_later_boot(Instant now, const NodeId& node, const Endpoint& at, SwimOutbox& out) {
  const auto found = peers_.find(node);
  if (left_ || found == peers_.end()) return;
  Peer& peer = found->second;
  peer.later_at = at;
  const bool up = is_up(peer.claim.liveness);
  if (!up || at == peer.endpoint) ask_later_boot(now, node, at, out);
  if (!up && !peer.replaced_since) {
    peer.replaced_since = now;
    replaced_.insert(node);
  }
  // The probe shows whether the accepted boot still runs, or others reach the later one.
  if (!up || at != peer.endpoint) probe_out_of_turn(now, node, out);
}

// This ping is no probe, because silence would say nothing about the accepted boot. Nor does it
// count against the limit of probes, since all members have to be asked after a power cut.
void Swim::ask_later_boot(Instant now, const NodeId& node, const Endpoint& at, SwimOutbox& out) {
  Peer& peer = peers_.at(node);
  const auto& last = peer.question;
  if (last && last->at == at && now - last->asked < kQuestionInterval) return;
  // A repeated question keeps its number, since a round trip may take longer than the interval.
  const bool repeats = last && last->at == at && last->boot == peer.claim.generation;
  peer.question = {repeats ? last->sequence : ++sequence_, peer.claim.generation, at, now};
  send(at, node, ping_of(node, peer.question->sequence), out);
}

// A boot has spoken that cannot follow the accepted one: it is earlier, or it runs on a copy. The
// accepted boot is probed, since it may be healthy and have no reason to speak.
void Swim::on_other_boot(Instant now, const NodeId& node, SwimOutbox& out) {
  Peer& peer = peers_.at(node);
  probe_out_of_turn(now, node, out, false);
  if (!peer.replaced_since && peer.out_of_turn == now) peer.replaced_since = now;
  if (!peer.replaced_since) return;
  replaced_.insert(node);
  peer.is_no_successor = true;
}

// Neither the local machine nor that of `except` votes, since a disk is copied with all its nodes.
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

bool Swim::remembers_copies(Instant now) const {
  const auto is_replaced = [&](const NodeId& node) {
    const Peer& peer = peers_.at(node);
    return peer.is_no_successor && now - *peer.replaced_since >= kMinReplaced;
  };
  std::set<NodeId> nodes;
  std::ranges::copy_if(replaced_, std::inserter(nodes, nodes.end()), is_replaced);
  const MachineMajority replaced = count_machines(nodes, self_);
  // One machine is no proof, since it may run on a copy while its original is dead.
  return replaced.in_favour() > 1 && replaced.is_reached();
}

std::vector<NodeId> Swim::forget_contradicted(Instant now) {
  std::vector<NodeId> forgotten;
  for (const NodeId& node : replaced_) {
    const Peer& peer = peers_.at(node);
    if (now - *peer.replaced_since < kMinContradicted) continue;
    if (count_machines(peer.accept_other, node).is_reached()) forgotten.push_back(node);
  }
  for (const NodeId& node : forgotten) {
    Peer& peer = peers_.at(node);
    peer.claim = {node, 0, 0, Liveness::Dead, {}, 0};  // Any boot is later than that.
    peer.replaced_since.reset();
    peer.is_no_successor = false;
    peer.accept_other.clear();
    peer.admitted = 0;
    replaced_.erase(node);
  }
  return forgotten;
}

bool Swim::is_current(const Claim& boot) const {
  const auto peer = peers_.find(boot.node);
  if (peer == peers_.end()) return true;
  const Claim& known = peer->second.claim;
  return boot.generation == known.generation && !is_other_boot(boot, known);
}

// Requests for data are taken only from the address of the accepted boot. Only one process can run
// there, so a later boot is admitted at once, and from then on no request of an earlier one.
bool Swim::admits(const Claim& boot, const Endpoint& listens_at, bool asks) {
  if (boot.node == self_) return false;
  const auto found = peers_.find(boot.node);
  // A node that was never known may have just joined.
  if (found == peers_.end()) return !has_forgotten(boot.node);
  Peer& peer = found->second;
  const bool is_over = boot.generation < std::max(peer.claim.generation, peer.admitted);
  if (is_over || is_other_boot(boot, peer.claim) || listens_at != peer.endpoint) return false;
  if (asks) peer.admitted = boot.generation;
  return true;
}

void Swim::heard_commits(const Claim& boot) {
  const auto peer = peers_.find(boot.node);
  if (peer == peers_.end()) return;
  Claim& known = peer->second.claim;
  if (known.generation != boot.generation || is_other_boot(known, boot)) return;
  known.commits = std::max(known.commits, boot.commits);
}

// A datagram has this node's id, so another process may run with a copy of its disk. If it asks
// whether this one runs, it is told so. If it answers that question, it is reported.
void Swim::on_own_id(const Endpoint& from, const Datagram& d, SwimOutbox& out) {
  if (d.nonce == history_.nonce) {
    const auto asked = asked_own_id_.extract(d.sequence);
    if (d.kind == DatagramKind::Ping && asked) out.own_address = asked.mapped();
    return;
  }
  if (d.kind == DatagramKind::Ping && d.target == self_) {
    out.copy_at = from;
    Datagram ack;
    ack.kind = DatagramKind::Ack;
    ack.sequence = d.sequence;
    return send(from, self_, std::move(ack), out);
  }
  if (d.kind != DatagramKind::Ack || asked_own_id_.erase(d.sequence) == 0) return;
  out.other_boots.push_back(
      {d.generation, d.nonce, Liveness::Alive, from, NodeId{}, !d.introducing});
}

void Swim::ask_other_boot(const Endpoint& at, SwimOutbox& out) {
  if (left_) return;
  Datagram ping;
  ping.kind = DatagramKind::Ping;
  ping.sequence = ++sequence_;
  ping.target = self_;
  asked_own_id_[ping.sequence] = at;
  if (asked_own_id_.size() > kMaxOwnIdQuestions) asked_own_id_.erase(asked_own_id_.begin());
  send(at, self_, std::move(ping), out);
}

// Any known member has the record of a new one. The sender itself is asked only if no member is up,
// since a forged datagram could otherwise make this node connect to any address.
void Swim::ask_for_records(const NodeId& unknown, const Endpoint& from, SwimOutbox& out) {
  const auto known = some_up(1, self_);
  if (known.empty()) {
    out.syncs.push_back({unknown, from});
  } else {
    out.syncs.push_back({known.front(), peers_.at(known.front()).endpoint});
  }
}

}  // namespace parley::membership
