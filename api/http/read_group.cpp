#include "api/http/read_group.h"

#include <utility>

#include "api/http/batch.h"
#include "runtime/kj/later.h"

namespace parley::api {

ReadGroup::~ReadGroup() {
  for (Read& read : reads_) *read.is_left_out = true;
}

kj::Promise<HttpReply> ReadGroup::add(KvJob job) {
  PARLEY_CHECK(!is_closed_ && !is_full());
  Read& read = reads_.emplace_back(Read{std::move(job), std::make_shared<bool>(false)});
  kept_ = reads_.size();
  ++waiting_;
  auto woken = runtime::later<bool>([&read](auto done) { read.wake = std::move(done); });
  read.job.plan.is_unwanted = read.is_left_out.get();
  work_.read(read.job,
             alive_.guard([this, &read, flag = read.is_left_out](replication::ReadReply reply) {
               on_reply(read, std::move(reply));
             }));
  return woken.then([this, &read](bool) { return answer(read); });
}

void ReadGroup::close() {
  is_closed_ = true;
  wake_if_done();
}

void ReadGroup::on_reply(Read& read, replication::ReadReply reply) {
  --waiting_;
  if (!*read.is_left_out) {
    const std::size_t bytes = kv::reply_bytes_least(reply);
    if (auto ticket = work_.access().extend(read.job.caller, 0, bytes)) {
      read.reply = std::move(reply);
      read.ticket = std::move(*ticket);
      bytes_ += read.bytes = bytes;
      drop_surplus();
    } else {
      read.reply = kv::refused_read(ticket.error(), reply.level);
    }
  }
  wake_if_done();
}

// A read is left out if those before it fill the answer, so the first one never is.
void ReadGroup::drop_surplus() {
  while (kept_ > 0 && bytes_ - reads_[kept_ - 1].bytes >= room_) {
    Read& last = reads_[--kept_];
    *last.is_left_out = true;
    bytes_ -= last.bytes;
    last.reply.reset();
    last.ticket.reset();
  }
}

void ReadGroup::wake_if_done() {
  if (!is_closed_ || waiting_ > 0) return;
  for (Read& read : reads_) read.wake(true);
}

kj::Promise<HttpReply> ReadGroup::answer(Read& read) {
  if (!read.reply) return BatchReply::left_out();
  read.ticket.reset();  // The answer counts for itself.
  return work_.answer_read(read.job, std::move(*read.reply));
}

}  // namespace parley::api
