#include "node/aborted_joins.h"

#include <algorithm>
#include <utility>

#include "api/admin/peer_calls.h"
#include "base/codec.h"
#include "membership/layout/layout.h"
#include "storage/lost_records.h"

namespace parley::node {
namespace {

constexpr Duration kConfirmTimeout = 2s;

// In the order of their weight.
enum class OwnerState : std::uint8_t { Whole, Unknown, Lost };

OwnerState state_of_owner(const membership::Member* member,
                          const membership::Answers<api::PeerLoad>& answers) {
  if (member == nullptr) return OwnerState::Lost;
  const auto answer = answers.find(member->record.node);
  if (answer == answers.end() || !answer->second.ok()) return OwnerState::Unknown;
  if (std::ranges::count(answer->second->conditions, storage::LostRecords::kName,
                         &client::NodeCondition::id) > 0)
    return OwnerState::Lost;
  const bool is_whole = member->serves() && answer->second->not_ready.empty();
  return is_whole ? OwnerState::Whole : OwnerState::Unknown;
}

}  // namespace

AbortedJoins::AbortedJoins(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                           std::function<membership::ViewPtr()> view, Logger log)
    : store_(store), view_(std::move(view)), log_(log), peers_(loop, rpc) {
  store_.admin()->on_folders_listed([this] { look(); });
}

AbortedJoins::~AbortedJoins() { store_.admin()->on_folders_listed(nullptr); }

void AbortedJoins::has_left() {
  const auto view = view_();
  const auto* own = view ? view->layout->find(view->self) : nullptr;
  const auto has_sole = [](const auto& one) { return one.second.sole_hints > 0; };
  if (own == nullptr || own->has_joined || own->record.ring.machine == 0 ||
      std::ranges::any_of(store_.hint_totals(), has_sole)) {
    return;
  }
  std::vector<NodeId> owners;
  for (const membership::LayoutMember& member : view->layout->members) {
    if (member.has_joined && !member.record.ring.has_left()) owners.push_back(member.record.node);
  }
  ByteWriter marker;
  marker.number(static_cast<std::uint32_t>(owners.size()));
  for (const NodeId& owner : owners) marker.raw(owner.view());
  store_.admin()->mark_aborted_join(marker.take());
}

void AbortedJoins::look() {
  const auto& folders = store_.admin()->folders();
  const auto found = std::ranges::find(folders, storage::SideFolder::Kind::AbortedJoin,
                                       &storage::SideFolder::kind);
  const auto view = view_();
  if (found == folders.end() || view == nullptr || view->has_missed_changes ||
      std::exchange(is_busy_, true)) {
    return;
  }
  const auto judge = [this, view, folder = *found](membership::Answers<api::PeerLoad> answers) {
    api::PeerLoad own;
    if (storage::LostRecords::of(store_).any())
      own.conditions = {{storage::LostRecords::kName, {}, 1}};
    answers.emplace(view->self, std::move(own));
    ByteReader in(folder.marker);
    OwnerState worst = OwnerState::Whole;
    for (auto left = in.number<std::uint32_t>(); left > 0 && in.ok(); --left) {
      const auto owner = NodeId::from_bytes(in.raw(sizeof(NodeId::octets)));
      worst = std::max(worst, state_of_owner(owner ? view->find(*owner) : nullptr, answers));
    }
    if (!in.ok()) worst = OwnerState::Lost;
    is_busy_ = worst != OwnerState::Unknown;
    if (is_busy_) settle(folder, worst == OwnerState::Lost);
  };
  peers_.ask_all(*view, api::kPeerLoad, {}, {.timeout = kConfirmTimeout}, judge);
}

// After a failure the folder stays until the next start, and the doctor names it if it is large.
void AbortedJoins::settle(const storage::SideFolder& folder, bool keeps) {
  const auto then = [this, path = folder.path, keeps](const Status& settled) {
    is_busy_ = !settled;
    if (settled && !keeps) return log_.info("machine.copies_removed", {{"folder", path}});
    const std::string reason =
        settled ? "an owner has lost records, or is gone" : settled.error().message;
    log_.warn("machine.copies_kept", {{"folder", path}, {"reason", reason}});
  };
  store_.admin()->settle_aborted_join(folder, keeps, lifetime_.guard(then));
}

}  // namespace parley::node
