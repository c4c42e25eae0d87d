#include "api/kv/fallback_read.h"

#include <algorithm>
#include <array>
#include <memory>
#include <type_traits>
#include <utility>

#include "base/final_error.h"
#include "replication/dc_levels.h"

namespace parley::api::kv {
namespace {

using replication::Level;
using replication::ReadReply;
using replication::ReadRequest;
using replication::ScanReply;
using replication::ScanRequest;

// Names have their order even where so few replicas make them the same.
bool is_above(const Level& fallback, const Level& level, const membership::Distribution& copies,
              ring::DcId at) {
  using Kind = Level::Kind;
  if (fallback.kind == Kind::Serial || level.kind == Kind::Any) return fallback != level;
  if (fallback.kind == Kind::Number || level.kind == Kind::Number)
    return required_replicas(fallback, copies, at) > required_replicas(level, copies, at);
  constexpr std::array kOrder = {Kind::Any,    Kind::One,        Kind::LocalQuorum, Kind::Quorum,
                                 Kind::Serial, Kind::EachQuorum, Kind::All};
  return std::ranges::find(kOrder, fallback.kind) > std::ranges::find(kOrder, level.kind);
}

void delay_trace(ReadReply& reply, std::chrono::microseconds delay) {
  for (replication::TraceRow& row : reply.trace) {
    row.sent_us += delay.count();
    if (row.answered_us >= 0) row.answered_us += delay.count();
  }
}
void delay_trace(ScanReply&, std::chrono::microseconds) {}

// The callbacks of its reads keep it alive.
template <typename Request, typename Reply>
class FallbackRead : public std::enable_shared_from_this<FallbackRead<Request, Reply>> {
 public:
  using Then = std::function<void(Reply)>;

  FallbackRead(runtime::Loop& loop, std::function<void(Request, Then)> read, Then done)
      : loop_(loop), read_(std::move(read)), done_(std::move(done)) {}

  void start(Request request, Level fallback) {
    lower_ = request;
    lower_.level = fallback;
    timer_ = loop_.start_timer(begun_ + (request.deadline - begun_) / 2,
                               [weak = this->weak_from_this()] {
                                 if (const auto self = weak.lock()) self->fall_back();
                               });
    read_(std::move(request),
          [self = this->shared_from_this()](Reply reply) { self->on_first(std::move(reply)); });
  }

 private:
  static constexpr bool kIsGet = std::is_same_v<Reply, ReadReply>;

  void cancel_timer() { loop_.cancel_timer(std::exchange(timer_, runtime::TimerId::None)); }

  void fall_back() {
    cancel_timer();
    const auto delay = std::chrono::duration_cast<std::chrono::microseconds>(loop_.now() - begun_);
    read_(lower_, [self = this->shared_from_this(), delay](Reply reply) {
      delay_trace(reply, delay);
      self->on_fallback(std::move(reply));
    });
  }

  void on_first(Reply reply) {
    const bool falls_back = reply.error && (kIsGet ? !is_final(reply.error->code)
                                                   : reply.error->code == ErrorCode::Unavailable);
    if (!falls_back) return finish(std::move(reply));
    first_ = std::move(reply);
    timer_ != runtime::TimerId::None ? fall_back() : finish_if_both_failed();
  }

  void on_fallback(Reply reply) {
    if (reply.error) {
      lower_error_ = std::move(reply.error);
      return finish_if_both_failed();
    }
    reply.is_degraded = true;
    if constexpr (kIsGet)
      reply.trace.insert(reply.trace.begin(), first_.trace.begin(), first_.trace.end());
    finish(std::move(reply));
  }

  void finish_if_both_failed() {
    if (!first_.error || !lower_error_) return;
    first_.error->message +=
        "; the fallback to " + to_text(lower_.level) + " failed too: " + lower_error_->message;
    finish(std::move(first_));
  }

  void finish(Reply reply) {
    cancel_timer();
    if (done_) std::exchange(done_, nullptr)(std::move(reply));
  }

  runtime::Loop& loop_;
  const std::function<void(Request, Then)> read_;
  Then done_;
  const Instant begun_ = loop_.now();
  Request lower_;
  Reply first_;  // once it has failed
  std::optional<Error> lower_error_;
  // No Timer, since a posted reply may hold this until the loop itself is destroyed.
  runtime::TimerId timer_ = runtime::TimerId::None;
};

}  // namespace

Status check_fallback(const Level& level, const Level& fallback,
                      const membership::Distribution& copies, ring::DcId at) {
  if (!is_above(fallback, level, copies, at)) return Done{};
  return invalid("the fallback " + to_text(fallback) + " demands more than the level " +
                 to_text(level) + ": choose a lower fallback, or a higher level");
}

bool needs_one_replica(const Level& level) {
  return level.kind == Level::Kind::One || level.kind == Level::Kind::Any ||
         (level.kind == Level::Kind::Number && level.number == 1);
}

void read_with_fallback(runtime::Loop& loop, std::function<void(ReadRequest, ReadDone)> read,
                        ReadRequest request, Level fallback, ReadDone done) {
  std::make_shared<FallbackRead<ReadRequest, ReadReply>>(loop, std::move(read), std::move(done))
      ->start(std::move(request), fallback);
}

void scan_with_fallback(runtime::Loop& loop, std::function<void(ScanRequest, ScanDone)> scan,
                        ScanRequest request, Level fallback, ScanDone done) {
  std::make_shared<FallbackRead<ScanRequest, ScanReply>>(loop, std::move(scan), std::move(done))
      ->start(std::move(request), fallback);
}

}  // namespace parley::api::kv
