// RequestTrace: who was asked what during one request, and when each answered. It keeps these rows
// only if it is on, but always finds the request's Stall.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "replication/requests.h"
#include "runtime/loop.h"

namespace parley::replication {

class RequestTrace {
 public:
  // Of each row's texts too: what other nodes send is cut to this.
  static constexpr std::size_t kRowsMost = 128;
  static constexpr std::size_t kTextBytesMost = 128;

  RequestTrace(runtime::Loop& loop, bool on)
      : loop_(loop), on_(on), begun_(on ? loop.now() : Instant{}) {}

  bool on() const { return on_; }
  // A handle of the row, for answered() and include(). `of`: the address that a hint is for.
  std::size_t sent(const NodeId& node, const std::string& address, const char* what,
                   const std::string& of = {});
  template <typename T>
  void answered(std::size_t row, const Result<T>& answer) {
    note_stall();
    open_ &= ~(1U << row % kPlaces);
    if (on_) end(row, answer.ok() ? "ok" : to_text(answer.error().code));
  }
  // The calls that are still open are no longer waited for.
  void abandon_calls() { open_ = 0; }
  // What a node that was asked in `row` did itself. Its times are since it began: here they begin
  // when it was sent the question.
  void include(std::size_t row, const std::vector<TraceRow>& rows, const Stall& stall = {});
  // Of a part of the request that has a trace of its own.
  void include(const Stall& stall) { stall_.keep_longer(stall); }

  const std::vector<TraceRow>& rows() const { return rows_; }
  const Stall& stall() {
    if (open_ != 0) note_stall();
    return stall_;
  }
  // Gives the reply what has happened until now.
  void fill(auto& reply) {
    if (!stall().nodes.empty()) reply.stall = stall_;
    if constexpr (requires { reply.trace; }) {
      if (on_) reply.trace = rows_;
    }
  }

 private:
  // Of open calls. Those that find no other place share the last one.
  static constexpr std::size_t kPlaces = 16;

  void note_stall() {
    const Instant now = loop_.now();
    if (open_ != 0 && now - last_event_ >= Stall::kMin) keep_stall(now - last_event_);
    last_event_ = now;
  }
  void keep_stall(Duration length);
  std::int64_t now() const;
  void end(std::size_t row, const char* outcome);

  runtime::Loop& loop_;
  const bool on_;
  const Instant begun_;
  std::vector<TraceRow> rows_;
  std::array<NodeId, kPlaces> callees_;
  std::uint32_t open_ = 0;  // a bit for each place
  Instant last_event_;
  Stall stall_;
};

}  // namespace parley::replication
