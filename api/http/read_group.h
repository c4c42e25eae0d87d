// ReadGroup: the gets of a list that run at the same time. Nobody knows the sizes of their values
// beforehand, so each counts when it comes. The answer has room for the first gets in the list's
// order. Once these are known to fill it, the values of later ones are dropped, and those that are
// still to be loaded are not. Loop thread only.
#pragma once

#include <kj/async.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>

#include "api/http/kv_work.h"

namespace parley::api {

class ReadGroup {
 public:
  // `work` outlives it. `room` is the number of bytes that the answer can still take.
  ReadGroup(KvWork& work, std::size_t room) : work_(work), room_(room) {}
  ~ReadGroup();
  ReadGroup(const ReadGroup&) = delete;
  ReadGroup& operator=(const ReadGroup&) = delete;

  // Begins the read. Its answer is made once close() was called and all reads are in. The group
  // has to outlive the promise.
  kj::Promise<HttpReply> add(KvJob job);
  void close();
  std::size_t size() const { return reads_.size(); }
  // Whether a further read would be left out.
  bool is_full() const { return bytes_ >= room_; }

 private:
  struct Read {
    KvJob job;
    std::shared_ptr<bool> is_left_out;  // The coordinator looks at it until it replies.
    std::function<void(bool)> wake = {};
    std::optional<replication::ReadReply> reply = {};
    kv::TicketPtr ticket = {};
    std::size_t bytes = 0;
  };
  void on_reply(Read& read, replication::ReadReply reply);
  void drop_surplus();
  void wake_if_done();
  kj::Promise<HttpReply> answer(Read& read);

  KvWork& work_;
  const std::size_t room_;
  std::deque<Read> reads_;
  std::size_t kept_ = 0;   // The reads from this index on are left out.
  std::size_t bytes_ = 0;  // These are in the replies that are kept.
  std::size_t waiting_ = 0;
  bool is_closed_ = false;
  Lifetime alive_;
};

}  // namespace parley::api
