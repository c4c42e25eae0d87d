#include "migration/layout/upgrade_wait.h"

#include <algorithm>
#include <utility>

#include "membership/layout/outdated.h"

namespace parley::migration {
namespace {

using membership::LayoutMember;
using membership::NodeRecord;

std::string listed(const std::set<std::string>& addresses) {
  std::string text;
  for (const std::string& address : addresses) text += (text.empty() ? "" : ", ") + address;
  return text;
}

Error awaits_disks(const std::set<std::string>& addresses) {
  return {ErrorCode::NotReady,
          "the other members, since a cluster without the formats of 0.6 is upgraded as a whole: " +
              listed(addresses) +
              ". Start them with this release, and name one that has moved by --seed. If one is "
              "lost, start one of the other members with --upgrade-without and its address"};
}

}  // namespace

UpgradeWait::UpgradeWait(membership::SavedState saved, const NodeId& self, bool lacks_data,
                         Flags flags)
    : saved_(std::move(saved)),
      self_(self),
      flags_(std::move(flags)),
      own_(SavedRecords::of_disk(saved_, self, lacks_data)) {}

std::set<Endpoint> UpgradeWait::members() const {
  std::set<Endpoint> out;
  for (const auto& [node, record] : records_.nodes) {
    if (node != self_ && !record.ring.has_left()) out.insert(record.peer());
  }
  for (const auto& [node, at] : moved_to_) out.insert(at);
  return out;
}

void UpgradeWait::on_question(const membership::JoinAsk& ask) {
  const auto at = parse_endpoint(ask.at);
  if (at && records_.nodes.contains(ask.node)) moved_to_[ask.node] = *at;
}

void UpgradeWait::on_answer(const Endpoint& from, const Result<membership::JoinAskReply>& answer) {
  if (!answer) {
    // A node that refuses this one is up, and may run any release.
    if (answer.error().code == ErrorCode::Refused)
      older_.insert(to_text(from) + " (" + answer.error().message + ")");
    return;
  }
  if (!answer->has_cluster || answer->cluster != saved_.cluster) return;
  if (uses_known_formats(*answer)) {
    shown_ = answer->layout.layout;
  } else {
    older_.insert(to_text(from));
  }
}

Result<UpgradeWait::Outcome> UpgradeWait::end_round() {
  const auto older = std::exchange(older_, {});
  // A node that has a layout learns of later ones as after any restart.
  if (shown_ != nullptr) return Outcome{saved_.layout != nullptr ? saved_ : with_layout(shown_)};
  if (!older.empty()) {
    records_ = own_;  // A disk that is in use again may say something else next time.
    return Error{ErrorCode::NotReady, membership::awaits_upgrade_of(listed(older))};
  }
  // A directory without its own record is about to join, or to take a member's place.
  if (!std::ranges::contains(saved_.nodes, self_, &NodeRecord::node)) return Outcome{saved_};
  // The others could not tell this node from one that may go back, and would wait for it.
  if (flags_.is_compatible_with) {
    return Error{ErrorCode::NotReady,
                 "a member with the formats of 0.6. If its cluster has none, start it without "
                 "--compatible-with"};
  }
  std::set<std::string> awaited;
  for (const NodeRecord& record : records_.missing()) {
    if (!is_lost(record)) awaited.insert(to_text(record.peer()));
  }
  if (!awaited.empty()) return awaits_disks(awaited);
  return saved_.layout != nullptr ? Outcome{saved_} : make_layout();
}

bool UpgradeWait::is_lost(const NodeRecord& record) const {
  const auto names_it = [&record](const std::string& text) { return refers_to(text, record); };
  return record.node != self_ && std::ranges::any_of(flags_.upgrade_without, names_it);
}

// The member with the lowest id makes the layout, or else a node that may do without a lost one.
Result<UpgradeWait::Outcome> UpgradeWait::make_layout() const {
  if (!records_.keyspace) return Error{ErrorCode::NotReady, "a member of its cluster"};

  membership::Layout layout = records_.first_layout();
  const auto maker = std::ranges::find(layout.members, ring::RingStatus::Normal,
                                       [](const auto& one) { return one.record.ring.status; });
  if (maker == layout.members.end()) return Error{ErrorCode::NotReady, "a member of its cluster"};
  const LayoutMember* own = layout.find(self_);
  const bool does_without = !records_.missing().empty() || is_lost(maker->record);
  if (does_without && (own == nullptr || own->record.ring.status != ring::RingStatus::Normal)) {
    return Error{ErrorCode::NotReady,
                 "another node to be started with --upgrade-without, since this one is joining or "
                 "has been removed"};
  }
  if (!does_without && maker->record.node != self_)
    return awaits_disks({to_text(maker->record.peer())});
  // A member that nobody has waited for may make a layout too. Each has a series of its own, so all
  // members end up with the same one.
  layout.version.series =
      static_cast<std::uint32_t>(std::ranges::count_if(layout.members, [this](const auto& one) {
        return one.record.node < self_ && !one.record.ring.has_left();
      }));

  Outcome outcome{with_layout(std::make_shared<const membership::Layout>(std::move(layout))), true};
  for (const auto& [node, record] : records_.nodes) {
    if (record.ring.moves() && !record.ring.is_removed()) outcome.taken_back.push_back(record);
  }
  return outcome;
}

membership::SavedState UpgradeWait::with_layout(membership::LayoutPtr layout) const {
  membership::SavedState state = saved_;
  state.joined = saved_.joined && layout->find(self_) != nullptr;
  // A node that is left out joins again in a later boot, to which these marks would be attributed.
  const auto is_left_out = [&layout](const auto& one) { return !layout->find(one.first); };
  std::erase_if(state.marks, is_left_out);
  std::erase_if(state.later_boots, is_left_out);
  state.layout = std::move(layout);
  return state;
}

}  // namespace parley::migration
