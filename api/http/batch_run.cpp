#include "api/http/batch_run.h"

#include <kj/vector.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "api/http/import_run.h"
#include "api/http/kv_reply.h"
#include "api/http/read_group.h"

namespace parley::api {
namespace {

// These bound the items that run at the same time. Beyond the first few, a get also needs a node
// that is not crowded.
constexpr std::size_t kMaxGetsAtOnce = 256, kMinGetsAtOnce = 8, kMaxOthersAtOnce = 128;
// Nothing tells the size of the first values, and those beyond a full answer are read in vain.
constexpr std::size_t kMaxFirstGets = 32;

struct Batch {
  BatchTerms terms;
  std::vector<BatchItem> items;
  Instant last_begin{};                  // Nothing of it begins later.
  std::optional<Instant> deadline = {};  // It is set by a total timeout.
  std::size_t begun = 0;
  BatchReply reply = {};
  std::vector<kv::TicketPtr> answered = {};  // room for what the reply holds
  std::size_t gets_answered = 0, bytes_of_gets = 0;

  kv::Access& access() const { return terms.work.access(); }
  std::size_t room() const { return kBatchBytesMost - std::min(reply.size(), kBatchBytesMost); }
  // The next gets are expected to be as large as those so far, and should just fill the answer.
  std::size_t max_gets() const {
    if (bytes_of_gets == 0) return kMaxFirstGets;
    return std::clamp(room() * gets_answered / bytes_of_gets + 1, kMinGetsAtOnce, kMaxGetsAtOnce);
  }
};

// The items that run at the same time.
struct Round {
  explicit Round(const Batch& batch)
      : gets(batch.terms.work, batch.room()), max_gets(batch.max_gets()) {}

  ReadGroup gets;
  const std::size_t max_gets;
  std::size_t others = 0;
  std::map<Bytes, bool> is_written;  // by key
  std::vector<bool> reads;           // for each item

  bool takes(const BatchItem& item, const kv::Access& access) const {
    if (others == kMaxOthersAtOnce || gets.size() == max_gets) return false;
    if (!item.request) return true;
    const auto same_key = is_written.find(item.request->key);
    if (same_key != is_written.end() && (same_key->second || item.request->verb != KvVerb::Get))
      return false;
    return !item.request->reads_value() || gets.size() < kMinGetsAtOnce ||
           access.has_room(gets.size());
  }
};

Error too_late() { return {ErrorCode::Expired, "not begun: the requests before it took too long"}; }

Result<KvJob> plan_item(const Batch& batch, BatchItem& item) {
  const Instant now = batch.access().loop().now();
  if (now >= batch.last_begin) return too_late();
  if (!item.request) return item.request.error();
  if (std::optional<Duration>& timeout = item.request->options.timeout; batch.deadline)
    timeout = std::min(timeout.value_or(Duration::max()), *batch.deadline - now);
  std::size_t largest = item.value.size();
  for (const auto& one : item.request->siblings) largest = std::max(largest, one.value.size());
  auto job = batch.terms.work.plan(batch.terms.caller, std::move(*item.request));
  if (job && largest > batch.terms.value_bytes_most) {
    const std::string most = std::to_string(batch.terms.value_bytes_most);
    return Error{ErrorCode::TooLarge, "a value has at most " + most + " bytes"};
  }
  return job;
}

kj::Promise<HttpReply> begin_item(const Batch& batch, Round& round, BatchItem& item) {
  const bool reads = item.request && item.request->verb == KvVerb::Get;
  round.reads.push_back(reads);
  if (reads && round.gets.is_full()) return BatchReply::left_out();
  if (item.request) round.is_written[item.request->key] = !reads;
  auto job = plan_item(batch, item);
  if (job && job->request.reads_value()) return round.gets.add(std::move(*job));
  ++round.others;
  if (!job) return refusal_reply(job.error(), !reads);
  if (!item.conflict.empty()) return conflict_reply(item.conflict, {{"outcome", "not_written"}});
  if (batch.terms.wrote) job->wrote = std::bind_front(batch.terms.wrote, job->request.key);
  if (item.keeps_other_value)
    return put_unless_different(batch.terms.work, std::move(*job), std::move(item.value));
  return batch.terms.work.carry_out(std::move(*job), std::move(item.value));
}

kj::Promise<HttpReply> run_some(std::shared_ptr<Batch> batch) {
  if (batch->begun == batch->items.size()) return batch->reply.take();
  const std::size_t first = batch->begun;
  auto round = kj::heap<Round>(*batch);
  kj::Vector<kj::Promise<HttpReply>> answers;
  while (batch->begun < batch->items.size() &&
         round->takes(batch->items[batch->begun], batch->access())) {
    answers.add(begin_item(*batch, *round, batch->items[batch->begun++]));
  }
  round->gets.close();
  std::vector<bool> reads = std::move(round->reads);
  return kj::joinPromises(answers.releaseAsArray())
      .attach(kj::mv(round))
      .then([batch = std::move(batch), first,
             reads = std::move(reads)](kj::Array<HttpReply>&& all) mutable {
        for (std::size_t i = 0; i < all.size(); ++i) {
          if (batch->terms.answered) batch->terms.answered(all[i]);
          const std::size_t before = batch->reply.size();
          batch->reply.add(all[i], reads[i], batch->items[first + i].line);
          all[i] = {};
          const std::size_t added = batch->reply.size() - before;
          if (reads[i]) {
            ++batch->gets_answered;
            batch->bytes_of_gets += added;
          }
          if (const auto room = batch->access().try_extend(batch->terms.caller, 0, added))
            batch->answered.push_back(*room);
        }
        return run_some(std::move(batch));
      });
}

}  // namespace

kj::Promise<HttpReply> run_batch(BatchTerms terms, BatchBody body) {
  constexpr Duration kMinItemTime = 50ms;
  const kv::Access& access = terms.work.access();
  const Instant now = access.loop().now();
  // The age of a retry also counts the time for which it waits behind other items.
  for (BatchItem& item : body.items) {
    if (item.request && item.request->options.retry_age) item.request->options.sent = now;
  }
  const auto batch = std::make_shared<Batch>(
      Batch{std::move(terms), std::move(body.items), now + access.options().max_timeout()});
  if (body.total_timeout) {
    const Duration total = access.timeout(body.total_timeout);
    batch->deadline = now + total;
    // With less time, a write would most likely end as unknown.
    batch->last_begin = now + total - std::min(kMinItemTime, total / 10);
  }
  return run_some(batch);
}

}  // namespace parley::api
