// The calls of the client library, each as a ClientCall: put, get and their batches.
// Administration calls are in admin_call.h.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "api/client/client.h"
#include "api/client/client_core.h"
#include "base/at_least.h"

namespace parley::client {

template <typename T>
using Then = std::function<void(T)>;

// Larger ones are refused here: a server would drop the connection, and with it other calls.
inline constexpr std::size_t kRequestBytesMost = 7_MiB;
Status check_size(std::size_t bytes);
// Checks a level that may be in capitals, and turns it into lower case.
Status normalise_level(std::string& level);
inline std::size_t write_bytes(const PutItem& item) {
  return item.key.size() + (item.value ? item.value->size() : 0) +
         (item.context ? item.context->size() : 0);
}

// The data of the attempt that decided, under the outcome of the whole call.
template <typename T>
T settled(std::map<std::size_t, T>& results, const CallPlan::Ending& ending,
          const std::string& level) {
  T out;
  if (ending.attempt) {
    const auto found = results.find(*ending.attempt);
    if (found != results.end()) out = std::move(found->second);
  }
  out.outcome = ending.outcome;
  out.error = ending.error;
  out.connected = ending.connected;
  if (out.level.empty()) out.level = level;
  return out;
}

std::unique_ptr<ClientCall> write_call(PutItem item, WriteOptions options, Duration timeout,
                                       Then<WriteResult> done);
// Gives the item's key the expiry of the options.
std::unique_ptr<ClientCall> expire_call(PutItem item, WriteOptions options, Duration timeout,
                                        Then<WriteResult> done);
std::unique_ptr<ClientCall> read_call(Bytes key, ReadOptions options, Duration timeout,
                                      Then<ReadResult> done);
// The read that prepares a write, as ReadOptions.beforeWrite in parley.capnp describes it.
using BeforeWrite = api::schema::ReadOptions::BeforeWrite;
std::unique_ptr<ClientCall> read_before_write_call(Bytes key, BeforeWrite wants,
                                                   ReadOptions options, Duration timeout,
                                                   Then<ReadResult> done);
std::unique_ptr<ClientCall> scan_call(ScanOptions options, Duration timeout, Then<ScanPage> done);
// These two ask for one page. A deletion is sent again only after a refusal.
std::unique_ptr<ClientCall> range_call(Range range, ReadOptions options, Duration timeout,
                                       Then<RangePage> done);
std::unique_ptr<ClientCall> delete_range_call(Range range, WriteOptions options, Duration timeout,
                                              Then<RangeDeletion> done);
std::unique_ptr<ClientCall> publish_call(Bytes channel, Bytes payload, WriteOptions options,
                                         Duration timeout, Then<NumberResult> done);
// All items in one message, to a node that suits the first. `ops`: one for each.
std::unique_ptr<ClientCall> write_many_call(std::vector<PutItem> items, std::vector<OpId> ops,
                                            WriteOptions options, Duration timeout,
                                            Then<std::vector<WriteResult>> done);
std::unique_ptr<ClientCall> read_many_call(std::vector<Bytes> keys, ReadOptions options,
                                           Duration timeout, Then<std::vector<ReadResult>> done);

// Commands on one key, with all retries. If `options.op` is nil, the core mints an op-id and tells
// the time of the first attempt. `done` comes once, and never inside the call.
// Updates of CRDTs are only sent again after a refusal.
void run_apply(ClientCore& core, Bytes key, std::vector<Command> commands, WriteOptions options,
               Duration timeout, Then<ApplyResult> done);
// An atomic batch, with all retries. If `options.op` is nil, the core mints the id.
void run_batch(ClientCore& core, std::vector<BatchWrite> writes, WriteOptions options,
               Duration timeout, Then<BatchResult> done);
// For commands that only read.
void run_query(ClientCore& core, Bytes key, std::vector<Command> commands, ReadOptions options,
               Duration timeout, Then<ApplyResult> done);

}  // namespace parley::client
