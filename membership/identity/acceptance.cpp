#include "membership/identity/acceptance.h"

#include <algorithm>
#include <tuple>

#include "base/check.h"
#include "base/option.h"

namespace parley::membership {
namespace {

// Members have so long to object. Healthy ones answer in milliseconds, and busy ones in less.
constexpr Duration kObjectionTimeout = 1s;
// An old copy waits so long for members that have not said yet which boot they know.
constexpr Duration kReportTimeout = 500ms;
// A doubt lasts at least so long after the last report, which lets messages in flight arrive.
constexpr Duration kMinDoubt = 5s;
// A member counts as up for so long after it has objected, even if gossip says that it is dead.
constexpr Duration kObjectorUpFor = 3s;
// An objection to an accepted boot counts only after so long. A member that merely remembers a
// copy's boot corrects itself sooner (Swim::forget_contradicted).
constexpr Duration kMinObjection = 10s;

std::string name_of_reporter(const OtherBoot& boot) {
  return "node " + to_text(boot.reporter) +
         (boot.reporter_at ? " at " + to_text(*boot.reporter_at) : "");
}

bool is_objector_up(Instant now, const OtherMembers& members, const Acceptance::Objection& one) {
  return now - one.last < kObjectorUpFor || members.is_up(one.boot.reporter);
}

}  // namespace

void Acceptance::on_restart(bool needs_majority) {
  PARLEY_CHECK(is_accepted());
  state_ = State::Saving;
  needs_majority_ = needs_majority;
}

// A copy has to find out that the original runs before it announces its own boot.
Acceptance::Step Acceptance::on_saved(Instant now, std::size_t members_to_ask) {
  PARLEY_CHECK(state_ == State::Saving);
  state_ = State::AskingMembers;
  first_asked_ = now;
  asked_ = members_to_ask;
  return asked_ == 0 ? Step::Announce : Step::AskMembers;
}

Acceptance::Step Acceptance::on_answer(bool is_ok) {
  PARLEY_CHECK(state_ == State::AskingMembers && answered_ + failed_ < asked_);
  ++(is_ok ? answered_ : failed_);
  if (answered_ * 2 <= asked_ && answered_ + failed_ < asked_) return Step::Wait;
  if (other_addresses_.empty()) return Step::Announce;
  state_ = State::AskingOtherBoot;
  return Step::AwaitOtherBoot;
}

Acceptance::Step Acceptance::on_timeout() {
  PARLEY_CHECK(state_ == State::AskingOtherBoot);
  return Step::Announce;
}

void Acceptance::on_announced(Instant now, std::size_t others,
                              const std::optional<Endpoint>& previous) {
  PARLEY_CHECK(state_ != State::Saving && state_ != State::Announced);
  // A pause of this process must not use up the time in which the members can object.
  if (is_accepted() || now - first_asked_ >= kObjectionTimeout) first_asked_ = now;
  state_ = others == 0 && !is_in_doubt() ? State::Accepted : State::Announced;
  if (previous && !is_accepted()) other_addresses_.insert(*previous);
}

void Acceptance::on_other_boot(Instant now, const OtherBoot& other) {
  if (other.reporter.is_nil()) {
    if (!outranks(other)) rival_ = other;
    return;
  }
  // A copy of another member's disk knows only the other copies, and must not end an original.
  if (is_accepted() && !other.by_member) return;
  if (is_missed(other)) return on_missed_boot(now, other);
  // It is an earlier boot of this disk. The member will accept this one once that one is over.
  if (has_stopped(other)) {
    objections_.erase(other.reporter);
    if (follows_earlier_ == other.reporter) follows_earlier_.reset();
  } else if (is_accepted()) {
    follows_earlier_ = other.reporter;
  } else if (!accepted_by_.contains(other.reporter)) {
    add_objection(now, other);
  }
}

void Acceptance::on_missed_boot(Instant now, const OtherBoot& other) {
  const OtherBoot& known = add_objection(now, other);
  add_boot(missed_, other.generation, other.mark);
  if (was_here(known)) is_old_copy_ = true;
  if (is_accepted()) return;
  // A later report that it is up does not stop this clock, since the reporter may be a copy too.
  // If that boot does come back, it answers this node itself.
  if (!is_up(known.liveness) && !over_since_) over_since_ = now;
  doubted_at_ = now;
  accepted_by_.clear();
}

const OtherBoot& Acceptance::add_objection(Instant now, const OtherBoot& other) {
  max_generation_ = std::max(max_generation_, other.generation);
  if (other.at && !was_here(other)) other_addresses_.insert(*other.at);
  accepted_by_.erase(other.reporter);
  Objection& known =
      objections_.try_emplace(other.reporter, Objection{other, now, now}).first->second;
  // A report may lack the addresses that an earlier one had.
  const OtherBoot before = std::exchange(known.boot, other);
  if (!other.at && before.generation == other.generation) known.boot.at = before.at;
  if (!other.reporter_at) known.boot.reporter_at = before.reporter_at;
  known.last = now;
  return known.boot;
}

void Acceptance::on_accepted_by(const NodeId& member, Instant asked) {
  // The member may have given this answer before the report that caused the doubt.
  if (doubted_at_ && asked < *doubted_at_) return;
  accepted_by_.insert(member);
  objections_.erase(member);
}

void Acceptance::on_own_address(const Endpoint& address) {
  address_ = address;
  other_addresses_.erase(address);
  for (const auto& [member, objection] : objections_) {
    if (is_missed(objection.boot) && was_here(objection.boot)) is_old_copy_ = true;
  }
}

Acceptance::Step Acceptance::decide(Instant now, const OtherMembers& members) {
  PARLEY_CHECK(!(is_accepted() && is_in_doubt()));
  if (rival_) return Step::Exit;
  return is_accepted() ? decide_while_accepted(now, members) : decide_while_starting(now, members);
}

Acceptance::Step Acceptance::decide_while_starting(Instant now, const OtherMembers& members) {
  // The next generation has to exceed all that the members know, or the node would restart twice.
  const bool has_all_reports = objections_.size() + accepted_by_.size() >= members.count ||
                               now - first_asked_ >= kReportTimeout;
  if (is_old_copy_ && has_all_reports) return Step::Rebuild;
  if (over_since_ && now - *over_since_ >= timeout_) return Step::Rebuild;
  const bool has_objection = std::ranges::any_of(
      objections_, [&](const auto& one) { return is_objector_up(now, members, one.second); });
  const bool has_majority =
      members.are_most ? members.are_most(accepted_by_) : accepted_by_.size() * 2 > members.count;
  if (doubted_at_) {
    // The members that knew the missed boot have moved on to this one, or are lost, so nobody will
    // report it as over. If it does still run, it will hear of the next boot from them.
    const bool has_waited = now - *doubted_at_ >= (has_majority ? kMinDoubt : timeout_);
    return has_waited && !has_objection && !accepted_by_.empty() ? Step::Rebuild : Step::Wait;
  }
  const bool is_unopposed =
      !needs_majority_ && !has_objection && now - first_asked_ >= kObjectionTimeout;
  if (state_ != State::Announced || !(has_majority || is_unopposed)) return Step::Wait;
  state_ = State::Accepted;
  return Step::Accept;
}

Acceptance::Step Acceptance::decide_while_accepted(Instant now, const OtherMembers& members) const {
  if (is_old_copy_) return Step::Rebuild;
  std::set<NodeId> for_rival;  // These members accept another process that still runs.
  bool has_earlier_rival = false;
  for (const auto& [member, objection] : objections_) {
    if (!is_missed(objection.boot)) continue;
    has_earlier_rival |= is_earlier_boot(objection.boot);
    if (!is_objector_up(now, members, objection)) continue;
    if (!has_stopped(objection.boot)) {
      for_rival.insert(member);
    } else if (now - objection.first >= kMinObjection) {
      return Step::Rebuild;
    }
  }
  if (for_rival.empty() || rival_address().empty()) return Step::Wait;
  // If each process has half of the members, as when all have moved, the earlier boot stays.
  const std::size_t twice = 2 * for_rival.size();
  bool is_replaced = twice > members.count || (twice == members.count && has_earlier_rival);
  // Machines decide, and nodes only if neither process has most of the other machines.
  if (members.are_most)
    is_replaced = members.are_most(for_rival) || (is_replaced && !members.are_most(accepted_by_));
  return is_replaced ? Step::Exit : Step::Wait;
}

bool Acceptance::outranks(const OtherBoot& rival) const {
  return is_accepted() || (!rival.is_accepted && is_earlier_boot(rival));
}

bool Acceptance::is_earlier_boot(const OtherBoot& other) const {
  return std::tie(other.generation, other.mark.nonce) <
         std::tie(history_.generation, history_.nonce);
}

// A boot at another address may still run, and the next boot has to exceed a later generation.
bool Acceptance::rebuild_makes_up_for(const OtherBoot& other) const {
  return history_.is_rebuilding && !is_accepted() && !other.reporter.is_nil() && was_here(other) &&
         other.generation < history_.generation && is_missed(other);
}

std::string Acceptance::rival_address() const {
  if (rival_ && rival_->at) return to_text(*rival_->at);
  for (const auto& [member, objection] : objections_) {
    if (objection.boot.at && !was_here(objection.boot)) return to_text(*objection.boot.at);
  }
  return {};
}

std::string Acceptance::waiting_for() const {
  const std::string at =
      other_addresses_.empty() ? "" : " at " + to_text(*other_addresses_.begin());
  if (state_ == State::Saving) return kAwaitsDisk;
  if (is_accepted()) {
    if (!follows_earlier_) return {};
    return "node " + to_text(*follows_earlier_) +
           " to give up another process with this node's id (if one runs, stop it or this one)";
  }
  if (over_since_) {
    return "the process that this disk was copied from, and which has newer data, to come back" +
           at + "; this one takes its place if it stays away for " + duration_text(timeout_);
  }
  if (is_in_doubt() || (!at.empty() && !objections_.empty())) {
    return "certainty that no other process runs with this node's id" +
           (at.empty() ? "" : ", as" + at) +
           (objections_.empty()
                ? ""
                : ", as " + name_of_reporter(objections_.begin()->second.boot) + " reports") +
           " (if one runs, stop it or this one; otherwise start the members that are down)";
  }
  if (!needs_majority_) return kAwaitsAcceptance;
  return "most members to take this node back, as another process had taken its place (if that "
         "one still has it, stop this one; otherwise start the members that are down)";
}

}  // namespace parley::membership
