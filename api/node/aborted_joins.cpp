#include "api/node/aborted_joins.h"

#include <algorithm>
#include <utility>

#include "api/schema/peer_admin.h"
#include "membership/layout/layout.h"
#include "storage/lost_records.h"
#include "storage/store_admin.h"

namespace parley::api {
namespace {

constexpr Duration kConfirmTimeout = 2s;

bool is_whole_owner(const membership::Member& member, const PeerAnswers<PeerLoad>& answers) {
  const auto answer = answers.find(member.record.node);
  return answer != answers.end() && answer->second.ok() && answer->second->not_ready.empty() &&
         std::ranges::count(answer->second->conditions, storage::LostRecords::kName,
                            &client::NodeCondition::id) == 0;
}

}  // namespace

AbortedJoins::AbortedJoins(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                           std::function<membership::ViewPtr()> view, Logger log)
    : store_(store), view_(std::move(view)), log_(log), rounds_(loop, rpc) {
  store_.admin()->on_folders_listed([this] { look(); });
}

AbortedJoins::~AbortedJoins() { store_.admin()->on_folders_listed(nullptr); }

void AbortedJoins::has_left() {
  const auto view = view_();
  const auto* own = view && view->layout ? view->layout->find(view->self) : nullptr;
  const auto has_sole = [](const auto& one) { return one.second.sole_hints > 0; };
  if (own != nullptr && !own->has_joined && own->record.ring.machine != 0 &&
      std::ranges::none_of(store_.hint_totals(), has_sole)) {
    store_.admin()->mark_aborted_join();
  }
}

void AbortedJoins::look() {
  const auto& folders = store_.admin()->folders();
  const auto view = view_();
  if (std::ranges::count(folders, storage::SideFolder::Kind::AbortedJoin,
                         &storage::SideFolder::kind) == 0 ||
      view == nullptr || view->has_missed_changes || std::exchange(is_busy_, true)) {
    return;
  }
  const auto judge = [this, view](const PeerAnswers<PeerLoad>& answers) {
    const auto confirms = [&](const membership::Member& member) {
      if (member.record.node == view->self)
        return member.serves() && !storage::LostRecords::of(store_).any();
      return member.record.ring.comes() || (member.serves() && is_whole_owner(member, answers));
    };
    is_busy_ = std::ranges::all_of(view->members, confirms);
    if (is_busy_) remove();
  };
  rounds_.ask<PeerLoad>(*view, runtime::Verb::PeerLoad, {}, kConfirmTimeout, decode_load_reply,
                        judge);
}

// After a failure the folder stays until the next start, and the doctor names it if it is large.
void AbortedJoins::remove() {
  store_.admin()->remove_aborted_joins(lifetime_.guard([this](const Status& removed) {
    is_busy_ = !removed;
    removed ? log_.info("machine.copies_removed")
            : log_.warn("machine.copies_not_removed", {{"reason", removed.error().message}});
  }));
}

}  // namespace parley::api
