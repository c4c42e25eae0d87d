// Swim: what to believe of what is heard.
#include <algorithm>

#include "membership/swim/swim.h"

namespace parley::membership {

namespace {

constexpr Duration kCorrectionInterval = 500ms;  // corrections never flood

}  // namespace

// True when the sender speaks in the boot of it that we believe in, so that its words count.
bool Swim::hear(Instant now, const Endpoint& from, const Datagram& d, SwimOutbox& out) {
  const auto found = peers_.find(d.sender);
  if (found == peers_.end()) {
    // Nobody becomes a member by a datagram; its record must come first.
    ask_for_records(d.sender, from, out);
    return false;
  }
  Peer& peer = found->second;
  const bool older = d.generation < peer.claim.generation;
  const bool clone =
      d.generation == peer.claim.generation && peer.claim.nonce != 0 && d.nonce != peer.claim.nonce;
  if (older || clone) {
    peer.another_speaks = peer.another_speaks || clone;
    on_other_boot(now, d.sender, out);
    if (d.kind != DatagramKind::Ping) correct(now, d.sender, d.sender, from, out);
    return false;
  }
  const bool said_goodbye =
      d.generation == peer.claim.generation && peer.claim.liveness == Liveness::Left;
  if (said_goodbye) return false;  // sent before its goodbye
  const bool later = d.generation > peer.claim.generation;
  if (later && !accepts_later_boot(now, from, d, out)) return false;

  peer.last_heard = now;
  if (peer.replaced_since) replaced_.erase(d.sender);
  peer.replaced_since.reset();
  peer.is_no_successor = false;
  peer.accept_other.clear();
  peer.stream_answers = 0;
  peer.verified = true;
  peer.unchecked.reset();
  peer.health = d.health;
  peer.view_digest = d.view_digest;
  peer.ring_digest = d.ring_digest;
  const Claim alive{d.sender, d.generation, d.incarnation, Liveness::Alive,
                    {},       d.nonce,      false,         d.commits};
  if (supersedes(alive, peer.claim)) {
    believe(now, alive, true, out);
  } else {
    peer.claim.commits = std::max(peer.claim.commits, d.commits);
    if (peer.claim.nonce == 0) {
      peer.claim.nonce = d.nonce;
      out.nonce_learned = true;
    }
    // It does not know yet what is said of it. An answer to a ping says it anyway.
    if (peer.claim.liveness != Liveness::Alive && d.kind != DatagramKind::Ping) {
      correct(now, d.sender, d.sender, from, out);
    }
  }
  if (d.view_digest != view_digest_) out.syncs.push_back({d.sender, peer.endpoint});
  return true;
}

// The one place where a belief changes. The claim is higher than what was believed.
void Swim::believe(Instant now, const Claim& claim, bool first_hand, SwimOutbox& out) {
  Peer& peer = peers_.at(claim.node);
  const bool was_up = is_up(peer.claim.liveness);
  if (peer.claim.liveness == Liveness::Alive) --alive_;
  if (claim.liveness == Liveness::Alive) ++alive_;
  if (claim.liveness != Liveness::Alive) out.boot_may_be_over = true;
  const bool is_new_boot = claim.generation > peer.claim.generation;
  const std::uint64_t nonce = is_new_boot || claim.nonce != 0 ? claim.nonce : peer.claim.nonce;
  if (nonce != 0 && nonce != peer.claim.nonce) out.nonce_learned = true;
  const std::uint64_t commits = is_new_boot ? 0 : peer.claim.commits;
  peer.claim = claim;
  peer.claim.commits = std::max(claim.commits, commits);
  peer.claim.nonce = nonce;
  peer.suspicion.reset();
  peer.asked_last.reset();
  suspects_.erase(claim.node);
  if (peer.unchecked && !supersedes(*peer.unchecked, claim)) peer.unchecked.reset();
  if (claim.liveness == Liveness::Suspect) {
    suspects_.insert(claim.node);
    const Duration least =
        suspicion_least(options_.suspicion_factor, cluster_size(), options_.probe_interval);
    peer.suspicion.emplace(now, claim.accuser, least,
                           least * static_cast<Duration::rep>(options_.max_suspicion_factor));
    if (claim.refused) peer.suspicion->refuse(now, claim.accuser);
  }
  if (is_new_boot) {
    peer.later_at.reset();
    peer.another_speaks = false;
    peer.question.reset();
    peer.rtt.reset();
    peer.out_of_turn.reset();
    peer.knocked.reset();
    peer.verified = first_hand;
  }
  if (is_up(claim.liveness) && (!was_up || is_new_boot)) out.returned.push_back(claim.node);
  out.changed = true;
  news_.add(peer.claim);
  gossip_soon(now);
  if (!is_up(claim.liveness) && peer.later_at) {
    ask_later_boot(now, claim.node, *peer.later_at, out);
  }
}

void Swim::note_other_boot(const NodeId& from, const Claim& claim, Peer& peer) {
  const bool other = claim.generation != peer.claim.generation || is_other_boot(claim, peer.claim);
  if (!other || !peer.replaced_since || !is_up(claim.liveness) || is_up(peer.claim.liveness))
    return;
  if (from != claim.node) peer.accept_other.insert(from);
}

void Swim::weigh(Instant now, const NodeId& from, const Claim& claim, SwimOutbox& out) {
  if (claim.node == self_) return weigh_about_me(now, from, claim, out);
  const auto found = peers_.find(claim.node);
  if (found == peers_.end()) {
    // Unverified until its record arrives or it speaks itself.
    const auto sender = peers_.find(from);
    if (sender != peers_.end()) out.syncs.push_back({from, sender->second.endpoint});
    return;
  }
  Peer& peer = found->second;
  note_other_boot(from, claim, peer);
  // Two boots of one generation: what is said of the other one is nothing to this one.
  if (is_other_boot(claim, peer.claim)) return;
  if (!supersedes(claim, peer.claim)) {
    const bool same = !supersedes(peer.claim, claim);
    if (same && peer.suspicion) {
      const bool confirmed = peer.suspicion->confirm(claim.accuser);
      const bool refused = claim.refused && peer.suspicion->refuse(now, claim.accuser);
      // memberlist too passes new confirmations on, once each.
      if (confirmed || refused) news_.add(claim);
      if (refused) knock(now, claim.node, out);
    }
    if (!same) {
      const auto sender = peers_.find(from);
      if (sender != peers_.end()) correct(now, claim.node, from, sender->second.endpoint, out);
    };
    return;
  }
  // Only its own answer makes a later boot the member's next one.
  if (claim.generation > peer.claim.generation &&
      (is_up(claim.liveness) || is_up(peer.claim.liveness))) {
    if (!is_up(claim.liveness)) return probe_out_of_turn(now, claim.node, out);
    return on_later_boot(now, claim.node, peer.later_at.value_or(peer.endpoint), out);
  }
  const bool itself = claim.node == from;
  if (is_up(claim.liveness) && !is_up(peer.claim.liveness) && !itself) {
    // Second-hand news that it is alive, suspected or not, of a member that we think is down: ask
    // it.
    probe_out_of_turn(now, claim.node, out);
    return;
  }
  if (claim.liveness != Liveness::Alive) return weigh_accusation(now, claim, peer, out);
  believe(now, claim, itself, out);
}

// A false conviction must not run through the cluster against what its members can hear themselves
// (memberlist takes a Dead out of an exchange of states for no more than a suspicion). Our own
// evidence settles it, and that is a failed probe alone, ours or a witness's: how long a member has
// been silent proves nothing, since a node in bad health asks so seldom that it hears the healthy
// once in many intervals. A true conviction waits for no more than a probe timeout, and not even
// that where its suspicion was heard of before, for then the suspect was asked.
bool Swim::doubtful(const Claim& claim, const Peer& peer) const {
  if (claim.liveness != Liveness::Dead || !is_up(peer.claim.liveness)) return false;
  if (claim.generation != peer.claim.generation || claim.incarnation != peer.claim.incarnation) {
    return false;
  }
  if (!peer.verified) return false;  // others' word is all that is known of this boot
  return !peer.suspicion ||
         (peer.suspicion->witnesses() == 0 && !peer.suspicion->accused_by(self_));
}

void Swim::weigh_accusation(Instant now, const Claim& claim, Peer& peer, SwimOutbox& out) {
  // With too many probes under way there is none to wait for.
  if (doubtful(claim, peer) && probes_.size() < kProbesAtOnce) {
    peer.unchecked = claim;
    return probe_out_of_turn(now, claim.node, out);
  }
  believe(now, claim, claim.node == claim.accuser, out);
  // The suspect is told first; the same ping asks whether the accuser is right.
  if (claim.liveness == Liveness::Suspect) {
    probe_out_of_turn(now, claim.node, out, false);
    if (claim.refused) knock(now, claim.node, out);
  }
}

void Swim::weigh_about_me(Instant now, const NodeId& from, const Claim& claim, SwimOutbox& out) {
  const bool ours = claim.generation == history_.generation &&
                    (claim.nonce == 0 || claim.nonce == history_.nonce);
  if (!ours) {
    out.other_boots.push_back(
        {claim.generation, claim.mark(), claim.liveness, std::nullopt, from, true});
    return;
  }
  if (claim.liveness == Liveness::Alive) {
    incarnation_ = std::max(incarnation_, claim.incarnation);
    return;
  }
  if (claim.incarnation < incarnation_) return;  // refuted already
  // Only the member itself raises its incarnation; if others could, a stale suspicion would be
  // unrefutable (SWIM, section 4.2). It cannot wrap: one step per refutation.
  incarnation_ = claim.incarnation + 1;
  awareness_.add(1);
  news_.add(self_claim());
  gossip_soon(now);
  out.changed = true;
}

void Swim::accuse(Instant now, const NodeId& node, bool refused, SwimOutbox& out) {
  Peer& peer = peers_.at(node);
  if (const auto dead = peer.unchecked) return believe(now, *dead, false, out);
  Claim claim = peer.claim;
  claim.liveness = Liveness::Suspect;
  claim.accuser = self_;
  claim.refused = refused;
  // Known from the disk alone, silent, and a later boot is said to be elsewhere: it moved.
  if (!peer.verified && peer.later_at && *peer.later_at != peer.endpoint) {
    claim.liveness = Liveness::Dead;
    return believe(now, claim, false, out);
  }
  if (peer.suspicion) {
    const bool confirmed = peer.suspicion->confirm(self_);
    const bool witnessed = refused && peer.suspicion->refuse(now, self_);
    if (!confirmed && !witnessed) return;
    claim.refused = peer.suspicion->witnessed_by(self_);
    news_.add(claim);
    gossip_soon(now);
    return;
  }
  believe(now, claim, false, out);
}

// Answers a stale claim with the higher one, so that its owner can outbid it.
void Swim::correct(Instant now, const NodeId& about, const NodeId& whom, const Endpoint& at,
                   SwimOutbox& out) {
  Peer& to = peers_.at(whom);
  if (to.answered && now - *to.answered < kCorrectionInterval) return;
  to.answered = now;
  Datagram correction;
  correction.updates.push_back(peers_.at(about).claim);
  send(at, whom, std::move(correction), out);
}

}  // namespace parley::membership
