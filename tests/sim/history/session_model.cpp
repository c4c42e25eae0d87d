#include "tests/sim/history/session_model.h"

#include <algorithm>

#include "replication/version/expiry.h"
#include "replication/version/retry_log.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {
namespace {

constexpr WallTime kEndOfTime{INT64_MAX / 2};

// Nodes say 0 for a value that never expires.
WallTime comparable(WallTime expires) { return expires.millis == 0 ? kEndOfTime : expires; }

}  // namespace

void SessionModel::Time::include(const Time& other) {
  earliest = std::min(earliest, other.earliest);
  latest = std::max(latest, other.latest);
}

SessionModel::Time SessionModel::Value::widest() const {
  Time all = expiry;
  for (const Doubt& doubt : doubts) all.include(doubt.expiry);
  return all;
}

SessionModel::Time SessionModel::time_of(Period call) const {
  return {{fake::wall_at(call.from).millis - slack_ms_},
          {fake::wall_at(call.until).millis + slack_ms_}};
}

// A TTL counts from when a replica takes the change, which is by `done`.
SessionModel::Time SessionModel::expiry_of(const Change& change, Instant done) const {
  const std::int64_t millis = change.expiry.millis;
  if (change.expiry.is_never()) return {kEndOfTime, kEndOfTime};
  if (change.expiry.kind == Expiry::Kind::At) return {{millis}, {millis}};
  return {{fake::wall_at(change.begun).millis + millis},
          {fake::wall_at(done).millis + slack_ms_ + millis}};
}

void SessionModel::set_clocks(std::int64_t slack_ms, bool are_far_off) {
  slack_ms_ = slack_ms;
  are_clocks_far_off_ = are_far_off;
  if (are_far_off) doubt_all_times();
}

// No clock ends a value that has no expiry. Any touch that meets the value ends the doubt.
void SessionModel::doubt_all_times() {
  for (auto& [bytes, value] : values_) {
    const Time all = value.widest();
    if (all.earliest != kEndOfTime && (all.earliest != WallTime{} || all.latest != kEndOfTime))
      value.doubts.push_back({"far_off_clocks", {{}, kEndOfTime}, SIZE_MAX, {1, {}}});
  }
}

SessionModel::Context SessionModel::context_of(const client::ReadResult& read) const {
  Context context{{}, {}, {}, changes_.size()};
  if (!read.context.empty()) context.token = read.context;
  for (const client::Value& shown : read.values) {
    context.versions.insert(shown.version);
    const auto value = values_.find(shown.value);
    if (value != values_.end() && changes_[value->second.put].is_ok())
      context.acked.insert(shown.value);
  }
  return context;
}

void SessionModel::begin(Kind kind, const OpId& op, const Context& context, Expiry expiry,
                         Instant now) {
  Change change{kind, op, kind == Kind::Touch ? Context{} : context, expiry, now};
  if (kind == Kind::Put) values_[next_value()] = {changes_.size(), expiry_of(change, now)};
  changes_.push_back(std::move(change));
}

void SessionModel::end(client::Outcome outcome, Instant now) {
  const std::size_t number = changes_.size() - 1;
  Change& change = changes_.back();
  change.outcome = outcome;
  if (outcome == client::Outcome::NotWritten) {
    std::erase_if(values_, [&](const auto& one) { return one.second.put == number; });
  } else if (change.is_ok() || !change.attempts.empty()) {
    let_replace(number);
  }
  if (change.is_cut_off && change.is_ok()) judge_cut_off_touch();
  for (auto& [bytes, value] : values_) {
    if (value.put == number) {
      value.expiry = expiry_of(change, now);
      value.is_at_majority = change.is_ok();
    }
    const bool stays_in_doubt = change.is_open() || (change.is_at_one && change.is_ok());
    if (change.kind == Kind::Touch && !stays_in_doubt) end_touch(value, now);
  }
  if (are_clocks_far_off_) doubt_all_times();
}

void SessionModel::let_replace(std::size_t write) {
  if (changes_[write].kind == Kind::Touch) return;
  const std::size_t covered = history_.is_lww(key_) ? write : changes_[write].context.changes;
  for (auto& [bytes, value] : values_) {
    if (value.put < covered) value.may_be_replaced = true;
  }
}

// The last change is a touch that was acknowledged or refused, so it is in doubt no longer.
void SessionModel::end_touch(Value& value, Instant now) {
  const Change& touch = changes_.back();
  const auto is_own = [this](const Doubt& one) { return one.change == changes_.size() - 1; };
  const auto own = std::ranges::find_if(value.doubts, is_own);
  const Rank rank = own != value.doubts.end() && touch.attempts.empty() ? own->rank : Rank();
  std::erase_if(value.doubts, is_own);
  const Time time = time_of({touch.begun, now}), before = value.widest();
  if (!touch.is_ok() || before.latest < time.earliest) return;
  // The stores show that it has met the value, unless an unknown touch fits their record too.
  const bool has_met = rank != Rank() && changes_[value.put].attempts.size() == 1 &&
                       std::ranges::count(value.doubts, rank, &Doubt::rank) == 0;
  if (has_met) value.acked = rank;
  if (has_met || (value.is_at_majority && before.earliest > time.latest)) {
    value.expiry = expiry_of(touch, now);
  } else {
    value.expiry.include(expiry_of(touch, now));
  }
  std::erase_if(value.doubts, [rank](const Doubt& one) { return one.rank <= rank; });
}

// It has to yield, and a new stamp would let it outrank the other side.
void SessionModel::judge_cut_off_touch() {
  bool has_new_stamp = false;
  for (const auto& [bytes, value] : values_) {
    for (const Doubt& doubt : value.doubts) {
      if (doubt.change != changes_.size() - 1) continue;
      if (std::ranges::count(value.doubts, doubt.rank, &Doubt::rank) > 1) return;
      has_new_stamp = has_new_stamp || doubt.has_new_stamp;
    }
  }
  if (has_new_stamp) history_.report(key_, {"expired", "a cut-off node's touch does not yield"});
}

// A touch whose time has passed is stored as a delete, under an op-id that its node draws.
void SessionModel::stored(const replication::VersionSet& set, Instant now) {
  for (const replication::Sibling& sibling : set.siblings()) {
    const auto is_its = [&](const Change& one) {
      return one.op == sibling.op || one.attempts.contains(sibling.dot);
    };
    const bool is_of_touch = sibling.tombstone && std::ranges::none_of(changes_, is_its);
    for (std::size_t number = 0; number < changes_.size(); ++number) {
      Change& change = changes_[number];
      const bool may_delete =
          change.kind == Kind::Touch && change.is_open() && change.expiry.kind == Expiry::Kind::At;
      if ((is_of_touch ? may_delete : change.op == sibling.op) &&
          change.attempts.emplace(sibling.dot, sibling.stamp).second)
        stored_attempt(number, now);
    }
    for (auto& [bytes, value] : values_) {
      if (changes_[value.put].op == sibling.op)
        stored_touch(value, sibling, replication::has_retried_sibling(set), now);
    }
  }
}

void SessionModel::stored_attempt(std::size_t number, Instant now) {
  const Change& change = changes_[number];
  if (change.outcome == client::Outcome::Unknown) let_replace(number);
  for (auto& [bytes, value] : values_) {
    if (change.kind == Kind::Touch)
      value.doubts.push_back({change.excuse(), expiry_of(change, now), number});
    if (value.put != number || (change.attempts.size() == 1 && !change.outcome)) continue;
    Time expiry = expiry_of(change, now);
    if (are_clocks_far_off_) expiry.latest = kEndOfTime;
    // Among siblings, a value shows while any of its attempts is live.
    if (!history_.is_lww(key_)) expiry.earliest = kEndOfTime;
    value.doubts.push_back({"late_attempt", expiry});
  }
}

// A record does not name the call that has touched it, so each open one counts whose time fits.
void SessionModel::stored_touch(Value& value, const replication::Sibling& sibling, bool is_retried,
                                Instant now) {
  const replication::ExpiryItem item = replication::expiry_item(sibling);
  const WallTime expires = comparable(item.expires);
  const Rank rank(item.touched, expires);
  const bool has_new_stamp = value.stamps.insert(item.touched | 1U).second && item.is_of_touch();
  // A touch that yields leaves the stamp of a retried put as it is.
  if ((!item.is_of_touch() && !is_retried) || !value.touches.insert(rank).second) return;
  for (std::size_t number = 0; number < changes_.size(); ++number) {
    const Change& touch = changes_[number];
    if (touch.kind != Kind::Touch || !touch.is_open()) continue;
    if (!item.is_of_touch() && !touch.is_at_one) continue;
    const Time asked = expiry_of(touch, now);
    const bool fits =
        asked.earliest.millis - slack_ms_ <= expires.millis && expires <= asked.latest;
    if ((!fits && !are_clocks_far_off_) || (touch.is_at_one && rank < value.acked)) continue;
    // One that yields excuses no earlier end.
    const WallTime earliest = touch.is_at_one && !has_new_stamp ? kEndOfTime : expires;
    value.doubts.push_back({touch.excuse(), {earliest, expires}, number, rank, has_new_stamp});
  }
}

const char* SessionModel::loss_since(const Change& change) const {
  if (history_.is_void(key_, change.begun, only(scope_))) return "lost_quorum";
  return history_.has_old_copy(key_, change.begun) ? "old_copy" : nullptr;
}

const char* SessionModel::excuse_for_absence(const Value& value, Time time) const {
  const Change& put = changes_[value.put];
  if (const char* loss = loss_since(put)) return loss;
  for (const Doubt& doubt : value.doubts) {
    if (doubt.expiry.earliest <= time.latest) return doubt.excuse;
  }
  if (!history_.is_lww(key_) || put.attempts.empty()) return nullptr;
  replication::Stamp lowest = replication::kStampMost;
  for (const auto& [dot, stamp] : put.attempts) lowest = std::min(lowest, stamp);
  const auto outranks = [lowest](const auto& attempt) { return attempt.second >= lowest; };
  for (std::size_t number = 0; number < value.put; ++number) {
    const Change& rival = changes_[number];
    const bool may_be_unseen =
        rival.is_at_one || number >= put.context.changes || loss_since(rival) != nullptr;
    if ((rival.is_open() || (rival.is_ok() && may_be_unseen)) &&
        std::ranges::any_of(rival.attempts, outranks))
      return "later_stamp";
  }
  return nullptr;
}

void SessionModel::judge_shown(const client::Value& shown, Time time, bool is_kept,
                               std::vector<Finding>& out) {
  const auto known = values_.find(shown.value);
  if (known == values_.end()) return out.push_back({"ghost", shown.value + " was never written"});
  Value& value = known->second;
  value.is_at_majority = true;
  const auto lost_or_kept = [&](const Change& change) {
    const bool may_be_kept = is_kept && history_.has_lost_copy(key_, changes_[value.put].begun);
    return may_be_kept ? "kept_old_disk" : loss_since(change);
  };
  for (const Change& write : changes_) {
    const bool saw_version = write.context.versions.contains(shown.version);
    if (!write.is_ok() || (!saw_version && !write.context.acked.contains(shown.value))) continue;
    out.push_back({"resurrected", shown.value + " was replaced", lost_or_kept(write)});
  }
  const WallTime lasts = std::max(time.earliest, comparable(shown.expires));
  if (lasts <= value.expiry.latest) {
    history_.excuses.use_if("clock_slack",
                            value.expiry.latest.millis < time.earliest.millis + slack_ms_);
    return;
  }
  const auto doubt = std::ranges::find_if(
      value.doubts, [lasts](const Doubt& one) { return lasts <= one.expiry.latest; });
  out.push_back({"expired",
                 shown.value + (time.earliest > value.expiry.latest
                                    ? " is read after its time"
                                    : " has a later expiry time than it was given"),
                 doubt != value.doubts.end() ? doubt->excuse : lost_or_kept(changes_[value.put])});
}

void SessionModel::judge(const client::ReadResult& read, Period call, bool is_kept) {
  const Time time = time_of(call);
  std::vector<Finding> findings;
  for (const client::Value& shown : read.values) judge_shown(shown, time, is_kept, findings);
  bool is_judged = std::ranges::none_of(findings, &Finding::excuse) && !are_clocks_far_off_ &&
                   !history_.is_void(key_, call.from, only(scope_));
  for (const auto& [bytes, value] : values_) {
    if (!changes_[value.put].is_ok() || value.may_be_replaced ||
        value.expiry.earliest <= fake::wall_at(call.until))
      continue;
    const bool is_close = value.expiry.earliest <= time.latest;
    const char* excuse = is_close ? "clock_slack" : excuse_for_absence(value, time);
    is_judged = is_judged && (is_close || excuse == nullptr);
    const auto shown = std::ranges::find(read.values, bytes, &client::Value::value);
    if (shown == read.values.end()) {
      findings.push_back({"lost", bytes + " is gone before its time", excuse});
    } else if (const WallTime ends{comparable(shown->expires).millis + slack_ms_};
               ends < value.expiry.earliest) {
      findings.push_back({"lost", bytes + " has an earlier expiry time than it was given",
                          excuse_for_absence(value, {ends, ends})});
    }
  }
  history_.excuses.count("sessions", is_judged);
  for (const Finding& one : findings) history_.report(key_, one);
}

}  // namespace parley::sim
