// KeyValue.scan, range and deleteRange.
#include <utility>

#include "api/capnp/kv_codec.h"
#include "api/capnp/kv_service.h"
#include "api/schema/client_codec.h"
#include "runtime/kj/later.h"

namespace parley::api {

using replication::ScanReply;

kj::Promise<void> KvService::scan(ScanContext context) {
  const ServeStatePtr& state = calls_.state();
  state->require_open();
  const auto params = context.getParams();
  const auto plan = calls_.plan(params.getOptions(), kv::Operation::Scan).plan;
  if (!plan) return refuse(context, plan.error());
  auto request = read_scan(params.getScan());
  if (!request) return refuse(context, request.error());
  const auto ticket = state->access.admit(calls_.caller(), 1, kv::scan_bytes_of(request->wants));
  if (!ticket) return refuse(context, ticket.error());
  auto page = runtime::later<ScanReply>([&](const auto& done) {
    state->access.scan(*plan, std::move(*request),
                       [done, held = *ticket](ScanReply reply) { done(std::move(reply)); });
  });
  context.releaseParams();
  return page.then(
      [state, caller = calls_.caller(), held = *ticket, context](ScanReply&& reply) mutable {
        state->require_open();
        const std::size_t bytes = payload_bytes(reply);
        const Status room =
            reply.error ? Status(*reply.error) : state->access.admit_counted_answer(*caller, bytes);
        if (!room) return client::write_failure(room.error(), context.getResults().initFailure());
        write_page(reply, context.getResults(room_for(reply_bytes(reply))).initPage());
      });
}

kj::Promise<void> KvService::range(RangeContext context) {
  calls_.state()->require_open();
  auto call = calls_.read_range(context.getParams());
  context.releaseParams();
  return runtime::later<ScanReply>(
             [&](const auto& done) { calls_.start_range(std::move(call), done); })
      .then([context](ScanReply&& reply) mutable {
        write_results(reply, context.getResults(room_for(reply_bytes(reply))));
      });
}

kj::Promise<void> KvService::deleteRange(DeleteRangeContext context) {
  calls_.state()->require_open();
  const auto params = context.getParams();
  const auto planned = calls_.plan(params.getOptions());
  const auto refused = [&](const Error& error) -> kj::Promise<void> {
    write_result(kv::RangeDeleted{.error = error, .level = planned.level},
                 context.getResults().initResult());
    return kj::READY_NOW;
  };
  if (!planned.plan) return refused(planned.plan.error());
  if (planned.plan->options.at_least) return refused(at_least_needs_one_key());
  auto page = read_range(params.getRange());
  if (!page) return refused(page.error());
  page->wants = replication::ScanWants::Keys;
  page->rows_most = kv::rows_wanted(page->wants, params.getRange().getLimit());
  context.releaseParams();
  const auto ticket = calls_.access().admit(calls_.caller(), 1, kv::scan_bytes_of(*page));
  if (!ticket) return refused(ticket.error());
  auto deleted = runtime::later<kv::RangeDeleted>([&](const auto& done) {
    calls_.access().delete_range(calls_.caller(), *planned.plan, std::move(*page),
                                 [done, held = *ticket](kv::RangeDeleted result) {
                                   held->answered();
                                   done(std::move(result));
                                 });
  });
  return deleted.then([context](kv::RangeDeleted&& result) mutable {
    write_result(result, context.getResults().initResult());
  });
}

}  // namespace parley::api
