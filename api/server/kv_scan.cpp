#include "api/server/kv_scan.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>

#include "api/schema/client_codec.h"
#include "api/server/kv_codec.h"
#include "api/server/kv_service.h"

namespace parley::api {

using replication::ScanReply;
using replication::ScanWants;

std::size_t rows_wanted(ScanWants wants, std::size_t limit) {
  if (wants == ScanWants::Count) return std::numeric_limits<std::size_t>::max();
  return limit == 0 ? kScanRowsUsual : std::min(limit, kScanRowsMost);
}

std::size_t scan_bytes_of(ScanWants wants) { return wants == ScanWants::Values ? 4_MiB : 512_KiB; }

Result<replication::ScanRequest> read_scan(schema::Scan::Reader in) {
  replication::ScanRequest out;
  out.from = in.getFrom();
  out.filter = {client::bytes_of(in.getPrefix()), client::bytes_of(in.getPattern())};
  switch (in.getWants()) {
    case schema::Scan::Wants::KEYS: out.wants = ScanWants::Keys; break;
    case schema::Scan::Wants::VALUES: out.wants = ScanWants::Values; break;
    case schema::Scan::Wants::COUNT: out.wants = ScanWants::Count; break;
    default:
      return Error{ErrorCode::Unsupported,
                   "this version of Parley does not know what the scan wants"};
  }
  out.rows_most = rows_wanted(out.wants, in.getLimit());
  return out;
}

void write_page(const ScanReply& reply, schema::ScanPage::Builder out) {
  auto rows = out.initRows(static_cast<unsigned>(reply.rows.size()));
  for (unsigned i = 0; i < reply.rows.size(); ++i) {
    const replication::ScannedKey& row = reply.rows[i];
    rows[i].setKey(client::data_of(row.key));
    if (row.values.empty()) continue;
    auto values = rows[i].initValues(static_cast<unsigned>(row.values.size()));
    for (unsigned j = 0; j < row.values.size(); ++j) {
      values[j].setValue(client::data_of(row.values[j].value));
      values[j].setVersion(client::text_for(row.values[j].version));
    }
  }
  out.setCount(reply.count);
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

kj::Promise<void> KvService::scan(ScanContext context) {
  const ServeStatePtr& state = calls_.state();
  state->require_open();
  const auto params = context.getParams();
  const auto refuse = [&context](const Error& error) {
    client::write_failure(error, context.getResults().initFailure());
    return kj::READY_NOW;
  };
  const auto shared = calls_.terms(params.getOptions());
  if (!shared) return refuse(shared.error());
  auto request = read_scan(params.getScan());
  if (!request) return refuse(request.error());
  const auto ticket = state->gate.enter(calls_.connection(), 1, scan_bytes_of(request->wants));
  if (!ticket) return refuse(ticket.error());
  request->keyspace = shared->keyspace;
  request->level = shared->level;
  request->deadline = shared->deadline;
  request->others_left = shared->others_left;
  // The callback may come late, or after the client is gone.
  auto pair = kj::newPromiseAndFulfiller<ScanReply>();
  auto fulfiller =
      std::make_shared<kj::Own<kj::PromiseFulfiller<ScanReply>>>(kj::mv(pair.fulfiller));
  state->world.coordinator.scan(
      std::move(*request),
      [fulfiller, ticket = *ticket](ScanReply reply) { (*fulfiller)->fulfill(kj::mv(reply)); });
  return pair.promise.then([state, connection = calls_.connection(),
                            context](ScanReply&& reply) mutable {
    state->require_open();
    const std::size_t bytes = page_bytes(reply, 0);  // at least
    const Status room = reply.error
                            ? Status(*reply.error)
                            : state->gate.admit_answer(*connection, bytes, state->world.loop.now());
    if (!room) return client::write_failure(room.error(), context.getResults().initFailure());
    write_page(reply, context.getResults(room_for(256 + page_bytes(reply, 40))).initPage());
  });
}

}  // namespace parley::api
