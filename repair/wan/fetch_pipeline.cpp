#include "repair/wan/fetch_pipeline.h"

#include <utility>

namespace parley::repair {
namespace {

constexpr std::size_t kMaxFetchKeys = 1024;

}  // namespace

FetchPipeline::FetchPipeline(const RepairWorld& world, const KeyspaceId& keyspace, Ask ask,
                             runtime::Task on_ready)
    : world_(world), keyspace_(keyspace), ask_(std::move(ask)), on_ready_(std::move(on_ready)) {}

void FetchPipeline::add(std::vector<Bytes> keys) {
  for (Bytes& key : keys) {
    key_bytes_ += key.size();
    keys_.push_back(std::move(key));
  }
  fill_window();
}

std::optional<FetchPipeline::Batch> FetchPipeline::take() {
  if (ready_.empty()) return std::nullopt;
  Batch batch = std::move(ready_.front());
  ready_.pop_front();
  if (batch.reply) fill_window();
  return batch;
}

// The next listing waits behind a whole window, and may need a comparison of slots first.
bool FetchPipeline::wants_keys() const {
  return keys_.size() < 2 * wan_list_keys(world_.options) &&
         key_bytes_ < 4 * wan_batch_bytes(world_.options);
}

void FetchPipeline::fill_window() {
  while (!keys_.empty() && calls_.size() + ready_.size() < window_.calls()) fetch();
}

void FetchPipeline::fetch() {
  FetchRequest request{keyspace_, {}, static_cast<std::uint32_t>(wan_batch_bytes(world_.options))};
  std::size_t bytes = 0;
  while (!keys_.empty() && request.keys.size() < batch_keys_ && bytes < request.bytes_most / 4) {
    bytes += keys_.front().size();
    request.keys.push_back(std::move(keys_.front()));
    keys_.pop_front();
  }
  key_bytes_ -= bytes;
  const auto call = calls_.emplace(calls_.end());
  auto done = [this, call, keys = request.keys, begun = world_.loop.now(),
               work = world_.rpc.fence().token()](Result<FetchReply> reply) mutable {
    const runtime::CallHandle ended = std::move(*call);
    calls_.erase(call);
    on_fetched({std::move(keys), std::move(reply), std::move(work)}, world_.loop.now() - begun);
  };
  ask_(request, std::move(done), *call);
}

// The peer may answer for only the first keys. The others are asked for again.
void FetchPipeline::on_fetched(Batch batch, Duration took) {
  if (const std::size_t count = batch.reply ? batch.reply->copies.size() : 0; count > 0) {
    std::size_t bytes = 0;
    for (const FetchedCopy& copy : batch.reply->copies) bytes += copy.set.size();
    window_.answered(took, bytes);
    batch_keys_ =
        count < batch.keys.size() ? count : std::min(batch_keys_ + count / 8 + 1, kMaxFetchKeys);
    for (; batch.keys.size() > count; batch.keys.pop_back()) {
      key_bytes_ += batch.keys.back().size();
      keys_.push_front(std::move(batch.keys.back()));
    }
  }
  ready_.push_back(std::move(batch));
  on_ready_();
}

}  // namespace parley::repair
