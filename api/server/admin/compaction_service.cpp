#include "api/server/admin/compaction_service.h"

#include "api/server/admin/peer_calls.h"

namespace parley::api {

CompactionService::CompactionService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                                     std::function<membership::ViewPtr()> view)
    : store_(store), view_(std::move(view)), peers_(loop, rpc) {
  peers_.handlers().serve(kPeerCompact, std::bind_front(&CompactionService::compact_locally, this));
}

void CompactionService::compact(std::uint64_t id, Duration timeout,
                                const storage::Completion<Rows>& done) {
  const auto view = view_();
  if (view == nullptr)
    return done(Error{ErrorCode::NotReady, "not a member of a cluster yet", 500});
  const auto report = [view, done](membership::Answers<client::CompactionRow>&& answers) {
    std::vector<client::CompactionRow> rows;
    for (auto& [node, row] : answers) {
      if (!row && runtime::is_too_old(row.error()))
        row = client::CompactionRow{.node = {}, .refusal = "it runs a release before 0.5"};
      if (row) rows.emplace_back(*row).node = node_address(view->find(node)->record);
    }
    std::ranges::sort(rows, {}, &client::CompactionRow::node);
    done(Rows{std::move(rows), unanswered(*view, answers)});
  };
  peers_.ask_all(*view, kPeerCompact, id,
                 {.timeout = timeout / 2, .local = Local::WithPeers, .if_down = IfAbsent::Report},
                 report);
}

void CompactionService::compact_locally(std::uint64_t id,
                                        const storage::Completion<client::CompactionRow>& done) {
  const auto progress = store_.admin()->compact(id);
  if (!progress)
    return done(client::CompactionRow{.node = {}, .refusal = progress.error().message});
  client::CompactionRow row{{},
                            progress->is_done,
                            progress->done_bytes,
                            progress->total_bytes,
                            store_.bytes_on_disk(),
                            progress->waits_for};
  if (!row.is_done) return done(std::move(row));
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
