#include "api/admin/slow_service.h"

#include "api/admin/peer_calls.h"
#include "replication/request_log/request_log.h"

namespace parley::api {

SlowService::SlowService(runtime::Loop& loop, runtime::Rpc& rpc,
                         std::function<const replication::RequestLog*()> log,
                         std::function<Result<membership::ViewPtr>()> view)
    : log_(std::move(log)), peers_(loop, rpc) {
  peers_.handlers().serve(kPeerSlow, [this, view = std::move(view)](Done) -> Result<Rows> {
    const auto known = view();
    if (!known) return known.error();
    return local_rows(**known);
  });
}

SlowService::Rows SlowService::local_rows(const membership::View& view) const {
  Rows rows;
  const auto* self = view.find(view.self);
  if (log_() == nullptr || self == nullptr) return rows;
  for (const auto& one : log_()->slow()) {
    // Rights are checked by the keyspace's name, which another keyspace may have by now.
    const auto* named = view.keyspace(one.keyspace_name);
    const bool shows_key = named != nullptr && named->id == one.keyspace;
    rows.push_back({one.ended.millis, static_cast<std::uint64_t>(one.took / 1us),
                    node_address(self->record), one.op, one.keyspace_name, to_text(one.level),
                    one.outcome, one.caller, one.waited_for, one.token,
                    shows_key ? one.key : Bytes(), static_cast<std::uint32_t>(one.key_bytes)});
  }
  return rows;
}

void SlowService::gather(const membership::ViewPtr& view, Duration timeout,
                         std::function<void(client::Gathered<client::SlowRequest>)> done) {
  auto merge = [view, done = std::move(done)](const membership::Answers<Rows>& answers) {
    Rows all;
    for (const auto& [node, rows] : answers) {
      if (rows) std::ranges::copy(*rows, std::back_inserter(all));
    }
    std::ranges::stable_sort(all, std::greater(), &client::SlowRequest::at_ms);
    all.resize(std::min(all.size(), kMaxSlowRows));
    done({std::move(all), unanswered(*view, answers)});
  };
  peers_.ask_all(*view, kPeerSlow, {},
                 {.timeout = timeout, .local = Local::AfterPeers, .if_down = IfAbsent::Report},
                 std::move(merge));
}

}  // namespace parley::api
