#include "tests/sim/eventual/batch_history.h"

#include <algorithm>

namespace parley::sim {

struct BatchHistory::Shown {
  const std::string& key;
  Instant begun;
  std::map<const BatchOp*, WallTime> expiries = {};  // of the values

  BatchOp::Kind kind(const BatchOp& op) const { return op.writes.at(key).kind; }
  // From then on a majority has the write. A single one may be minted again until it is finished.
  Instant stored_at(const BatchOp& op) const {
    return op.is_batch ? std::min(op.finished, op.writes.at(key).seen) : op.finished;
  }
  bool may_follow(const BatchOp& other, const BatchOp& op) const {
    return &other != &op && other.has_effect && stored_at(other) >= op.begun;
  }
};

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

bool BatchHistory::may_be_replaced(const BatchOp& op, const Shown& shown) {
  return std::ranges::any_of(ops_of(shown.key), [&](const BatchOp* other) {
    return shown.may_follow(*other, op) &&
           (shown.kind(*other) == BatchOp::Kind::Delete || shown.expiries.contains(other));
  });
}

bool BatchHistory::lacks_touch(const BatchOp& touch, const Shown& shown) {
  for (const auto& [op, expires] : shown.expiries) {
    const auto explains = [&, time = expires](const BatchOp* other) {
      return other->expiry() == time && (other == &touch || shown.may_follow(*other, touch));
    };
    if (shown.stored_at(*op) < touch.begun && std::ranges::none_of(ops_of(shown.key), explains))
      return true;
  }
  return false;
}

std::optional<Violation> BatchHistory::read(const std::string& key,
                                            const std::vector<client::Value>& values, Instant begun,
                                            Instant now) {
  Shown shown{key, begun};
  for (const client::Value& value : values) {
    const BatchOp* op = writer_of(key, value.value);
    if (op == nullptr || !op->has_effect)
      return Violation{"ghost", key, "a read shows " + value.value + ", which was not written"};
    shown.expiries[op] = value.expires;
    if (const std::string why = judge_shown(*op, shown); !why.empty())
      return Violation{"resurrected", key, "a read shows " + op->name() + ", which " + why};
  }
  for (BatchOp* op : ops_of(key)) {
    BatchOp::Write& write = op->writes.at(key);
    if (shown.expiries.contains(op)) {
      write.seen = std::min(write.seen, now);
    } else if (shown.stored_at(*op) < begun) {
      write.gone = std::min(write.gone, now);
      if (write.kind == BatchOp::Kind::Put && !may_be_replaced(*op, shown))
        return Violation{"atomic", key, "a read lacks the put of " + op->name()};
      if (write.kind == BatchOp::Kind::Touch && lacks_touch(*op, shown))
        return Violation{"atomic", key, "a read lacks the touch of " + op->name()};
    }
  }
  return std::nullopt;
}

}  // namespace parley::sim
