#include "tests/sim/history/session_model.h"

#include <algorithm>

namespace parley::sim {

SessionModel::Context SessionModel::context_of(const client::ReadResult& read) const {
  Context context{{}, {}, {}, writes_};
  if (!read.context.empty()) context.token = read.context;
  for (const client::Value& value : read.values) {
    context.versions.insert(value.version);
    if (acked_.contains(value.value)) context.values.insert(value.value);
  }
  return context;
}

void SessionModel::wrote(const Context& context, std::optional<Time> expires,
                         client::Outcome outcome) {
  const Bytes bytes = next_value();
  const std::size_t number = writes_++;
  if (outcome == client::Outcome::NotWritten) return;
  for (auto& [other, value] : values_) {
    if (last_writer_wins_ || value.number < context.writes) value.must_stay = false;
  }
  const bool is_ok = outcome == client::Outcome::Ok;
  if (is_ok) replaced_.insert(context.versions.begin(), context.versions.end());
  if (is_ok) gone_.insert(context.values.begin(), context.values.end());
  if (is_ok && logs_retries_) acked_.insert(bytes);
  // Where the last writer wins, clocks decide against the writes that it has not seen.
  const bool is_latest = context.writes == number && !has_open_write_;
  has_open_write_ = has_open_write_ || !is_ok || !logs_retries_;
  if (expires)
    values_[bytes] = {number, is_ok && (!last_writer_wins_ || is_latest), expires->earliest,
                      expires->latest};
}

bool SessionModel::is_needed(const Value& value, Time time) const {
  return value.must_stay && std::min(value.min_expiry, min_unknown_) > time.latest;
}

void SessionModel::touched(Time expires, client::Outcome outcome, Time time) {
  if (outcome == client::Outcome::NotWritten) return;
  if (outcome == client::Outcome::Unknown) {
    min_unknown_ = std::min(min_unknown_, expires.earliest);
    max_unknown_ = std::max(max_unknown_, expires.latest);
    return;
  }
  for (auto& [bytes, value] : values_) {
    if (value.max_expiry < time.earliest && max_unknown_ < time.earliest) continue;
    const bool is_certain = is_needed(value, time) && !last_writer_wins_;
    value.min_expiry = is_certain ? expires.earliest : std::min(value.min_expiry, expires.earliest);
    value.max_expiry = std::max(value.max_expiry, expires.latest);
  }
}

void SessionModel::forget_expiry_times() {
  for (auto& [bytes, value] : values_) {
    if (std::min(value.min_expiry, min_unknown_) != kForEver) value.min_expiry = {};
    value.max_expiry = kForEver;
  }
}

std::optional<std::pair<const char*, std::string>> SessionModel::judge(
    const client::ReadResult& read, Time time) const {
  for (const client::Value& shown : read.values) {
    const auto known = values_.find(shown.value);
    if (known == values_.end()) return {{"ghost", shown.value + " was never written"}};
    if (replaced_.contains(shown.version) || gone_.contains(shown.value))
      return {{"resurrected", shown.value + " was replaced"}};
    if (std::max(known->second.max_expiry, max_unknown_) < time.earliest)
      return {{"expired", shown.value + " is read after its time"}};
  }
  for (const auto& [bytes, value] : values_) {
    if (is_needed(value, time) &&
        std::ranges::count(read.values, bytes, &client::Value::value) == 0) {
      return {{"lost", bytes + " is gone before its time"}};
    }
  }
  return std::nullopt;
}

}  // namespace parley::sim
