#include "api/server/admin/compaction_service.h"

#include <capnp/message.h>

#include <algorithm>
#include <utility>

#include "api/schema/client_codec.h"
#include "base/codec.h"
#include "runtime/kj/flat_message.h"

namespace parley::api {
namespace {

Bytes encode_compaction_row(const client::CompactionRow& row) {
  capnp::MallocMessageBuilder message;
  client::write_struct(row, message.initRoot<schema::CompactionRow>());
  return runtime::flat_bytes(message);
}

Result<client::CompactionRow> decode_compaction_row(ByteView bytes) {
  return runtime::read_flat<schema::CompactionRow>(
      bytes, [](auto in) { return Result<client::CompactionRow>(client::read_struct(in)); },
      [](const char*) { return invalid("malformed report of a compaction"); });
}

CompactionService::Rows compaction_rows(const membership::View& view,
                                        PeerAnswers<client::CompactionRow> answers) {
  CompactionService::Rows out;
  for (const membership::Member& member : view.members) {
    auto& answer =
        answers.try_emplace(member.record.node, Error{ErrorCode::Unreachable, {}}).first->second;
    if (!answer && answer.error().code == ErrorCode::Unsupported)
      answer = client::CompactionRow{.node = {}, .refusal = "it runs a release before 0.5"};
    if (answer) {
      out.rows.emplace_back(std::move(*answer)).node = node_address(member.record);
    } else {
      out.no_answer.push_back(node_address(member.record));
    }
  }
  std::ranges::sort(out.rows, {}, &client::CompactionRow::node);
  std::ranges::sort(out.no_answer);
  return out;
}

}  // namespace

CompactionService::CompactionService(runtime::Loop& loop, runtime::Rpc& rpc, storage::Store& store,
                                     std::function<membership::ViewPtr()> view)
    : rpc_(rpc), store_(store), view_(std::move(view)), rounds_(loop, rpc) {
  const auto serve = [this](const runtime::RpcRequest& request, const runtime::Responder& respond) {
    ByteReader in(request.body);
    const auto id = in.number<std::uint64_t>();
    if (!in.ok()) return respond(invalid("malformed request to compact"));
    compact_own(id, [respond](const auto& row) { respond(encode_compaction_row(row)); });
  };
  rpc_.serve(runtime::Verb::PeerCompact, runtime::Admission::Members, serve);
}

CompactionService::~CompactionService() {
  rpc_.serve(runtime::Verb::PeerCompact, runtime::Admission::Members, nullptr);
}

void CompactionService::compact(std::uint64_t id, Duration timeout,
                                const storage::Completion<Rows>& done) {
  const auto view = view_();
  if (view == nullptr)
    return done(Error{ErrorCode::NotReady, "not a member of a cluster yet", 500});
  compact_own(id, [this, view, id, timeout, done](const client::CompactionRow& own) {
    ByteWriter request;
    request.number(id);
    rounds_.ask<client::CompactionRow>(*view, runtime::Verb::PeerCompact, request.take(),
                                       timeout / 2, decode_compaction_row,
                                       [view, own, done](auto answers) {
                                         answers.emplace(view->self, own);
                                         done(compaction_rows(*view, std::move(answers)));
                                       });
  });
}

void CompactionService::compact_own(std::uint64_t id,
                                    const std::function<void(client::CompactionRow)>& done) {
  const auto progress = store_.admin()->compact(id);
  if (!progress) return done({.node = {}, .refusal = progress.error().message});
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
