#include "membership/records/record_exchange.h"

#include <algorithm>
#include <tuple>

#include "base/hash.h"
#include "membership/records/record_codec.h"

namespace parley::membership {
namespace {

constexpr std::size_t kRecordsPerSync = 256;  // the rest follows with the next exchange

using Age = std::tuple<Generation, std::uint64_t>;

Age age_of(const NodeRecord& record) { return {record.generation, record.version}; }
Age age_of(const MemberSync::NodeSummary& summary) { return {summary.generation, summary.version}; }

std::uint64_t digest_of(const NodeRecord& record) { return hash64(encode_record(record)); }
std::uint64_t digest_of(const HeldKeyspace& held) { return hash64(encode_keyspace(held)); }

// What is known of a record's writer when nobody said more.
Claim writer_of(const NodeRecord& record, std::uint64_t nonce = 0) {
  return {record.node, record.generation, 0, Liveness::Alive, {}, nonce};
}

}  // namespace

Claim RecordExchange::own_claim() const {
  Claim claim = swim_.self_claim();
  claim.commits = commits_();
  return claim;
}

KnownBoots RecordExchange::known_boots() const {
  KnownBoots boots;
  for (const auto& [node, record] : records_.nodes()) {
    const Claim claim = claim_of(record);
    if (node == self_.node || claim.nonce == 0) continue;
    if (claim.generation == record.generation) boots.marks[node] = claim.mark();
    if (claim.generation > record.generation) boots.later[node] = {claim.generation, claim.mark()};
  }
  return boots;
}

Claim RecordExchange::claim_of(const NodeRecord& record) const {
  if (record.node == self_.node) return own_claim();
  const auto peer = swim_.peers().find(record.node);
  if (peer != swim_.peers().end()) return peer->second.claim;
  Claim alive = writer_of(record);
  // Of a node that has left, an earlier boot may be remembered than the one that left.
  if (record.ring.has_left()) return alive;
  BootMark mark;
  if (const auto at = remembered_.marks.find(record.node); at != remembered_.marks.end())
    mark = at->second;
  const auto later = remembered_.later.find(record.node);
  if (later != remembered_.later.end() && later->second.first >= record.generation)
    std::tie(alive.generation, mark) = later->second;
  alive.nonce = mark.nonce;
  alive.commits = mark.commits;
  return alive;
}

MemberSync::NodeSummary RecordExchange::summary_of(const NodeRecord& record) const {
  return {claim_of(record), record.generation, record.version, digest_of(record)};
}

MemberSync RecordExchange::question() const {
  MemberSync message;
  message.sender = self_.node;
  message.asks = true;
  message.layout = records_.layout_news().brief();
  return message;
}

MemberSync RecordExchange::summary(bool accepted) const {
  MemberSync message = question();
  for (const auto& [node, record] : records_.nodes()) {
    if (node != self_.node || accepted) message.nodes.push_back(summary_of(record));
  }
  for (const auto& [id, held] : records_.keyspaces()) {
    message.keyspaces.push_back({id, held.record.version, digest_of(held)});
  }
  if (accepted) message.node_records.push_back(self_);
  return message;
}

MemberSync RecordExchange::answer_to(const MemberSync& message) const {
  MemberSync answer;
  answer.sender = self_.node;
  answer.layout = records_.layout_news().for_holder_of(message.layout);
  answer_wanted(message, answer);
  if (!message.asks) return answer;
  NodeSummaries theirs;
  for (const auto& summary : message.nodes) theirs[summary.claim.node] = &summary;
  ask_for_nodes(message, answer);
  tell_nodes(message, theirs, answer);
  compare_keyspaces(message, answer);
  return answer;
}

void RecordExchange::answer_wanted(const MemberSync& message, MemberSync& answer) const {
  for (const NodeId& node : message.nodes_wanted) {
    const NodeRecord* record = records_.find(node);
    if (record == nullptr || answer.node_records.size() >= kRecordsPerSync) continue;
    answer.node_records.push_back(*record);
    // So that it is known whose record it is, where a copy of that node's disk runs too.
    if (!message.asks) answer.nodes.push_back(summary_of(*record));
  }
  for (const KeyspaceId& id : message.keyspaces_wanted) {
    const auto at = records_.keyspaces().find(id);
    if (at != records_.keyspaces().end()) answer.keyspace_records.push_back(at->second);
  }
}

// A different record of the same age is asked for too: the bytes decide.
void RecordExchange::ask_for_nodes(const MemberSync& message, MemberSync& answer) const {
  for (const auto& summary : message.nodes) {
    const NodeRecord* ours = records_.find(summary.claim.node);
    const bool same = ours != nullptr && age_of(*ours) == age_of(summary);
    const bool wanted = ours == nullptr || age_of(*ours) < age_of(summary) ||
                        (same && digest_of(*ours) != summary.digest);
    if (wanted && answer.nodes_wanted.size() < kRecordsPerSync) {
      answer.nodes_wanted.push_back(summary.claim.node);
    }
  }
}

void RecordExchange::tell_nodes(const MemberSync& message, const NodeSummaries& theirs,
                                MemberSync& answer) const {
  for (const auto& [node, record] : records_.nodes()) {
    const auto at = theirs.find(node);
    const bool named = at != theirs.end();
    const MemberSync::NodeSummary ours = summary_of(record);
    const bool counts = record.ring.is_out() || !named || age_of(*at->second) <= age_of(record);
    const bool lacks = !named || (counts && at->second->digest != ours.digest);
    const bool differs = named && is_other_boot(ours.claim, at->second->claim);
    // Who is not the boot that we accept must learn where that one is.
    const bool another = named && node == message.sender &&
                         (differs || ours.claim.generation != at->second->claim.generation);
    if ((lacks || another) && answer.node_records.size() < kRecordsPerSync) {
      answer.node_records.push_back(record);
    }
    // Only the sayings that are news travel back, and which boot it is that says them.
    if (node == self_.node || !named || another || differs ||
        supersedes(ours.claim, at->second->claim)) {
      answer.nodes.push_back(ours);
    }
  }
}

// Both may hold a level that the other one lacks, whatever their versions.
void RecordExchange::compare_keyspaces(const MemberSync& message, MemberSync& answer) const {
  std::map<KeyspaceId, std::uint64_t> theirs;
  for (const auto& summary : message.keyspaces) {
    theirs[summary.id] = summary.digest;
    const auto ours = records_.keyspaces().find(summary.id);
    if (ours == records_.keyspaces().end() || digest_of(ours->second) != summary.digest) {
      answer.keyspaces_wanted.push_back(summary.id);
    }
  }
  for (const auto& [id, held] : records_.keyspaces()) {
    const auto at = theirs.find(id);
    if (at == theirs.end() || at->second != digest_of(held)) {
      answer.keyspace_records.push_back(held);
    }
  }
}

RecordNews RecordExchange::take(Instant now, const MemberSync& message, const Endpoint& from,
                                SwimOutbox& out) {
  RecordNews news;
  const bool by_member = is_word_of_member(now, message, from, out);
  if (message.sender != self_.node) take_own(message, by_member, out);
  if (!by_member) return news;
  news.is_of_member = true;
  news.changed = records_.merge(message.layout.layout);
  std::map<NodeId, Claim> claims;
  std::vector<Claim> known;
  for (const auto& summary : message.nodes) {
    claims[summary.claim.node] = summary.claim;
    // A suspicion belongs to its accuser; by a summary it would have none. One of this node it can
    // answer, whoever accuses; and it may be of another boot of it.
    if (summary.claim.liveness == Liveness::Suspect && summary.claim.node != self_.node) continue;
    known.push_back(summary.claim);
  }
  for (const NodeRecord& record : message.node_records) {
    take_record(now, record, claims, news, out);
  }
  for (const HeldKeyspace& keyspace : message.keyspace_records) {
    news.changed = records_.merge(keyspace) || news.changed;
  }
  std::erase_if(known, [this](const Claim& claim) {
    return claim.node != self_.node && swim_.peers().count(claim.node) == 0;
  });
  swim_.on_claims(now, message.sender, known, out);
  if (!news.changed) return news;
  out.changed = true;
  swim_.set_digests(now, records_.view_digest(), records_.ring()->digest());
  return news;
}

// The sender may be another boot than the member that we know, and what it says of others may be
// a copied disk's memory. It is heard once its boot is accepted. One that names all that it has
// but itself is introducing itself, and asks only.
bool RecordExchange::is_word_of_member(Instant now, const MemberSync& message, const Endpoint& from,
                                       SwimOutbox& out) {
  const auto peer = swim_.peers().find(message.sender);
  if (message.sender == self_.node) return false;
  const auto own = std::find_if(
      message.nodes.begin(), message.nodes.end(),
      [&](const MemberSync::NodeSummary& said) { return said.claim.node == message.sender; });
  if (own == message.nodes.end()) return !message.asks;
  if (peer == swim_.peers().end()) return true;
  const Claim& known = peer->second.claim;
  if (own->claim.generation > known.generation) {
    swim_.on_later_boot(now, message.sender, from, out);
    return false;
  }
  return own->claim.generation == known.generation && !is_other_boot(own->claim, known);
}

void RecordExchange::take_record(Instant now, const NodeRecord& record,
                                 const std::map<NodeId, Claim>& claims, RecordNews& news,
                                 SwimOutbox& out) {
  if (record.node == self_.node) return;
  // Its record comes into force with the boot that wrote it, and with no other one of its number.
  const auto said = claims.find(record.node);
  const bool named = said != claims.end() && said->second.generation == record.generation;
  const auto peer = swim_.peers().find(record.node);
  const bool later =
      peer != swim_.peers().end() && record.generation > peer->second.claim.generation;
  // Nobody answers any more for a boot that has left the ring.
  if (later && !record.ring.has_left()) {
    waiting_[record.node] = {record, named ? said->second.nonce : 0};
    return swim_.on_later_boot(now, record.node, record.peer(), out);
  }
  if (peer != swim_.peers().end() && named && is_other_boot(said->second, peer->second.claim))
    return;
  if (!records_.merge(record)) return;
  news.changed = true;
  if (record.ring.has_left()) return;
  Claim claim = writer_of(record);
  if (said != claims.end() && said->second.generation >= record.generation) claim = said->second;
  swim_.learn(now, record.peer(), claim, out);
}

void RecordExchange::take_own(const MemberSync& message, bool by_member, SwimOutbox& out) const {
  const auto record =
      std::find_if(message.node_records.begin(), message.node_records.end(),
                   [this](const NodeRecord& one) { return one.node == self_.node; });
  if (record == message.node_records.end()) return;
  const auto said = std::find_if(
      message.nodes.begin(), message.nodes.end(),
      [this](const MemberSync::NodeSummary& one) { return one.claim.node == self_.node; });
  const Claim own = swim_.self_claim();
  const bool told = said != message.nodes.end();
  // A sender that accepts this boot may still have the record of an earlier one.
  const bool accepts_this_boot =
      told && said->claim.generation == own.generation && !is_other_boot(said->claim, own);
  const bool named = told && said->claim.generation == record->generation;
  if (accepts_this_boot) return;
  if (told && !named) {
    // The record is older than the boot that its holder accepts, which was there at last.
    out.other_boots.push_back({said->claim.generation, said->claim.mark(), said->claim.liveness,
                               record->peer(), message.sender, true, by_member});
    return;
  }
  if (record->generation == own.generation && !named) return;
  out.other_boots.push_back({record->generation, named ? said->claim.mark() : BootMark{},
                             named ? said->claim.liveness : Liveness::Alive, record->peer(),
                             message.sender, true, by_member});
}

// One of another process with the member's id is of no use any more.
RecordNews RecordExchange::take_waiting(Instant now, SwimOutbox& out) {
  RecordNews news;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const auto peer = swim_.peers().find(at->first);
    const bool known = peer != swim_.peers().end();
    if (known && peer->second.claim.generation < at->second.record.generation) {
      ++at;
      continue;
    }
    const auto [record, nonce] = at->second;
    at = waiting_.erase(at);
    if (known && is_other_boot(writer_of(record, nonce), peer->second.claim)) continue;
    take_record(now, record, {}, news, out);
  }
  out.changed = out.changed || news.changed;
  return news;
}

}  // namespace parley::membership
