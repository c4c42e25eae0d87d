#include "tests/sim/eventual/batch_history.h"

#include <algorithm>

#include "replication/version/serial_record.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {

struct BatchHistory::Shown {
  const std::string& key;
  Instant begun, ended;
  ClockDoubt clocks;
  std::map<const BatchOp*, WallTime> expiries = {};  // of the values

  BatchOp::Kind kind(const BatchOp& op) const { return op.writes.at(key).kind; }
  // From then on a majority has the write. A single one may be minted again until it is finished.
  Instant stored_at(const BatchOp& op) const {
    return op.has_one_version() ? std::min(op.finished, op.writes.at(key).seen) : op.finished;
  }
  bool may_follow(const BatchOp& other, const BatchOp& op) const {
    return &other != &op && other.has_effect && stored_at(other) >= op.begun;
  }
};

void BatchOp::log_purged(Instant now, const ClockDoubt& clocks) {
  if (id == Id::Known && clocks.may_outlast_op_id({begun, now})) id = Id::Expired;
}

void BatchOp::log_opened(const Excuses& excuses) {
  if (!excuses.use_if("expired_op_id", id == Id::Expired)) return;
  id = Id::Repeated;
  finished = Instant::max();
  for (auto& [key, write] : writes) {
    write.gone = Instant::max();
    write.earlier_dot = std::exchange(write.dot, std::nullopt);
  }
}

std::optional<Violation> BatchOp::close(Instant now, bool is_log_lost, const Excuses& excuses) {
  if (!is_committed) return std::nullopt;
  if (!has_effect)
    return Violation{"ghost", writes.begin()->first,
                     name() + " was not_written, and a store had it"};
  if (finished > now && !excuses.use_if("lost_batch_log", is_log_lost)) finished = now;
  return std::nullopt;
}

BatchOp& BatchHistory::add(std::map<std::string, BatchOp::Write> writes, Instant begun) {
  BatchOp& op = ops_.emplace_back(BatchOp{ops_.size(), std::move(writes), begun});
  for (const auto& [key, write] : op.writes) by_key_[key].push_back(&op);
  return op;
}

BatchOp* BatchHistory::writer_of(const std::string& key, const Bytes& value) {
  const auto found = std::ranges::find(ops_of(key), value, &BatchOp::value);
  return found == ops_of(key).end() ? nullptr : *found;
}

std::optional<Violation> BatchHistory::stored(const std::string& key,
                                              const replication::Sibling& sibling) {
  BatchOp* op = writer_of(key, sibling.value);
  if (op == nullptr || !op->is_batch) return std::nullopt;
  op->is_committed = true;
  if (sibling.dot.actor == replication::serial_actor()) return std::nullopt;  // a command kept it
  if (op->writes.at(key).earlier_dot == sibling.dot) return std::nullopt;
  if (std::exchange(op->writes.at(key).dot, sibling.dot).value_or(sibling.dot) == sibling.dot)
    return std::nullopt;
  return Violation{"twice", key, op->name() + " gets a second version"};
}

// Why the read must not show its value; empty: it may.
std::string BatchHistory::judge_shown(const BatchOp& op, const Shown& shown) {
  if (op.is_batch && op.writes.at(shown.key).gone < shown.begun) return "was gone";
  for (const BatchOp* other : ops_of(shown.key)) {
    if (shown.kind(*other) != BatchOp::Kind::Touch && shown.stored_at(op) < other->begun &&
        shown.stored_at(*other) < shown.begun)
      return other->name() + " has replaced";
  }
  return {};
}

// What is wrong with the time that the read shows; empty: nothing.
std::string BatchHistory::judge_expiry(const BatchOp& op, WallTime expires, const Shown& shown) {
  const auto slack = to_millis(shown.clocks.during({shown.begun, shown.ended}));
  if (expires.millis != 0 && expires.millis + slack < fake::wall_at(shown.begun).millis)
    return " after its time";
  const bool is_touched = std::ranges::any_of(ops_of(shown.key), [&](const BatchOp* other) {
    return shown.kind(*other) == BatchOp::Kind::Touch && other->expiry() == expires;
  });
  return is_touched || expires == op.writes.at(shown.key).expires ? "" : " with another expiry";
}

bool BatchHistory::may_have_expired(const BatchOp& op, const Shown& shown) {
  const std::int64_t expires = op.writes.at(shown.key).expires.millis;
  const auto is_in_time = [&](Instant when) {
    return when != Instant::max() &&
           fake::wall_at(when + shown.clocks.during({op.begun, when})).millis < expires;
  };
  if (expires == 0 || is_in_time(shown.ended)) return false;
  return std::ranges::none_of(ops_of(shown.key), [&](const BatchOp* other) {
    return shown.kind(*other) == BatchOp::Kind::Touch && shown.stored_at(op) < other->begun &&
           other->finished < shown.begun && is_in_time(other->finished);
  });
}

bool BatchHistory::may_be_replaced(const BatchOp& op, const Shown& shown) {
  return std::ranges::any_of(ops_of(shown.key), [&](const BatchOp* other) {
    return shown.may_follow(*other, op) &&
           (shown.kind(*other) == BatchOp::Kind::Delete || shown.expiries.contains(other) ||
            may_have_expired(*other, shown));
  });
}

bool BatchHistory::lacks_touch(const BatchOp& touch, const Shown& shown) {
  for (const auto& [op, expires] : shown.expiries) {
    const auto explains = [&, time = expires](const BatchOp* other) {
      return other->expiry() == time && (other == &touch || shown.may_follow(*other, touch));
    };
    if (shown.stored_at(*op) < touch.begun && !may_have_expired(*op, shown) &&
        std::ranges::none_of(ops_of(shown.key), explains))
      return true;
  }
  return false;
}

bool BatchHistory::is_gone(const BatchOp& op, const Shown& shown) {
  return !shown.expiries.contains(&op) && shown.stored_at(op) < shown.begun &&
         !may_have_expired(op, shown);
}

std::optional<Violation> BatchHistory::judge(const Shown& shown) {
  const std::string& key = shown.key;
  for (const BatchOp* op : ops_of(key)) {
    if (!shown.expiries.contains(op)) continue;
    if (const std::string why = judge_shown(*op, shown); !why.empty())
      return Violation{"resurrected", key, "a read shows " + op->name() + ", which " + why};
    if (const std::string how = judge_expiry(*op, shown.expiries.at(op), shown); !how.empty())
      return Violation{"atomic", key, "a read shows " + op->name() + how};
  }
  for (const BatchOp* op : ops_of(key)) {
    if (!is_gone(*op, shown)) continue;
    if (shown.kind(*op) == BatchOp::Kind::Put && !may_be_replaced(*op, shown))
      return Violation{"atomic", key, "a read lacks the put of " + op->name()};
    if (shown.kind(*op) == BatchOp::Kind::Touch && lacks_touch(*op, shown))
      return Violation{"atomic", key, "a read lacks the touch of " + op->name()};
  }
  return std::nullopt;
}

std::optional<Violation> BatchHistory::read(const std::string& key,
                                            const std::vector<client::Value>& values, Period when,
                                            const ClockDoubt& clocks, const Excuses& excuses) {
  Shown shown{key, when.from, when.until, clocks};
  for (const client::Value& value : values) {
    const BatchOp* op = writer_of(key, value.value);
    if (op == nullptr || !op->has_effect)
      return Violation{"ghost", key, "a read shows " + value.value + ", which was not written"};
    shown.expiries[op] = value.expires;
  }
  auto violation = clocks.judge(excuses, [&](const ClockDoubt& doubt) {
    return judge({key, when.from, when.until, doubt, shown.expiries});
  });
  if (violation) return violation;
  for (BatchOp* op : ops_of(key)) {
    BatchOp::Write& write = op->writes.at(key);
    if (shown.expiries.contains(op)) write.seen = std::min(write.seen, when.until);
    if (is_gone(*op, shown)) write.gone = std::min(write.gone, when.until);
  }
  return std::nullopt;
}

}  // namespace parley::sim
