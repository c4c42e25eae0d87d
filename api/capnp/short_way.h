// ShortWay: answers put, delete, get, range, apply and batch of one connection without Cap'n
// Proto's RPC library, whose promises cost more than the request itself, in the same messages.
// Everything else goes on to the library, see CallSorter. A driver; loop thread only.
#pragma once

#include <capnp/message.h>
#include <capnp/rpc.capnp.h>

#include <functional>

#include "api/capnp/call_sorter.h"
#include "api/capnp/kv_calls.h"
#include "base/lifetime.h"
#include "runtime/kj/message_door.h"

namespace parley::api {

class ShortWay final : public runtime::MessageDoor {
 public:
  // `serves` is asked at each call: while it says no, the library answers.
  ShortWay(KvCalls calls, std::function<bool()> serves)
      : calls_(std::move(calls)), serves_(std::move(serves)) {}
  ~ShortWay() override { ShortWay::note_backlog(0); }

  void open(std::function<void(Bytes)> send) override { send_ = std::move(send); }
  Result<Fate> judge(ByteView message, bool reader_is_done, Duration waited) override;
  bool would_keep(ByteView message) override;
  void note_backlog(std::size_t messages) override;
  void note_written(ByteView messages) override;

 private:
  using Return = capnp::rpc::Return::Builder;
  struct Question;
  bool takes_calls() const;
  void read(capnp::rpc::Message::Reader message, bool free, Question& question);
  void carry_out(Question& question, std::size_t words);
  template <typename Results, typename Reply>
  auto answer_to(const CallSorter::Sorted& asked, std::size_t words);
  template <typename Fill>
  void send_return(std::uint32_t question, std::size_t bytes, const Fill& fill);
  void send_cancelled(std::uint32_t question);
  void send_exception(std::uint32_t question, kj::StringPtr reason);

  const KvCalls calls_;
  const std::function<bool()> serves_;
  std::function<void(Bytes)> send_;
  CallSorter sorter_;
  std::size_t words_under_way_ = 0;
  std::size_t backlog_ = 0;  // as kv::Access was told last
  Lifetime lifetime_;
};

}  // namespace parley::api
