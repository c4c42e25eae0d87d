// KeyValue.scan: the schema and replication's scan, one into the other.
#include <utility>

#include "api/schema/client_codec.h"
#include "api/server/key_value/kv_codec.h"
#include "api/server/key_value/kv_service.h"
#include "api/server/later.h"

namespace parley::api {
namespace {

using replication::ScanReply;

void write_page(const ScanReply& reply, schema::ScanPage::Builder out) {
  auto rows = out.initRows(static_cast<unsigned>(reply.rows.size()));
  for (unsigned i = 0; i < reply.rows.size(); ++i) {
    const replication::ScannedKey& row = reply.rows[i];
    rows[i].setKey(client::data_of(row.key));
    rows[i].setFence(row.fence);
    rows[i].setTerm(row.term);
    if (row.values.empty()) continue;
    write_values(row.values, rows[i].initValues(static_cast<unsigned>(row.values.size())));
  }
  out.setCount(reply.count);
  out.setHasFences(reply.has_fences);
  out.setHasTerms(reply.has_terms);
  out.setNext(reply.next);
  if (reply.level) write_level(*reply.level, out.initLevel());
}

// `overhead`: what a row or a value is taken to need besides its bytes.
std::size_t page_bytes(const ScanReply& reply, std::size_t overhead) {
  std::size_t bytes = 0;
  for (const auto& row : reply.rows) {
    bytes += row.key.size() + overhead;
    for (const auto& value : row.values)
      bytes += value.value.size() + value.version.size() + overhead;
  }
  return bytes;
}

}  // namespace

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
  auto page = later<ScanReply>([&](auto done) {
    state->access.scan(*plan, std::move(*request),
                       [done, held = *ticket](ScanReply reply) { done(std::move(reply)); });
  });
  context.releaseParams();
  return page.then(
      [state, caller = calls_.caller(), held = *ticket, context](ScanReply&& reply) mutable {
        state->require_open();
        const std::size_t bytes = page_bytes(reply, 0);  // at least
        const Status room =
            reply.error ? Status(*reply.error) : state->access.admit_counted_answer(*caller, bytes);
        if (!room) return client::write_failure(room.error(), context.getResults().initFailure());
        write_page(reply, context.getResults(room_for(256 + page_bytes(reply, 56))).initPage());
      });
}

}  // namespace parley::api
