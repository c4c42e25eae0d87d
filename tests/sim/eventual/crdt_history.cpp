#include "tests/sim/eventual/crdt_history.h"

#include <algorithm>

#include "base/collection.h"

namespace parley::sim {
namespace {

std::optional<std::set<std::size_t>> crdt_elements(const std::vector<client::Value>& values) {
  std::set<std::size_t> elements;
  if (values.empty()) return elements;
  const auto strings = decode_collection(values.front().type, values.front().value);
  if (values.size() > 1 || !strings) return std::nullopt;
  if (values.front().type == ValueType::Counter)
    return CrdtHistory::elements_in(std::stoll(values.front().value));
  for (const ByteView member : *strings) elements.insert(std::stoul(Bytes(member)));
  return elements;
}

bool aims_at(const CrdtOp& op, const CrdtOp& add) {
  return op.has_effect && (op.kind == CrdtOp::Kind::Delete ||
                           (op.kind == CrdtOp::Kind::Remove && op.element == add.element));
}

bool has_read(const CrdtOp& op, const CrdtOp& earlier) {
  return op.is_majority && earlier.stored < op.begun;
}

}  // namespace

bool is_on_kept_disk(const CrdtOp& op, const std::vector<client::ReplicaReceipt>& receipts,
                     const History& history) {
  return !history.losses().any_since(op.begun) ||
         std::ranges::any_of(receipts, [&](const auto& one) {
           return one.state == "durable" &&
                  !history.losses().reach(history.names.name(one.node, one.address), op.begun);
         });
}

std::optional<Violation> judge_crdt_replies(const std::string& key,
                                            const std::vector<CommandReply>& replies) {
  if (replies.size() == 1 && replies[0].kind == CommandReply::Kind::Integer) return std::nullopt;
  return Violation{"receipt", key,
                   "an update is answered " + (replies.empty() ? "by nothing" : replies[0].text)};
}

std::int64_t CrdtHistory::amount_of(std::size_t element) {
  return (element % 2 == 0 ? 1 : -1) * (std::int64_t{1} << (2 * element));
}

std::optional<std::set<std::size_t>> CrdtHistory::elements_in(std::int64_t total) {
  std::set<std::size_t> elements;
  for (std::size_t i = 0; total != 0; ++i) {
    const std::int64_t times = total & 3;
    if (times > 1) return std::nullopt;
    if (times == 1) elements.insert(i);
    total = (total - times) / -4;
  }
  return elements;
}

bool CrdtHistory::may_be_removed(const CrdtOp& add) const {
  return std::ranges::any_of(ops_, [&](const CrdtOp& op) {
    if (!aims_at(op, add) || op.acked < add.begun) return false;
    return !op.seen || !add.dot || op.seen->covers(*add.dot);
  });
}

bool CrdtHistory::is_removed(const CrdtOp& add, Instant by) const {
  const auto removes = [&](const CrdtOp& op) {
    return aims_at(op, add) && has_read(op, add) && op.stored < by;
  };
  return std::ranges::any_of(ops_, removes);
}

// An expiry spares an add if a later touch came in time, or if the add knew that it had passed.
bool CrdtHistory::may_have_expired(const CrdtOp& add, Instant by, Duration slack) const {
  return std::ranges::any_of(touches_, [&](const CrdtTouch& touch) {
    if (!touch.has_effect || touch.expires > by + slack) return false;
    const Instant in_time = touch.expires - slack;
    if (touch.stored >= in_time) return true;
    if (add.is_majority && add.begun > touch.expires + slack) return false;
    return std::ranges::none_of(touches_, [&](const CrdtTouch& later) {
      return later.begun > touch.stored && later.stored < in_time;
    });
  });
}

bool CrdtHistory::has_expired(const CrdtOp& add, Instant by, Duration slack) const {
  return std::ranges::any_of(touches_, [&](const CrdtTouch& touch) {
    if (touch.expires >= by || touch.expires + slack >= by) return false;
    const auto may_win = [&](const CrdtTouch& other) {
      return &other != &touch && other.has_effect && other.stored >= touch.begun &&
             other.begun < touch.expires + slack;
    };
    return std::max(add.stored, touch.stored) < touch.expires - slack &&
           std::ranges::none_of(touches_, may_win);
  });
}

// A wrong clock leaves a trace if it dates an update or a touch, or sweeps a value that waits for
// its expiry. Later updates inherit those dates, so the trace stays.
Duration CrdtHistory::slack_at(Instant now, const ClockDoubt& clocks) const {
  Duration slack = clocks.during(Period::at(now));
  const auto add_period = [&](Instant from, Instant until) {
    slack = std::max(slack, clocks.during({from, std::min(until, now)}));
  };
  for (const CrdtOp& op : ops_) {
    if (op.has_effect) add_period(op.begun, op.acked);
  }
  for (const CrdtTouch& touch : touches_) {
    if (!touch.has_effect) continue;
    add_period(touch.begun, touch.stored);
    if (touch.expires != Instant::max()) add_period(touch.begun, touch.expires + clocks.slack);
  }
  return slack;
}

// An add inherits the expiry of earlier touches. Below a majority, an old disk may take it alone.
Instant CrdtHistory::depends_on_calls_since(const CrdtOp& add) const {
  if (!add.is_majority) return {};
  return touches_.empty() ? add.begun : std::min(add.begun, touches_.front().begun);
}

std::optional<Violation> CrdtHistory::read(const std::vector<client::Value>& values, Period when,
                                           const ClockDoubt& clocks, const Excuses& excuses,
                                           const LostSince& is_lost) const {
  const auto elements = crdt_elements(values);
  if (!elements) return Violation{"twice", "", "no updates add up to what a read shows"};
  if (auto violation = judge(*elements, when, slack_at(when.until, clocks), excuses, is_lost))
    return violation;
  // This finds nothing more, but counts the doubt that was needed.
  return clocks.judge(excuses, [&](const ClockDoubt& doubt) {
    return judge(*elements, when, slack_at(when.until, doubt), {}, is_lost);
  });
}

std::optional<Violation> CrdtHistory::judge(const std::set<std::size_t>& elements, Period when,
                                            Duration slack, const Excuses& excuses,
                                            const LostSince& is_lost) const {
  const Instant begun = when.from;
  const auto is_struck = [&](const CrdtOp& add) { return is_lost(depends_on_calls_since(add)); };
  std::set<std::size_t> added, unexpired, kept;
  for (const CrdtOp& op : ops_) {
    if (op.kind != CrdtOp::Kind::Add || !op.has_effect) continue;
    added.insert(op.element);
    if (has_expired(op, begun, slack)) continue;
    unexpired.insert(op.element);
    // A removal does not see what has expired, and a late touch may bring that back.
    const bool is_in_doubt = may_have_expired(op, when.until, slack);
    if (is_in_doubt || !is_removed(op, begun)) kept.insert(op.element);
    if (is_in_doubt) continue;
    if (op.stored < begun && !elements.contains(op.element) && !may_be_removed(op) &&
        !excuses.use_if("lost_key", is_struck(op)))
      return Violation{"lost", "", "a read lacks element " + std::to_string(op.element)};
  }
  for (const std::size_t element : elements) {
    if (kept.contains(element)) continue;
    const auto may_return = [&](const CrdtOp& op) {
      return op.kind == CrdtOp::Kind::Add && op.has_effect && op.element == element &&
             is_struck(op);
    };
    if (excuses.use_if("lost_key", std::ranges::any_of(ops_, may_return))) continue;
    const char* rule = unexpired.contains(element) ? "resurrected" : "expired";
    return Violation{added.contains(element) ? rule : "ghost", "",
                     "a read has element " + std::to_string(element)};
  }
  return std::nullopt;
}

std::size_t CrdtHistory::winning_adds() const {
  return static_cast<std::size_t>(std::ranges::count_if(ops_, [this](const CrdtOp& add) {
    const auto races = [&](const CrdtOp& op) { return aims_at(op, add) && op.acked >= add.begun; };
    return add.kind == CrdtOp::Kind::Add && add.stored != Instant::max() && !may_be_removed(add) &&
           std::ranges::any_of(ops_, races);
  }));
}

}  // namespace parley::sim
