// LeaderCall: brings one serial request to the key's leader, which is its first owner that is up
// in a home.
// If that one fails or stays silent, the next owner is asked to lead, with the request marked as a
// retry. Once an attempt may have been proposed, only a decided reply or `unknown` remains.
#pragma once

#include <functional>
#include <memory>

#include "replication/coordination.h"
#include "replication/serial/serial_request.h"

namespace parley::replication {

struct Pending;

class LeaderCall {
 public:
  // A request without an op-id gets one. `reply` may come inside start().
  LeaderCall(
      Coordination& parts, SerialRequest&& request, PassOn pass_on,
      std::function<void(SerialReply&&)> reply, std::function<void()> ended = [] {});
  ~LeaderCall();
  void start();
  ByteView key() const { return request_->write.key; }

 private:
  std::optional<Error> make_plan(const membership::View& view);
  void plan_and_ask();
  void ask_next();
  void on_answer(std::size_t row, SerialReply&& answer);
  void withdraw_own();
  std::optional<Error> give_up_own();
  void finish(SerialReply&& reply);

  Coordination& parts_;
  const std::shared_ptr<SerialRequest> request_;
  const PassOn pass_on_;
  std::function<void(SerialReply&&)> reply_;
  std::function<void()> ended_;
  RequestTrace trace_;
  ReplicaPlan plan_;                  // the owners that count are those that may lead
  Duration round_trip_{};             // to the farthest centre that the request needs
  std::vector<std::size_t> unasked_;  // the last one is next
  std::shared_ptr<Pending> own_;      // the attempt that waits at this node
  std::size_t own_row_ = 0;           // in the trace
  std::size_t forwarded_ = 0;         // and not answered
  bool may_be_proposed_ = false;
  bool is_dated_here_ = false;  // so it may once take a later time that the leader asks for
  const bool is_clients_retry_;
  const Instant half_time_;  // from then on, other owners come before a wait for the clocks
  int clock_pauses_ = 0;     // for leaders without a confirmed time
  runtime::Timer deadline_timer_, next_timer_;
  Lifetime alive_;
};

}  // namespace parley::replication
