// Deleter: carries out deletes that have no context. Where siblings are kept, it reads the key at
// the level of the write, and deletes what that read saw. A node could make this read, but each
// hedge and retry would then read anew, and a late one would delete what was written after the
// delete had been acknowledged.
//
// Later calls for the same key wait until the delete is sent, for half of their timeout at most.
// Otherwise a put_async() behind a del_async() would overtake it. A driver; loop thread only.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "api/client/client_batch_sender.h"

namespace parley::client {

inline bool deletes_all(const PutItem& item) { return !item.value && !item.context; }

// Destroy it after the ClientCore, which ends the calls under way.
class Deleter {
 public:
  Deleter(ClientCore& core, BatchSender& batches) : core_(core), batches_(batches) {}

  // `start` gets the time that is left.
  using Start = std::function<void(Duration)>;
  void after_deletes(const Bytes& key, Duration timeout, Start start);
  // The same for a call of several keys. They are those that unsent_among() has found.
  void after_deletes(std::vector<Bytes> keys, Duration timeout, Start start);
  template <typename Items, typename KeyOf>
  std::vector<Bytes> unsent_among(const Items& items, KeyOf key_of) const {
    std::vector<Bytes> keys;
    for (const auto& item : items) {
      if (const Bytes& key = std::invoke(key_of, item); unsent_.contains(key)) keys.push_back(key);
    }
    return keys;
  }

  void del(const Bytes& key, const WriteOptions& options, Duration timeout, Then<WriteResult> done);
  // For a batch with such deletes among its items. Each item has its op-id.
  void put_batch(std::vector<PutItem> items, WriteOptions options, Duration timeout,
                 Then<std::vector<WriteResult>> done);

 private:
  struct Waiting {
    explicit Waiting(runtime::Loop& loop) : timer(loop) {}
    std::function<void()> go_on;  // null: it has not waited any longer
    runtime::Timer timer;
  };
  struct Bulk;
  // The options of the read; nullopt: the last writer wins, so none is needed.
  using ReadPlan = Result<std::optional<ReadOptions>>;

  Duration left(Instant deadline) const;
  void plan_read(const WriteOptions& options, Duration timeout, Then<ReadPlan> done);
  void wait(std::vector<Bytes> keys, Instant until, Instant deadline, Start start);
  void release(const Bytes& key);
  void read_part(const std::shared_ptr<Bulk>& bulk, std::size_t first);
  void write_part(const std::shared_ptr<Bulk>& bulk, std::size_t first, std::size_t end);

  ClientCore& core_;
  BatchSender& batches_;
  std::map<Bytes, std::list<Waiting>> unsent_;  // by the keys of deletes that are not sent yet
};

}  // namespace parley::client
