// Replacer: carries out the writes that replace all values of a key: deletes without a context, and
// puts with `replace`. Where siblings are kept, it reads the key at the level of the write, and
// replaces what that read saw. A node could make this read, but each hedge and retry would then
// read anew, and a late one would replace what was written after the write had been acknowledged.
//
// Later calls for the same key wait until a delete is sent or a put has ended, for half of their
// timeout at most. Otherwise a put_async() behind a del_async() would overtake it. Other large puts
// pass through here for the same reason, since they may have to wait (large_writes.h).
// A driver; loop thread only.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "api/client/client_batch_sender.h"
#include "api/client/large_writes.h"

namespace parley::client {

inline bool replaces_all(const PutItem& item, const WriteOptions& options) {
  return !item.context && (!item.value || options.replace);
}

// The op-id under which the item is sent. `own` is its caller's, or nil.
OpId op_to_send(ClientCore& core, const PutItem& item, const WriteOptions& options,
                const OpId& own);

// True if some item replaces all values, or a key comes twice.
bool needs_conflict_rule(const std::vector<PutItem>& items, const WriteOptions& options);

// The result of a write whose read has failed.
WriteResult unsent_write(const Error& why, const std::string& level);

// Destroy it after the ClientCore, which ends the calls under way.
class Replacer {
 public:
  Replacer(ClientCore& core, BatchSender& batches) : core_(core), batches_(batches) {}

  // `start` gets the time that is left.
  using Start = std::function<void(Duration)>;
  void after_unsent(const Bytes& key, Duration timeout, Start start);
  // The same for a call of several keys. They are those that unsent_among() has found.
  void after_unsent(std::vector<Bytes> keys, Duration timeout, Start start);
  template <typename Items, typename KeyOf>
  std::vector<Bytes> unsent_among(const Items& items, KeyOf key_of) const {
    std::vector<Bytes> keys;
    for (const auto& item : items) {
      if (const Bytes& key = std::invoke(key_of, item); unsent_.contains(key)) keys.push_back(key);
    }
    return keys;
  }

  // Reads the key at the level of the write, under either conflict rule.
  void read_values(const Bytes& key, const WriteOptions& options, Duration timeout,
                   Then<ReadResult> done);
  void write(PutItem item, const WriteOptions& options, Duration timeout, Then<WriteResult> done);
  // For a batch that needs_conflict_rule(). Each item has its op-id.
  void put_batch(std::vector<PutItem> items, WriteOptions options, Duration timeout,
                 Then<std::vector<WriteResult>> done);

 private:
  struct Waiting {
    explicit Waiting(runtime::Loop& loop) : timer(loop) {}
    std::function<void()> go_on;  // null: it has not waited any longer
    runtime::Timer timer;
  };
  struct Bulk;

  Duration left(Instant deadline) const;
  void wait(std::vector<Bytes> keys, Instant until, Instant deadline, Start start);
  void release(const Bytes& key);
  void send(PutItem item, const WriteOptions& options, Instant deadline, bool holds_key,
            Then<WriteResult> done);
  void start_bulk(const std::shared_ptr<Bulk>& bulk, const KeyspaceInfo& keyspace);
  void read_part(const std::shared_ptr<Bulk>& bulk, std::size_t first);
  void write_part(const std::shared_ptr<Bulk>& bulk, std::size_t first, std::size_t end);

  ClientCore& core_;
  BatchSender& batches_;
  LargeWrites large_{core_.loop()};
  std::map<Bytes, std::list<Waiting>> unsent_;  // by the keys of writes that are not sent yet
};

}  // namespace parley::client
