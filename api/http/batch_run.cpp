#include "api/http/batch_run.h"

#include <kj/vector.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "api/http/kv_reply.h"

namespace parley::api {
namespace {

constexpr std::size_t kBatchAtOnce = 128;  // items of a batch

struct Batch {
  BatchTerms terms;
  std::vector<BatchItem> items;
  std::vector<std::string> warnings;
  Instant end{};  // nothing of it begins later
  std::size_t begun = 0;
  BatchReply reply = {};
  std::vector<kv::TicketPtr> answered = {};  // room for what the reply holds

  Result<kv::TicketPtr> room_for(std::size_t bytes) const {
    return terms.work.access().extend(terms.caller, 0, bytes);
  }
};

Error too_late() { return {ErrorCode::Expired, "not begun: the requests before it took too long"}; }

kj::Promise<HttpReply> run_item(const BatchTerms& terms, BatchItem& item) {
  if (!item.request) return refusal_reply(item.request.error(), true);
  const bool writes = item.request->verb != KvVerb::Get;
  std::size_t largest = item.value.size();
  for (const auto& one : item.request->siblings) largest = std::max(largest, one.value.size());
  auto job = terms.work.plan(terms.caller, std::move(*item.request));
  if (!job) return refusal_reply(job.error(), writes);
  if (largest > terms.value_bytes_most) {
    const std::string most = std::to_string(terms.value_bytes_most);
    return refusal_reply({ErrorCode::TooLarge, "a value has at most " + most + " bytes"}, writes);
  }
  if (terms.wrote) job->wrote = std::bind_front(terms.wrote, job->request.key);
  return terms.work.carry_out(std::move(*job), std::move(item.value));
}

// Each read has room for the largest value before it begins. A read that finds no room waits for
// the requests in front of it, and is refused if there are none.
kj::Promise<HttpReply> run_some(std::shared_ptr<Batch> batch) {
  const std::size_t value_most = std::max<std::size_t>(batch->terms.value_bytes_most, 1);
  const std::size_t reads_most = std::max<std::size_t>(kBatchBytesMost / value_most, 1);
  const bool is_late = batch->terms.work.access().loop().now() >= batch->end;
  const std::size_t first = batch->begun;
  kj::Vector<kj::Promise<HttpReply>> answers(kBatchAtOnce);
  std::vector<bool> reads;
  std::set<Bytes> keys;
  std::vector<kv::TicketPtr> rooms;
  for (; answers.size() < kBatchAtOnce && rooms.size() < reads_most; ++batch->begun) {
    if (batch->begun == batch->items.size()) break;
    BatchItem& item = batch->items[batch->begun];
    if (item.request && !keys.insert(item.request->key).second) break;
    reads.push_back(item.request && item.request->verb == KvVerb::Get);
    const bool left_out = reads.back() && batch->reply.is_full();
    if (left_out || is_late) {
      answers.add(left_out ? HttpReply{} : refusal_reply(too_late(), !reads.back()));
      continue;
    }
    const auto room = reads.back() ? batch->room_for(value_most) : kv::TicketPtr();
    if (!room && !answers.empty()) {
      reads.pop_back();
      break;
    }
    if (reads.back() && room) rooms.push_back(*room);
    answers.add(room ? run_item(batch->terms, item) : refusal_reply(room.error()));
  }
  if (answers.empty()) return batch->reply.take(batch->warnings);
  return kj::joinPromises(answers.releaseAsArray())
      .then([batch = std::move(batch), first, reads = std::move(reads),
             rooms = std::move(rooms)](kj::Array<HttpReply>&& all) mutable {
        rooms.clear();
        for (std::size_t i = 0; i < all.size(); ++i) {
          if (batch->terms.answered) batch->terms.answered(all[i]);
          batch->reply.add(all[i], reads[i], batch->items[first + i].line);
          all[i].held.reset();
          if (const auto room = batch->room_for(all[i].body.size()))
            batch->answered.push_back(*room);
        }
        return run_some(std::move(batch));
      });
}

}  // namespace

kj::Promise<HttpReply> run_batch(BatchTerms terms, BatchBody body) {
  const kv::Access& access = terms.work.access();
  // The age of a retry also counts the time for which it waits behind other items.
  for (BatchItem& item : body.items) {
    if (item.request && item.request->options.retry_age)
      item.request->options.sent = access.loop().now();
  }
  const Instant end = access.loop().now() + access.options().timeout_most();
  return run_some(std::make_shared<Batch>(
      Batch{std::move(terms), std::move(body.items), std::move(body.warnings), end}));
}

}  // namespace parley::api
