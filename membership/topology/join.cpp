#include "membership/topology/join.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "membership/layout/distribution.h"
#include "membership/layout/machines.h"
#include "membership/layout/names.h"
#include "membership/layout/outdated.h"

namespace parley::membership {
namespace {

bool shows_dcs(const JoinAskReply& shown) {
  return shown.layout.layout != nullptr && !shown.layout.layout->dcs.empty();
}

// A plain name means a member of the centre `label`, and never one elsewhere.
const LayoutMember* shown_as(const JoinAskReply& shown, const std::string& label,
                             const std::string& name) {
  const LayoutPtr& layout = shown.layout.layout;
  if (layout == nullptr) return nullptr;
  const bool is_plain = name.find('/') == std::string::npos;
  return find_named(*layout, shows_dcs(shown) && is_plain ? label + "/" + name : name);
}

// An address or an id says whose place is meant, so a node that has one of these needs no --dc.
// The members of the first centre may never have had that flag.
Status check_own_dc(const JoinAskReply& shown, const JoinOptions& options) {
  if (!shows_dcs(shown) || shown.layout.layout->find(options.self) != nullptr) return Done{};
  if (options.seat.machine != 0) return Done{};  // its machine has a centre
  const Layout& layout = *shown.layout.layout;
  const auto dc = dc_of_joiner(layout, options.dc);
  if (shown.place == PlaceVerdict::None) return dc ? Status(Done{}) : dc.error();
  if (!dc || shown.place == PlaceVerdict::Another) return Done{};
  const LayoutMember* member = layout.find(shown.nodes.front().node);
  if (member == nullptr || member->record.ring.dc == *dc) return Done{};
  return Error{ErrorCode::Refused, "a node of " + options.dc +
                                       " cannot take the place of the member at " +
                                       to_text(shown.nodes.front().peer()) + ", which is in " +
                                       dc_name(layout, member->record.ring.dc) +
                                       ": correct --dc, or first remove that member"};
}

// Elsewhere a further node would still count for its machine, and could run beside a co-owner.
bool may_replace(const LayoutMember& member, const JoinOptions& options) {
  return member.record.ring.machine == 0 || member.record.ring.machine == options.seat.machine;
}

Error of_another_machine(const std::string& member) {
  return {ErrorCode::Refused,
          member + " is a further node of another machine, and only that machine can replace it"};
}

Status check_own_machine(const JoinAskReply& shown, const JoinOptions& options) {
  const bool is_offered = shown.place == PlaceVerdict::Free || shown.place == PlaceVerdict::IsUp;
  if (!is_offered || shown.layout.layout == nullptr) return Done{};
  const LayoutMember* member = shown.layout.layout->find(shown.nodes.front().node);
  if (member == nullptr || may_replace(*member, options)) return Done{};
  return of_another_machine("the member at " + to_text(shown.nodes.front().peer()));
}

Result<JoinAskReply> with_place_checked(const Result<JoinAskReply>& reply,
                                        const JoinOptions& options) {
  if (!reply) return reply;
  Status fits = check_own_machine(*reply, options);
  if (fits) fits = check_own_dc(*reply, options);
  return fits ? reply : fits.error();
}

// The shown record has the present address, but only the layout has the machine.
bool refers_to_shown(std::string_view text, NodeRecord record, const LayoutMember& member) {
  record.ring.machine = member.record.ring.machine;
  return refers_to(text, record);
}

const NodeRecord* shown_record(const JoinAskReply& shown, const NodeId& node) {
  const auto at = std::ranges::find(shown.nodes, node, &NodeRecord::node);
  return at == shown.nodes.end() ? nullptr : &*at;
}

// Waiting does not help with these errors.
bool is_final(const Error& error) {
  return error.code == ErrorCode::Refused || error.code == ErrorCode::WrongCluster ||
         error.code == ErrorCode::StaleCopy;
}

std::string listed(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? "" : ", ") + name;
  return out;
}

}  // namespace

Join::Join(JoinOptions options) : options_(std::move(options)) {
  if (options_.seat.machine != 0) {
    options_.found = false;
    // A further node asks only its first one, which gathers the applications.
    const auto& peers = options_.machine.further_peers;
    options_.members.insert(options_.members.end(), peers.begin(), peers.end());
    if (options_.seat.number > 1) options_.members.clear();
  }
  set_seeds(std::move(options_.seeds));
}

bool Join::begins_machine() const {
  const std::uint64_t machine = options_.seat.machine;
  return machine == 0 || machine == ring::machine_begun_by(options_.self);
}

// Of a name with several addresses the least one is first: so all of them read it alike.
void Join::set_seeds(Seeds seeds) {
  options_.seeds = std::move(seeds);
  others_.clear();
  unresolved_.clear();
  const auto add = [this](const Endpoint& at) {
    if (at == options_.self_at) return;
    if (std::find(others_.begin(), others_.end(), at) == others_.end()) others_.push_back(at);
  };
  for (const Seed& seed : options_.seeds) {
    if (seed.at.empty()) unresolved_.push_back(seed.name + " (no address)");
    for (const Endpoint& at : seed.at) add(at);
  }
  for (const Endpoint& member : options_.members) add(member);
  const std::vector<Endpoint> first =
      options_.seeds.empty() ? std::vector<Endpoint>() : options_.seeds.front().at;
  first_seed_ = !first.empty() && *std::min_element(first.begin(), first.end()) == options_.self_at;
}

void Join::on_tick(Instant now, JoinOutbox& out) {
  if (phase_ == Phase::Resting && now >= wake_) begin(now, out);
}

Instant Join::next_wake() const { return phase_ == Phase::Resting ? wake_ : Instant::max(); }

void Join::rest(Instant now, std::string why) {
  phase_ = Phase::Resting;
  waiting_for_ = std::move(why);
  wake_ = now + options_.retry;
}

bool Join::goes_by_names() const {
  return !options_.name.empty() || is_node_name(options_.replaces) || options_.seat.machine != 0;
}

bool Join::founds_alone() const {
  return options_.replaces.empty() && ((options_.found && options_.name.empty()) || alone());
}

// A founder that has lost its disk is started with --found again. So one with a name first asks its
// seeds, and joins as any other node if that name is a member's. So it does if they have centres,
// since each site may be started from the same template.
bool Join::forbids_founding(const Result<JoinAskReply>& answer) const {
  return options_.name.empty() || options_.known || options_.copies ||
         (answer &&
          (shows_dcs(*answer) || shown_as(*answer, options_.dc, options_.name) != nullptr));
}

void Join::begin(Instant now, JoinOutbox& out) {
  answers_.clear();
  shown_.reset();
  if (options_.seat.machine == 0 && !options_.known && founds_alone()) {
    phase_ = Phase::Over;
    out.found = true;
    return;
  }
  if (others_.empty()) {
    if (options_.known) return rest(now, "a member of the cluster that this node began to join");
    return rest(now, unresolved_.empty() ? "a seed that is another node"
                                         : "seeds that do not answer: " + listed(unresolved_));
  }
  phase_ = Phase::Asking;
  for (const Endpoint& seed : others_) {
    answers_.emplace(seed, std::nullopt);
    out.asks.push_back(seed);
  }
}

void Join::on_ask_answer(Instant now, const Endpoint& seed, const Result<JoinAskReply>& reply,
                         JoinOutbox& out) {
  if (phase_ != Phase::Asking) return;
  options_.found = options_.found && !forbids_founding(reply);
  const auto answer = with_place_checked(reply, options_);
  if (!answer.ok() && is_final(answer.error()) && !options_.found) {
    phase_ = Phase::Over;
    out.refused = answer.error();
    return;
  }
  answers_[seed] = answer;
  if (answer.ok() && answer->has_cluster && !options_.found) {
    if (options_.known && answer->cluster != *options_.known) {
      phase_ = Phase::Over;
      out.refused =
          Error{ErrorCode::WrongCluster, to_text(seed) +
                                             " is a node of another cluster than the one that this "
                                             "data directory began to join"};
      return;
    }
    if (answer->place != PlaceVerdict::None) return heed_place(now, *answer, out);
    if (!uses_known_formats(*answer)) return rest(now, awaits_upgrade_of(to_text(seed)));
    if (goes_by_names() && seeks_place(now, seed, *answer, out)) return;
    if (answer->holds_data && !options_.copies) {
      phase_ = Phase::Over;
      out.copies_first = true;
      return;
    }
    return heed_layout(seed, *answer, out);
  }
  if (answer && options_.seat.number > 1 &&
      options_.seat.machine == ring::machine_begun_by(answer->node))
    return follow_first(seed, *answer, out);
  const bool all = std::all_of(answers_.begin(), answers_.end(),
                               [](const auto& a) { return a.second.has_value(); });
  if (all) judge_answers(now, out);
}

// The first node is no member yet, and passes the application on with its own.
void Join::follow_first(const Endpoint& first, const JoinAskReply& answer, JoinOutbox& out) {
  shown_ = answer;
  out.copies_first = answer.holds_data && !options_.copies;
  phase_ = out.copies_first ? Phase::Over : Phase::Applying;
  if (!out.copies_first) out.applies_to = first;
}

// The own name goes before --replace, which a template may give to all nodes. False: this node has
// its place, or joins as a new member.
bool Join::seeks_place(Instant now, const Endpoint& seed, const JoinAskReply& shown,
                       JoinOutbox& out) {
  const NodeRecord* own = shown_record(shown, options_.self);
  if (own != nullptr && own->ring.has_place()) return false;
  const std::string& replaces = options_.replaces;
  const LayoutMember* namesake = shown_as(shown, options_.dc, options_.name);
  const LayoutMember* replaced = shown_as(shown, options_.dc, replaces);
  // A seat says whose place this is. A --replace that names another node may be left over.
  const bool has_seat = options_.seat.machine != 0;
  if (has_seat) {
    namesake = find_seated(*shown.layout.layout, options_.seat);
    if (namesake == nullptr) return false;
    if (options_.machine.is_replaced && !replaces.empty()) replaced = namesake;
  }
  const bool replaces_own = lower_case(replaces) == lower_case(options_.name) ||
                            lower_case(replaces) == lower_case(options_.dc + "/" + options_.name);
  if (namesake == nullptr && (replaces.empty() || replaces_own)) return false;
  if (namesake != nullptr && !namesake->record.ring.has_place()) {
    rest(now, "the removal of the member " + options_.name + " to end, as this node has its name");
    return true;
  }
  const LayoutMember* member = namesake != nullptr ? namesake : replaced;
  if (member != nullptr && !may_replace(*member, options_)) {
    phase_ = Phase::Over;
    out.refused = of_another_machine(name_of(member->record));
    return true;
  }
  phase_ = Phase::Polling;
  out.place_of = member != nullptr ? to_text(member->record.node) : replaces;
  out.place_asks = {seed};
  poll_.reset();
  if (member == replaced) return true;
  const NodeRecord* record = shown_record(shown, member->record.node);
  if (record != nullptr && refers_to_shown(replaces, *record, *member)) return true;
  // The nodes of a second site may be started before `parley dc add`.
  if (record != nullptr && !has_seat && !shows_dcs(shown) && record->dc != options_.dc) {
    out.place_asks.clear();
    rest(now, "parley dc add " + options_.dc + ", as a member with --dc " + record->dc +
                  " has its name (to take that one's place, start this node with --replace " +
                  to_text(record->peer()) + ")");
    return true;
  }
  const PlacePoll& poll = poll_.emplace(shown, member->record.node);
  out.place_asks.assign(poll.awaited().begin(), poll.awaited().end());
  return true;
}

void Join::on_place_answer(Instant now, const Endpoint& from, const Result<JoinAskReply>& reply,
                           JoinOutbox& out) {
  if (phase_ != Phase::Polling) return;
  const auto answer = with_place_checked(reply, options_);
  if (!poll_) {
    if (answer && answer->place != PlaceVerdict::None) return heed_place(now, *answer, out);
    if (answer || !is_final(answer.error()))
      return rest(now, "a seed to tell whether the member to replace is down");
    phase_ = Phase::Over;
    out.refused = answer.error();
    return;
  }
  poll_->on_answer(from, answer);
  if (!poll_->awaited().empty()) return;
  const auto generation = judge_poll(now, out);
  if (generation) {
    phase_ = Phase::Over;
    out.place = {poll_->member(), *generation,
                 further_seats(poll_->layout(), poll_->member().node)};
    return;
  }
  rest(now, generation.error().message);
  wake_ = std::max(wake_, now + Takeover::kMinPollPause);
}

// The first node of a machine that is being replaced has waited for all its nodes.
Result<Generation> Join::judge_poll(Instant now, JoinOutbox& out) {
  if (options_.machine.is_replaced) return poll_->verdict();
  const NodeId& member = poll_->member().node;
  Takeover::Options terms{options_.own_address, options_.takeover_timeout,
                          options_.seat.machine != 0};
  if (options_.exclusion.member == member) terms.seen = options_.exclusion.kind;
  Takeover& takeover = takeovers_.try_emplace(member, terms).first->second;
  const Exclusion::Kind before = takeover.seen();
  auto verdict = takeover.on_poll(now, *poll_);
  if (takeover.seen() != before) out.exclusion = {takeover.seen(), member};
  return verdict;
}

void Join::heed_layout(const Endpoint& seed, const JoinAskReply& shown, JoinOutbox& out) {
  shown_ = shown;
  out.allocate = shown.layout.layout->find(options_.self) != nullptr;
  phase_ = out.allocate ? Phase::Saving : Phase::Applying;
  if (!out.allocate) out.applies_to = seed;
}

void Join::on_admission(Instant now, const Status& answer, JoinOutbox& out) {
  if (phase_ != Phase::Applying) return;
  if (answer.ok()) return begin(now, out);
  rest(now, "its admission: " + answer.error().message);
}

void Join::heed_place(Instant now, const JoinAskReply& answer, JoinOutbox& out) {
  const NodeRecord& member = answer.nodes.front();
  const std::string at = to_text(member.peer());
  switch (answer.place) {
    case PlaceVerdict::Free:
      phase_ = Phase::Over;
      out.place = {member, answer.place_generation};
      if (const LayoutPtr& layout = answer.layout.layout)
        out.place->further_seats = further_seats(*layout, member.node);
      return;
    case PlaceVerdict::Another:
      return rest(now, "the member at " + at +
                           (member.serves ? " to be up again" : " to have fetched what it lacks") +
                           ", as data may be on both disks alone (if it never will, start this "
                           "node with --replace and its own address)");
    default: break;
  }
  if (!options_.replaces.empty())
    return rest(now, "the member at " + at + " to be down, as this node is to replace it");
  // This node has the member's address, so that process has ended.
  rest(now,
       "the member at " + at +
           " to count as lost, as this node is to replace it: that takes seconds after a crash, "
           "and membership.takeover_timeout (a minute by default) after a clean stop, in case it "
           "is only moving to another address (to skip that, start this node with --replace " +
           at + ")");
}

// Nobody has a cluster. The first seed founds one, or whoever gave one up, but only when it has
// heard that from every other seed: silence may hide a cluster.
void Join::judge_answers(Instant now, JoinOutbox& out) {
  std::vector<std::string> silent = unresolved_;
  std::optional<Endpoint> rival, starting;
  for (const auto& [seed, answer] : answers_) {
    if (!(*answer).ok()) {
      silent.push_back(to_text(seed));
      if ((*answer).error().code == ErrorCode::NotReady) starting = seed;
    } else if ((**answer).would_found && (**answer).node < options_.self) {
      rival = seed;  // its seeds name another order; the lower id founds
    }
  }
  if (options_.known) return rest(now, "a member of the cluster that this node began to join");
  if (options_.seat.machine != 0) {
    return rest(now,
                options_.seat.number > 1
                    ? "the first node of its machine"
                    : "a member of its machine's cluster, as this node has lost its data (name one "
                      "with --seed, or to found a new cluster, move the folder nodes away too)");
  }
  if (options_.found) {
    if (starting)
      return rest(now, "a seed that is about to be in a cluster: " + to_text(*starting));
    phase_ = Phase::Over;
    out.found = true;
    return;
  }
  if (!may_found() || !options_.replaces.empty()) {
    const char* const first = !options_.replaces.empty()
                                  ? "a seed to be in the cluster of the member to replace"
                                  : "the first seed to found the cluster";
    return rest(now, silent.empty() ? first : "seeds that do not answer: " + listed(silent));
  }
  if (!silent.empty()) return rest(now, "seeds that do not answer: " + listed(silent));
  if (rival) return rest(now, "another first seed to found the cluster: " + to_text(*rival));
  phase_ = Phase::Over;
  out.found = true;
}

void Join::on_saved(JoinOutbox& out) {
  PARLEY_CHECK(phase_ == Phase::Saving);
  phase_ = Phase::Over;
  waiting_for_.clear();
  out.member = true;
}

}  // namespace parley::membership
