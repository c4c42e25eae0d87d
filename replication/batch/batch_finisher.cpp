#include "replication/batch/batch_finisher.h"

#include "replication/version/deleted.h"

namespace parley::replication {
namespace {

constexpr Duration kBatchTick = 1s, kBatchStepTimeout = 4s, kBatchListPause = 4ms;
constexpr std::size_t kMaxBatchRuns = 8, kBatchPage = 256, kBatchPageBytes = 256_KiB;
constexpr std::size_t kMaxBatchesOfToken = 8;

storage::Detail only_summary(const storage::RecordKey&) { return storage::Detail::Summary; }

// A damaged record is stored again when it is mended.
bool is_open_batch(const storage::ListedRecord& record) {
  const auto set = VersionSet::decode(record.found.value);
  return set && !is_deleted(*set);
}

}  // namespace

BatchFinisher::BatchFinisher(Coordination& parts, OpenBatches& open)
    : parts_(parts),
      open_(open),
      open_gauge_(parts.world.metrics, "batches_open",
                  "Unfinished batches in this node's part of the batch log.",
                  [this] { return static_cast<double>(open_.size()); }),
      finished_(parts.world.metrics, "batches_replayed_total",
                "Batches that this node has finished in place of their coordinator."),
      tick_timer_(parts.world.loop),
      list_timer_(parts.world.loop) {}

void BatchFinisher::view_changed(const membership::View& view) {
  const auto* log = view.keyspace(membership::kSystemKeyspace);
  if (log == nullptr || std::exchange(log_, log->id) == log->id) return;
  alive_.reset();
  runs_.clear();
  open_.set_keyspace(log->number);
  is_listing_ = true;
  list_timer_.after(kBatchListPause, [this] { list_after({open_.keyspace(), 0, {}}); });
  tick_timer_.after(kBatchTick, [this] { tick(); });
}

void BatchFinisher::list_after(const storage::RecordKey& after) {
  const auto then = [this,
                     from = after](const Result<std::vector<storage::ListedRecord>>& records) {
    if (!records) return list_timer_.after(kBatchTick, [this, from] { list_after(from); });
    for (const storage::ListedRecord& record : *records) {
      if (is_open_batch(record)) open_.stored(record.key.keyspace, record.key.token, true);
    }
    is_listing_ = !records->empty();
    if (is_listing_)
      list_timer_.after(kBatchListPause, [this, last = records->back().key] { list_after(last); });
  };
  parts_.world.store.scan({{after}, kBatchPage, kBatchPageBytes, only_summary}, alive_.guard(then));
}

bool BatchFinisher::hurry() {
  if (is_listing_) return false;
  open_.hurry();
  begin_due();
  return true;
}

void BatchFinisher::tick() {
  tick_timer_.after(kBatchTick, [this] { tick(); });
  open_.tick();
  begin_due();
}

void BatchFinisher::begin_due() {
  const ReplicationWorld& world = parts_.world;
  if (world.view() == nullptr || !world.keeps_hints() ||
      (world.accepts_writes && !world.accepts_writes()))
    return;
  while (runs_.size() < kMaxBatchRuns) {
    const auto token = open_.take();
    if (!token) return;
    if (runs_.contains(*token)) {
      open_.stored(open_.keyspace(), *token, true);  // what that run finds may be outdated
      continue;
    }
    runs_[*token].work = world.rpc.fence().token();
    world.store.scan(
        {{{open_.keyspace(), *token, {}}}, kMaxBatchesOfToken, kBatchPageBytes, only_summary},
        alive_.guard([this, at = *token](const auto& records) { on_found(at, records); }));
  }
}

void BatchFinisher::on_found(Token token,
                             const Result<std::vector<storage::ListedRecord>>& records) {
  if (!records) return end(token, false);
  for (const storage::ListedRecord& record : *records) {
    const auto batch = OpId::from_bytes(record.key.key);
    if (record.key.token != token || !batch || !is_open_batch(record)) continue;
    SerialRequest read = batch_log_request(SerialRequest::Kind::Read, log_, *batch,
                                           parts_.world.loop.now() + kBatchStepTimeout);
    const auto then = [this, token, id = *batch](SerialReply&& reply) {
      on_read(token, id, reply);
    };
    return runs_[token].call.emplace(parts_, std::move(read), PassOn::Yes, then).start();
  }
  end(token, true);
}

void BatchFinisher::on_read(Token token, const OpId& batch, const SerialReply& reply) {
  if (reply.error || is_deleted(reply.set)) return end(token, !reply.error);
  const auto record = BatchRecord::decode(reply.set.siblings().front().value);
  if (!record) return end(token, false);
  const auto written = [this](const Status& status) {
    if (status) finished_.add();
  };
  // It is settled once its deletion is stored here, or the next run learns of that.
  runs_[token]
      .replay.emplace(parts_, log_, batch, written, [this, token] { end(token, false); })
      .start(*record, {}, parts_.world.loop.now() + kBatchStepTimeout);
}

void BatchFinisher::end(Token token, bool is_settled) {
  if (is_settled) open_.settled(token);
  parts_.world.loop.post(alive_.guard([this, token] {
    runs_.erase(token);
    begin_due();
  }));
}

}  // namespace parley::replication
