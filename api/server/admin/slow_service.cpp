#include "api/server/admin/slow_service.h"

#include <capnp/message.h>

#include "api/schema/client_codec.h"
#include "replication/request_log/request_log.h"
#include "runtime/kj/flat_message.h"

namespace parley::api {
namespace {

// Peers get the same message as clients.
using SlowMessage = schema::Admin::SlowRequestsResults;

Bytes encode_slow_rows(const SlowService::Rows& rows) {
  capnp::MallocMessageBuilder message;
  client::write_rows(rows, message.initRoot<SlowMessage>().initRows(client::count(rows.size())));
  return runtime::flat_bytes(message);
}

Result<SlowService::Rows> decode_slow_rows(ByteView bytes) {
  const auto malformed = [](const char*) { return invalid("malformed list of slow requests"); };
  const auto read = [&](SlowMessage::Reader in) -> Result<SlowService::Rows> {
    if (in.getRows().size() > SlowService::kMaxRows) return malformed("");
    return client::read_rows<client::SlowRequest>(in.getRows());
  };
  return runtime::read_flat<SlowMessage>(bytes, read, malformed);
}

}  // namespace

SlowService::SlowService(runtime::Loop& loop, runtime::Rpc& rpc,
                         std::function<const replication::RequestLog*()> log,
                         std::function<Result<membership::ViewPtr>()> view)
    : rpc_(rpc), log_(std::move(log)), rounds_(loop, rpc) {
  auto serve = [this, view = std::move(view)](const runtime::RpcRequest&,
                                              const runtime::Responder& respond) {
    const auto known = view();
    if (!known) return respond(known.error());
    respond(encode_slow_rows(own_rows(**known)));
  };
  rpc_.serve(runtime::Verb::PeerSlow, runtime::Admission::Members, std::move(serve));
}

SlowService::~SlowService() {
  rpc_.serve(runtime::Verb::PeerSlow, runtime::Admission::Members, nullptr);
}

SlowService::Rows SlowService::own_rows(const membership::View& view) const {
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
  auto merge = [this, view, done = std::move(done)](PeerAnswers<Rows> answers) {
    answers.emplace(view->self, own_rows(*view));
    for (const membership::Member& member : view->members) {
      if (!member.is_up()) answers.emplace(member.record.node, Error{ErrorCode::Unreachable, {}});
    }
    Rows all;
    for (auto& [node, rows] : answers) {
      if (rows) std::ranges::move(*rows, std::back_inserter(all));
    }
    std::ranges::stable_sort(all, std::greater(), &client::SlowRequest::at_ms);
    all.resize(std::min(all.size(), kMaxRows));
    done({std::move(all), silent_of(*view, answers)});
  };
  rounds_.ask<Rows>(*view, runtime::Verb::PeerSlow, {}, timeout, decode_slow_rows,
                    std::move(merge));
}

}  // namespace parley::api
