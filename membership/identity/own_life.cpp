#include "membership/identity/own_life.h"

#include <algorithm>
#include <tuple>

namespace parley::membership {

namespace {

// The answers of a healthy cluster take milliseconds, those of a starved one still less than this.
constexpr Duration kGrace = 1s;
// An old copy waits so long for the word of members that are silent.
constexpr Duration kHearMost = 500ms;
// Longer than what is on its way takes to arrive.
constexpr Duration kDoubtLeast = 5s;
constexpr Duration kFresh = 3s;
// A member that remembers copies' lives finds that out sooner (Swim::forget_contradicted), and
// begins again.
constexpr Duration kInsistsLeast = 10s;

bool is_before(const OtherLife& other, const Lineage& own) {
  return std::tie(other.generation, other.mark.nonce) < std::tie(own.generation, own.nonce);
}

}  // namespace

void OwnLife::introduce(Instant now) {
  serves_ = false;
  begun_ = now;
}

bool OwnLife::outranks(const OtherLife& rival) const {
  if (serves_) return true;
  return !rival.serves && is_before(rival, lineage_);
}

void OwnLife::hear(Instant now, const OtherLife& other) {
  if (other.told_by.is_nil()) {
    if (!outranks(other)) rival_ = other;
    return;
  }
  // A copy of another member's disk tells of other copies.
  if (serves_ && !other.by_member) return;
  if (lineage_.holds(other.generation, other.mark)) {
    hear_earlier(now, other);
  } else {
    hear_stranger(now, other);
  }
}

// A member that holds with an earlier life of this disk asks before it takes this one, and may have
// done so. It is ready to where that one is over.
void OwnLife::hear_earlier(Instant now, const OtherLife& other) {
  if (over(other)) {
    forget_objection(other.told_by);
  } else if (!serves_ && accepted_.count(other.told_by) == 0) {
    object(now, other);
  }
}

// What that life was told is missing on this disk. Where this process is in its place it does not
// run; elsewhere the others may only take it for dead, or it may be about to come back.
void OwnLife::hear_stranger(Instant now, const OtherLife& other) {
  const OtherLife& told = object(now, other);
  add_life(others_, other.generation, other.mark);
  if (was_here(told)) old_copy_ = true;
  if (serves_) return;
  // Whoever says that it lives may be a copy too: if it comes back it answers for itself.
  if (!is_up(told.liveness) && !gone_since_) gone_since_ = now;
  doubted_ = true;
  doubted_at_ = now;
  accepted_.clear();
}

const OtherLife& OwnLife::object(Instant now, const OtherLife& other) {
  highest_ = std::max(highest_, other.generation);
  if (other.at && !was_here(other)) places_.insert(*other.at);
  OtherLife& objection = objections_[other.told_by];
  objects_since_.try_emplace(other.told_by, now);
  // A datagram tells of a life without its place; an exchange of records brings it.
  const bool same = objection.generation == other.generation;
  const std::optional<Endpoint> known = same && !other.at ? objection.at : other.at;
  const std::optional<Endpoint> heard = other.told_from ? other.told_from : objection.told_from;
  objection = other;
  objection.at = known;
  objection.told_from = heard;
  objected_at_[other.told_by] = now;
  accepted_.erase(other.told_by);
  return objection;
}

void OwnLife::is_at(const Endpoint& place) {
  self_at_ = place;
  places_.erase(place);
  for (const auto& [node, told] : objections_) {
    const bool stranger = !lineage_.holds(told.generation, told.mark);
    if (stranger && was_here(told)) old_copy_ = true;
  }
}

// A member that is dead to us and speaks is up: it may not know yet what is said of it.
bool OwnLife::is_there(Instant now, const Company& company, const NodeId& member) const {
  return now - objected_at_.at(member) < kFresh || company.is_up(member);
}

void OwnLife::forget_objection(const NodeId& member) {
  objections_.erase(member);
  objects_since_.erase(member);
}

// A member that is up insists on a life that is over, and had more than this disk.
bool OwnLife::lacks_something(Instant now, const Company& company) const {
  return std::any_of(objections_.begin(), objections_.end(), [&](const auto& objection) {
    const auto& [member, other] = objection;
    return over(other) && !lineage_.holds(other.generation, other.mark) &&
           is_there(now, company, member) && now - objects_since_.at(member) >= kInsistsLeast;
  });
}

// What was asked before the last news of another life may have been answered before it, too.
void OwnLife::accepted(const NodeId& node, Instant asked) {
  if (doubted_ && asked < doubted_at_) return;
  accepted_.insert(node);
  forget_objection(node);
}

// Has everybody said which life it knows? The next one has to be above them all, or it begins again
// once more.
bool OwnLife::has_heard(Instant now, const Company& company) const {
  return serves_ || objections_.size() + accepted_.size() >= company.others ||
         now - begun_ >= kHearMost;
}

std::size_t OwnLife::count_objections(Instant now, const Company& company) const {
  return static_cast<std::size_t>(std::count_if(
      objections_.begin(), objections_.end(),
      [&](const auto& objection) { return is_there(now, company, objection.first); }));
}

bool OwnLife::objectors_know_earlier() const {
  return std::any_of(objections_.begin(), objections_.end(), [this](const auto& objection) {
    const OtherLife& other = objection.second;
    return !lineage_.holds(other.generation, other.mark) && is_before(other, lineage_);
  });
}

OwnLife::Verdict OwnLife::judge(Instant now, const Company& company) {
  if (rival_) return Verdict::Refused;
  if (old_copy_ && has_heard(now, company)) return Verdict::BeginAgain;
  if (awaits_return() && now - *gone_since_ >= patience_) return Verdict::BeginAgain;
  if (serves_) {
    if (lacks_something(now, company)) return Verdict::BeginAgain;
    std::set<NodeId> objectors;  // that hold with another process that runs
    for (const auto& [node, other] : objections_) {
      const bool is_rival = !over(other) && !lineage_.holds(other.generation, other.mark);
      if (is_rival && is_there(now, company, node)) objectors.insert(node);
    }
    // They took this node for dead, and another process in its place. Where each process has half
    // of them, as when all have moved, the earlier life stays.
    const std::size_t twice = 2 * objectors.size();
    bool replaced = twice > company.others ||
                    (twice > 0 && twice == company.others && objectors_know_earlier());
    // Nodes are counted only if neither process has most of the other machines.
    if (company.are_most && !objectors.empty())
      replaced = company.are_most(objectors) || (replaced && !company.are_most(accepted_));
    return replaced && !rival_at().empty() ? Verdict::Refused : Verdict::Serve;
  }
  const bool objected = count_objections(now, company) > 0;
  const bool held_with =
      company.are_most ? company.are_most(accepted_) : accepted_.size() * 2 > company.others;
  if (doubted_) {
    // There was another life, and nobody will find out that it is over, since they hold with this
    // one. If it runs after all, where none of them is, it hears of the next life from them.
    // Whoever knew the other life may be lost for ever, and too many others with it.
    const Duration least = held_with ? kDoubtLeast : patience_;
    const bool ended = !accepted_.empty() && !objected && now - doubted_at_ >= least;
    return ended ? Verdict::BeginAgain : Verdict::Wait;
  }
  serves_ = held_with || (!needs_acceptance_ && !objected && now - begun_ >= kGrace);
  return serves_ ? Verdict::Serve : Verdict::Wait;
}

std::string OwnLife::rival_at() const {
  if (rival_ && rival_->at) return to_text(*rival_->at);
  for (const auto& [node, other] : objections_) {
    if (other.at && !was_here(other)) return to_text(*other.at);
  }
  return {};
}

}  // namespace parley::membership
