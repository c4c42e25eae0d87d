#include "api/admin/trash_service.h"

#include "api/admin/peer_calls.h"
#include "base/expiry.h"
#include "membership/layout/keyspace_edits.h"
#include "membership/layout/proposer.h"
#include "repair/anti_entropy/slot_index.h"

namespace parley::api {

TrashService::TrashService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                           const repair::Repair& repair, membership::Gossiper& gossiper,
                           const replication::Timekeeper& time, Logger log)
    : loop_(loop),
      store_(store),
      repair_(repair),
      gossiper_(gossiper),
      time_(time),
      log_(log),
      peers_(loop, rpc) {
  // A write that was acknowledged from memory is in the sums only after its commit.
  peers_.handlers().serve(kPeerKeyspaceSizes, [this](const Numbers& keyspaces,
                                                     const storage::Completion<Numbers>& done) {
    store_.after_commits(
        lifetime_.guard([this, keyspaces, done] { done(local_sizes(keyspaces)); }));
  });
}

Result<TrashService::Numbers> TrashService::local_sizes(const Numbers& keyspaces) const {
  const repair::SlotIndex* index = repair_.slot_index();
  if (index == nullptr) return Error{ErrorCode::NotReady, "this node has no slot sums yet"};
  // A hint may be the only copy of a write, and a damaged record is in no sum.
  const bool has_hints = std::ranges::any_of(store_.hint_totals(),
                                             [](const auto& one) { return one.second.hints > 0; });
  Numbers sizes;
  for (const std::uint32_t keyspace : keyspaces) {
    const bool may_have_more =
        repair_.has_damage() || (has_hints && store_.inventory().with_hints.contains(keyspace));
    std::uint32_t size = may_have_more ? 1 : 0;
    for (std::size_t group = 0; group < repair::kGroupCount; ++group) {
      for (const std::uint64_t sum : index->group_sums(keyspace, group)) size += sum != 0 ? 1 : 0;
    }
    sizes.push_back(size);
  }
  return sizes;
}

// By a clock that is late or has stood still, the trash would be emptied too early.
void TrashService::propose(const std::set<std::string>& added, Edit edit, Duration timeout,
                           Chosen done) {
  const replication::TimeNeed need{.deadline = loop_.now() + timeout / 3,
                                   .check = replication::TimeNeed::Check::Full,
                                   .needs_peer = true};
  time_.ask(need, lifetime_, [=, this, deadline = loop_.now() + timeout](const auto&) {
    measure(added, edit, deadline - loop_.now(), done);
  });
}

void TrashService::measure(const std::set<std::string>& added, Edit edit, Duration timeout,
                           Chosen done) {
  const auto view = gossiper_.view();
  if (view == nullptr || !needs_sizes(*view->layout, added.size()))
    return propose_with({}, std::move(edit), timeout, std::move(done));
  membership::TrashAccount account;
  Numbers keyspaces;
  for (const membership::KeyspaceRecord& keyspace : view->keyspaces) {
    const bool is_added = !keyspace.is_dropped() && added.contains(keyspace.name);
    if (is_added) account.live.insert(keyspace.number);
    if (is_added || keyspace.is_truncated) keyspaces.push_back(keyspace.number);
  }
  // This node's disk is not waited for. If it is behind, the sizes here may be too low by a little.
  const auto is_committed = std::make_shared<bool>(false);
  store_.after_commits([is_committed] { *is_committed = true; });
  auto then = [this, view, keyspaces, account, is_committed, edit = std::move(edit),
               done = std::move(done),
               deadline = loop_.now() + timeout](membership::Answers<Numbers> answers) {
    answers.emplace(view->self, local_sizes(keyspaces));
    std::erase_if(answers, [&keyspaces](const auto& one) {
      return !one.second || one.second->size() != keyspaces.size();
    });
    membership::TrashAccount measured = account;
    for (std::size_t i = 0; i < keyspaces.size(); ++i) {
      std::uint64_t& size = measured.sizes[keyspaces[i]];
      size = view->members.size() - answers.size() + (*is_committed ? 0 : 1);
      for (const auto& [node, sizes] : answers) size += (*sizes)[i];
    }
    propose_with(std::move(measured), edit, deadline - loop_.now(), done);
  };
  peers_.ask_all(*view, kPeerKeyspaceSizes, keyspaces, {.timeout = timeout / 4}, std::move(then));
}

void TrashService::propose_with(membership::TrashAccount measured, Edit edit, Duration timeout,
                                Chosen done) {
  const auto account = std::make_shared<membership::TrashAccount>(std::move(measured));
  auto apply = [account, now = time_.to_date_trash(),
                edit = std::move(edit)](membership::Layout& layout) {
    account->erased.clear();  // it runs again if another edit is chosen first
    return edit(layout, *account, now);
  };
  auto then = [this, account, done = std::move(done)](const Result<membership::LayoutPtr>& chosen) {
    if (!chosen && chosen.error().code != ErrorCode::Unknown) account->erased.clear();
    for (const membership::KeyspaceRecord& one : account->erased) {
      log_.warn("trash.erased_early", {{"keyspace", one.name},
                                       {"truncated_at", rfc3339_text(one.dropped_at)},
                                       {"outcome", chosen ? "ok" : "unknown"}});
    }
    done(chosen, account->erased);
  };
  gossiper_.layouts().propose({std::move(apply), timeout}, lifetime_.guard(std::move(then)));
}

}  // namespace parley::api
