#include "api/admin/compaction_service.h"

#include <tuple>

#include "api/admin/peer_calls.h"
#include "api/doctor/found.h"

namespace parley::api {

CompactionService::CompactionService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                                     replication::Replication& replication,
                                     std::function<membership::ViewPtr()> view)
    : store_(store),
      view_(std::move(view)),
      eraser_(loop, store, replication, view_),
      peers_(loop, rpc) {
  peers_.handlers().serve(kPeerCompact, std::bind_front(&CompactionService::compact_locally, this));
}

void CompactionService::compact(std::uint64_t id, Duration timeout,
                                const storage::Completion<Rows>& done) {
  const auto view = view_();
  if (view == nullptr)
    return done(Error{ErrorCode::NotReady, "not a member of a cluster yet", 500});
  const auto report = [view, done](const membership::Answers<client::CompactionRow>& answers) {
    std::vector<client::CompactionRow> rows;
    for (const auto& [node, row] : answers) {
      if (row) rows.emplace_back(*row).node = node_address(view->find(node)->record);
    }
    std::ranges::sort(rows, {}, &client::CompactionRow::node);
    done(Rows{std::move(rows), unanswered(*view, answers)});
  };
  peers_.ask_all(*view, kPeerCompact, id,
                 {.timeout = timeout / 2, .local = Local::WithPeers, .if_down = IfAbsent::Report},
                 report);
}

// A request that comes during another one makes the eraser begin anew, for both.
Result<CompactionService::Request> CompactionService::find_or_begin(std::uint64_t id) {
  constexpr std::size_t kMaxRequests = 16;
  const auto known = std::ranges::find(requests_, id, &Request::id);
  if (known != requests_.end()) return *known;
  if (const Status may = store_.admin()->may_compact(); !may) return may.error();
  if (requests_.size() == kMaxRequests) requests_.pop_front();
  requests_.push_back({id});
  eraser_.start(std::bind_front(&CompactionService::on_erased, this));
  return requests_.back();
}

void CompactionService::on_erased(const Result<std::size_t>& keys_left) {
  std::vector<std::string> kept;
  if (!keys_left) {
    kept.push_back("kept replies, which could not be listed: " + keys_left.error().message);
  } else if (*keys_left > 0) {
    kept.push_back("the kept replies of " + doctor::counted(*keys_left, "serial key") +
                   ": compact again ten minutes after their last command, with all nodes up");
  }
  std::uint64_t hints = 0;
  for (const auto& [target, totals] : store_.hint_totals()) hints += totals.hints;
  if (hints > 0)
    kept.push_back(doctor::counted(hints, "hint") + ": compact again after their delivery");
  for (Request& request : requests_) {
    if (request.kept) continue;
    request.kept = kept;
    // It begins here, since the operator may have left. The next look tells of a refusal.
    std::ignore = store_.admin()->compact(request.id);
  }
}

void CompactionService::compact_locally(std::uint64_t id,
                                        const storage::Completion<client::CompactionRow>& done) {
  const auto request = find_or_begin(id);
  if (!request) return done(client::CompactionRow{.node = {}, .refusal = request.error().message});
  const auto& kept = request->kept;
  const auto progress =
      kept ? store_.admin()->compact(id)
           : storage::CompactionProgress{.waits_for = "its search for outdated replies"};
  if (!progress)
    return done(client::CompactionRow{.node = {}, .refusal = progress.error().message});
  client::CompactionRow row{{},
                            progress->is_done,
                            progress->done_bytes,
                            progress->total_bytes,
                            store_.bytes_on_disk(),
                            progress->waits_for};
  if (!row.is_done) return done(std::move(row));
  row.unchanged = *kept;
  if (progress->has_kept_database) row.unchanged.emplace_back("parley.db");
  store_.admin()->list_folders(
      lifetime_.guard([row, done](const Result<std::vector<storage::SideFolder>>& folders) mutable {
        if (!folders) row.refusal = "its directory cannot be listed: " + folders.error().message;
        for (std::size_t i = 0; folders && i < folders->size(); ++i)
          row.unchanged.push_back((*folders)[i].path);
        done(std::move(row));
      }));
}

}  // namespace parley::api
