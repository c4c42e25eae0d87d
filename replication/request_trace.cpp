#include "replication/request_trace.h"

#include <algorithm>
#include <bit>

namespace parley::replication {

std::int64_t RequestTrace::now() const {
  return std::chrono::duration_cast<std::chrono::microseconds>(loop_.now() - begun_).count();
}

std::size_t RequestTrace::sent(const NodeId& node, const std::string& address, const char* what,
                               const std::string& of) {
  note_stall();
  const auto place = std::min(static_cast<std::size_t>(std::countr_one(open_)), kPlaces - 1);
  open_ |= 1U << place;
  callees_[place] = node;
  if (!on_ || rows_.size() == kRowsMost) return kRowsMost * kPlaces + place;
  rows_.push_back({node, address, of.empty() ? what : what + (" for " + of), now(), -1, {}});
  return (rows_.size() - 1) * kPlaces + place;
}

void RequestTrace::keep_stall(Duration length) {
  if (length <= stall_.length) return;
  stall_.length = length;
  stall_.nodes.clear();
  for (std::size_t place = 0; place < kPlaces; ++place) {
    if ((open_ >> place & 1U) != 0 && std::ranges::count(stall_.nodes, callees_[place]) == 0)
      stall_.nodes.push_back(callees_[place]);
  }
}

void RequestTrace::end(std::size_t row, const char* outcome) {
  row /= kPlaces;
  if (row >= rows_.size()) return;
  rows_[row].answered_us = now();
  rows_[row].outcome = outcome;
}

void RequestTrace::include(std::size_t row, const std::vector<TraceRow>& rows, const Stall& stall) {
  // A callee that has itself waited for much of that time, perhaps in several rounds, is not to
  // blame.
  if (!stall.nodes.empty() && 4 * stall.length >= this->stall().length &&
      std::ranges::count(stall_.nodes, callees_[row % kPlaces]) > 0)
    stall_.nodes = stall.nodes;
  stall_.keep_longer(stall);
  row /= kPlaces;
  if (row >= rows_.size()) return;
  const std::int64_t sent = rows_[row].sent_us;
  for (TraceRow one : rows) {
    if (rows_.size() == kRowsMost) return;
    one.sent_us += sent;
    if (one.answered_us >= 0) one.answered_us += sent;
    rows_.push_back(std::move(one));
  }
}

}  // namespace parley::replication
