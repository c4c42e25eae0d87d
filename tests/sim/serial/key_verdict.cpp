#include "tests/sim/serial/key_verdict.h"

#include <algorithm>

#include "tests/sim/serial/linearizability.h"

namespace parley::sim {
namespace {

using KeyOps = std::vector<KeyOp>;

// A search that only serves the counts is kept short.
bool has_order(const KeyOps& ops, const KeyHistory& history) {
  constexpr std::size_t kMaxStates = 2000;
  return linearize(ops, history.is_lww(), kMaxStates).verdict == Linearization::Verdict::Found;
}

void withdraw_doubled_write(KeyOps& ops, const KeyHistory& history) {
  std::set<std::size_t> calls;
  std::erase_if(ops, [&](const KeyOp& op) {
    const KeyCall& call = history.calls()[op.call];
    if (!call.is_plain_write() || op.version == 0) return false;
    return call.op.version != 0 ? op.version != call.op.version : !calls.insert(op.call).second;
  });
}

void withdraw_forgotten_retry(KeyOps& ops, const KeyHistory&) {
  std::erase_if(ops, [](const KeyOp& op) {
    return op.is_forgotten_retry && op.kind < KeyOp::Kind::PutIfAbsent;
  });
}

void withdraw_expired_id(KeyOps& ops, const KeyHistory&) {
  std::erase_if(ops, [](const KeyOp& op) {
    return op.is_forgotten_retry && op.kind >= KeyOp::Kind::PutIfAbsent;
  });
}

void withdraw_minority_ack(KeyOps& ops, const KeyHistory& history) {
  for (KeyOp& op : ops) {
    const KeyOp& told = history.calls()[op.call].op;
    if (op.version != 0 && op.version == told.version) op.answer = told.answer;
  }
}

void withdraw_lower_stamp(KeyOps& ops, const KeyHistory& history) {
  for (KeyOp& op : ops) {
    if (history.calls()[op.call].is_plain_write()) op.may_lose = false;
  }
}

void withdraw_overlapping_read(KeyOps& ops, const KeyHistory&) {
  for (KeyOp& op : ops) op.unsettled.clear();
}

void withdraw_partial_replace(KeyOps& ops, const KeyHistory&) {
  for (KeyOp& op : ops) {
    if (op.kind != KeyOp::Kind::Replace) continue;
    op.versions.clear();
    op.may_spare_all = false;
  }
}

void withdraw_partial_touch(KeyOps& ops, const KeyHistory&) {
  std::erase_if(ops, [](const KeyOp& op) { return op.kind == KeyOp::Kind::TouchVersion; });
  for (KeyOp& op : ops) {
    if (op.kind == KeyOp::Kind::Touch) op.may_lose = false;
  }
}

struct Allowance {
  const char* name;
  void (*withdraw)(KeyOps&, const KeyHistory&);
};
constexpr Allowance kAllowances[] = {
    {"doubled_write", withdraw_doubled_write},       {"forgotten_op_id", withdraw_forgotten_retry},
    {"minority_ack", withdraw_minority_ack},         {"lower_stamp", withdraw_lower_stamp},
    {"overlapping_read", withdraw_overlapping_read}, {"partial_replace", withdraw_partial_replace},
    {"partial_touch", withdraw_partial_touch},       {"expired_op_id", withdraw_expired_id},
};

// The calls of a history from this one on.
struct JudgedCalls {
  const KeyHistory& history;
  std::size_t first = 0;

  KeyOps operations(const ClockDoubt& clocks) const {
    KeyOps ops = history.operations(clocks);
    std::erase_if(ops, [this](const KeyOp& op) { return op.call < first; });
    return ops;
  }
  std::uint64_t answers() const {
    const auto counts = [this](const KeyCall& call) {
      return call.op.call >= first && call.is_answered();
    };
    return static_cast<std::uint64_t>(std::ranges::count_if(history.calls(), counts));
  }
};

void count_needed_excuses(const JudgedCalls& calls, const ClockDoubt& clocks,
                          const Excuses& excuses) {
  const KeyHistory& history = calls.history;
  KeyOps ops = calls.operations({});
  for (const Allowance& one : kAllowances) one.withdraw(ops, history);
  if (has_order(ops, history)) return;
  const bool is_too_long = clocks.judge(excuses, [&](const ClockDoubt& doubt) {
    ops = calls.operations(doubt);
    return !has_order(ops, history);
  });
  if (is_too_long) return;
  for (const Allowance& one : kAllowances) {
    KeyOps stricter = ops;
    one.withdraw(stricter, history);
    if (!excuses.use_if(one.name, !has_order(stricter, history))) ops = std::move(stricter);
  }
}

std::optional<Violation> judge_calls(const JudgedCalls& calls, const ClockDoubt& clocks,
                                     const Excuses& excuses, std::size_t max_states) {
  using enum Linearization::Verdict;
  const auto found = linearize(calls.operations(clocks), calls.history.is_lww(), max_states);
  if (found.verdict != Found) {
    const char* why = found.verdict == GaveUp ? "the search gives up at " : "no order explains ";
    return Violation{"linearizable", "", why + calls.history.calls()[found.call].text};
  }
  count_needed_excuses(calls, clocks, excuses);
  return std::nullopt;
}

}  // namespace

std::optional<Violation> judge_key(const KeyHistory& history, const ClockDoubt& clocks,
                                   const Excuses& excuses, std::size_t max_states) {
  if (const KeyCall* ghost = history.ghost())
    return Violation{"ghost", "", ghost->text + " was not_written, and a store had it"};
  const JudgedCalls before{history.before_loss()};
  const JudgedCalls after{history, history.first_after_loss().value_or(history.calls().size())};
  const std::uint64_t judged = before.answers() + after.answers();
  excuses.count("serial", true, judged);
  excuses.count("serial", false, JudgedCalls{history}.answers() - judged);
  if (auto violation = judge_calls(before, clocks, excuses, max_states)) return violation;
  if (&before.history == &history) return std::nullopt;
  if (auto violation = judge_calls(after, clocks, excuses, max_states)) return violation;
  excuses.use_if("lost_key", !has_order(history.operations(clocks), history));
  return std::nullopt;
}

}  // namespace parley::sim
