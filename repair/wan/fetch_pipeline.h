// FetchPipeline: fetches the sets of many keys from a peer in another data centre. An answer keeps
// its place in the window until it is taken, so a slow disk slows the fetches. Driver of WanWindow.
#pragma once

#include <deque>
#include <list>
#include <optional>

#include "repair/sync_codec.h"
#include "repair/wan/wan_window.h"
#include "repair/world.h"

namespace parley::repair {

class FetchPipeline {
 public:
  struct Batch {
    std::vector<Bytes> keys;
    Result<FetchReply> reply;  // a sound one has a copy for each key
    runtime::WorkToken work;
  };
  using Ask = std::function<void(const FetchRequest&, storage::Completion<FetchReply>,
                                 runtime::CallHandle&)>;

  // `on_ready` is called when there is a further batch to take.
  FetchPipeline(const RepairWorld& world, const KeyspaceId& keyspace, Ask ask,
                runtime::Task on_ready);

  void add(std::vector<Bytes> keys);
  std::optional<Batch> take();
  bool wants_keys() const;
  bool is_empty() const { return keys_.empty() && calls_.empty() && ready_.empty(); }

 private:
  void fill_window();
  void fetch();
  void on_fetched(Batch batch, Duration took);

  const RepairWorld& world_;
  const KeyspaceId keyspace_;
  const Ask ask_;
  const runtime::Task on_ready_;
  WanWindow window_;
  std::size_t batch_keys_ = 256;  // about as many as the peer puts into an answer
  std::deque<Bytes> keys_;        // not asked for yet
  std::size_t key_bytes_ = 0;
  std::list<runtime::CallHandle> calls_;
  std::deque<Batch> ready_;
};

}  // namespace parley::repair
