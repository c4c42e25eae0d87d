#include "tests/sim/serial/key_history.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>

#include "base/collection.h"
#include "replication/version/expiry.h"
#include "replication/version/retry_log.h"
#include "replication/version/serial_record.h"
#include "tests/fake/fake_world.h"

namespace parley::sim {
namespace {

// The number of a hash is the sum of its values.
std::int64_t number_in(const Bytes& value) {
  const auto hash = decode_collection(ValueType::Hash, value);
  if (!hash) return std::strtoll(value.c_str(), nullptr, 10);
  std::int64_t sum = 0;
  for (std::size_t i = 1; i < hash->size(); i += 2) sum += number_in(Bytes((*hash)[i]));
  return sum;
}

bool is_leaders(const replication::Dot& dot) { return dot.actor == replication::serial_actor(); }

KeyOp unanswered(KeyOp op) {
  op.answer = KeyOp::Answer::None;
  op.version = 0;
  return op;
}

KeyOp as_read(KeyOp op) {
  op.kind = KeyOp::Kind::Read;
  op.fence = 0;
  if (!op.shown) op.shown.emplace();
  return op;
}

// Leaves the answer None unless the result is decided.
void take_answer(KeyOp& op, const client::ApplyResult& result) {
  op.answer = KeyOp::Answer::None;
  op.result.reset();
  if (result.error && result.error->code == ErrorCode::ConditionFailed)
    op.answer = KeyOp::Answer::ConditionFailed;
  if (result.outcome != client::Outcome::Ok) return;
  op.answer = KeyOp::Answer::Ok;
  if (op.kind == KeyOp::Kind::Touch) op.result = result.found ? 1 : 0;
  if (result.replies.empty()) return;
  const CommandReply& reply = result.replies.back();
  if (reply.kind == CommandReply::Kind::Error) op.answer = KeyOp::Answer::Conflict;
  if (reply.kind == CommandReply::Kind::Integer) op.result = reply.integer;
  if (reply.kind == CommandReply::Kind::String) op.result = number_in(reply.text);
  for (const CommandReply& item : reply.items)
    op.result = op.result.value_or(0) + number_in(item.text);
}

std::string answer_text(const KeyOp& op, const client::ApplyResult& result) {
  std::string text = text_of(result.outcome);
  if (result.error) text += " (" + result.error->message + ")";
  if (op.answer == KeyOp::Answer::Conflict) text += " " + result.replies.back().text;
  if (op.result) text += " " + std::to_string(*op.result);
  if (!result.version.empty()) text += " as " + result.version;
  for (const client::Value& one : result.values) {
    text += " [" + std::to_string(number_in(one.value)) + " " + one.version + " until " +
            std::to_string(one.expires.millis) + "]";
  }
  return text;
}

}  // namespace

KeyCall& KeyHistory::add(KeyCall call) {
  call.op.call = calls_.size();
  call.is_on_serial_key = is_serial_;
  call.text.insert(0, "c" + std::to_string(calls_.size()) + " ");
  if (call.read != nullptr) {
    call.text += " after c" + std::to_string(call.read->op.call);
    for (const auto& value : call.read->result.values)
      call.op.versions.insert(number_of(value.version, call.op.begun));
  }
  return calls_.emplace_back(std::move(call));
}

void KeyHistory::attempt_began(KeyCall& call, const std::string& node, Instant now) {
  ++call.open_attempts;
  story_.push_back({now, call.text + " at " + call.level + " goes to " + node});
}

void KeyHistory::note_expired_id(KeyCall& call, const ClockDoubt& clocks) const {
  call.has_expired_id = call.op.kind >= KeyOp::Kind::PutIfAbsent && !call.id.is_nil() &&
                        purged_ > call.op.begun &&
                        clocks.may_outlast_op_id({call.op.begun, purged_});
}

bool KeyHistory::attempt_ended(KeyCall& call, const client::ApplyResult& result, Instant now) {
  KeyOp op = call.op;
  take_answer(op, result);
  story_.push_back({now, call.text + ": " + answer_text(op, result)});
  if (op.answer == KeyOp::Answer::None) {
    if (result.outcome == client::Outcome::NotWritten) --call.open_attempts;
    if (result.is_decided && !call.is_answered()) call.result = result;
    return true;
  }
  op.ended = now;
  if (op.kind >= KeyOp::Kind::PutIfAbsent && op.begun > purged_) is_serial_ = true;
  op.version = number_of(result.version, now);
  if (call.is_answered()) {
    const auto told = [](const KeyOp& one) {
      return std::tie(one.answer, one.result, one.version);
    };
    return call.is_plain_write() || told(op) == told(call.op);
  }
  if (op.kind == KeyOp::Kind::Read ||
      (op.answer == KeyOp::Answer::ConditionFailed && op.kind < KeyOp::Kind::Lock)) {
    auto& shown = op.shown.emplace();
    shown.reserve(result.values.size());
    for (const client::Value& one : result.values) {
      shown.push_back({number_in(one.value), number_of(one.version, now),
                       one.expires.millis == 0 ? kNeverExpires : one.expires.millis});
    }
  }
  call.op = std::move(op);
  call.result = result;
  return true;
}

KeyHistory::Version& KeyHistory::version(const replication::Dot& dot, Instant now) {
  return versions_.try_emplace(dot, Version{versions_.size() + 1, now, purged_}).first->second;
}

VersionNumber KeyHistory::number_of(const std::string& text, Instant now) {
  const auto dot = parse_dot(text);
  return dot ? version(*dot, now).number : 0;
}

void KeyHistory::note(const replication::Sibling& sibling, Instant now) {
  Version& known = version(sibling.dot, now);
  if (std::exchange(known.is_stored, true)) return;
  known.id = sibling.op;
  known.value = number_in(sibling.value);
  for (KeyCall& call : calls_) {  // a node has chosen its op-id
    if (call.op.kind == KeyOp::Kind::Replace && call.op.argument == known.value &&
        !known.id.is_nil())
      call.id = known.id;
  }
  const auto outstamps = [&](const auto& other) {
    return other.second.stamp >= sibling.stamp &&
           (other.second.id != known.id || known.id.is_nil());
  };
  known.is_outstamped =
      last_writer_wins_ && !is_serial_ && std::ranges::any_of(versions_, outstamps);
  if (!is_leaders(sibling.dot)) known.stamp = sibling.stamp;
}

void KeyHistory::note_replaced(const replication::VersionSet& set) {
  const replication::RetryLog* log = set.context().retries();
  for (auto& one : versions_) {
    if (is_leaders(one.first) || !set.context().covers(one.first) ||
        std::ranges::count(set.siblings(), one.first, &replication::Sibling::dot) > 0)
      continue;
    const auto is_its = [&](const auto& attempt) { return attempt.id.op == one.second.id; };
    if (log == nullptr || std::ranges::none_of(log->attempts, is_its))
      one.second.was_replaced_unlogged = true;
  }
}

void KeyHistory::stored(const replication::VersionSet& set, Instant now) {
  if (const replication::RetryLog* log = set.context().retries()) {
    for (const replication::LoggedAttempt& one : log->attempts) logged_[one.dot] = {one.id.op, now};
  }
  if (set.empty()) {
    purged_ = now;
    is_serial_ = false;
    for (KeyCall& call : calls_)
      call.is_on_serial_key = call.is_on_serial_key && call.is_answered();
  }
  const replication::SerialRecord* record = set.serial();
  for (const auto& sibling : (record != nullptr ? record->plain : set).siblings()) {
    note(sibling, now);
    const auto item = replication::expiry_item(sibling);
    if (item.expires == replication::kNoExpiry) continue;
    touches_.try_emplace({version(sibling.dot, now).number, item.expires.millis},
                         item.touched <= max_touch_stamp_);
    max_touch_stamp_ = std::max(max_touch_stamp_, item.touched);
  }
  note_replaced(record != nullptr ? record->plain : set);
  if (record == nullptr) return;
  note_replaced(record->proposal.set);
  for (const auto& sibling : record->proposal.set.siblings()) note(sibling, now);
  for (KeyCall& call : calls_) {
    if (call.was_led || call.id.is_nil()) continue;
    call.was_led = record->proposal.results.find(call.id.view()) != Bytes::npos;
  }
}

// Leaders number their versions by the time, so a context also covers those of a proposal that was
// never chosen. Such a write is proposed again, and the reader has not seen it.
bool KeyHistory::was_not_chosen(const replication::Dot& dot, const KeyCall& read) const {
  const Version& known = versions_.at(dot);
  if (!is_leaders(dot) || counts_as(known.number) == known.number) return false;
  if (read.op.shown && std::ranges::count(*read.op.shown, known.number, &SpecValue::version) > 0)
    return false;
  return std::ranges::any_of(versions_, [&](const auto& one) {
    return is_leaders(one.first) && one.second.id == known.id && one.first.counter > dot.counter;
  });
}

// A context must not cover what is written later, even after a purge. With a logged attempt it
// covers the others, unless a purge had erased the log before they came.
std::set<VersionNumber> KeyHistory::covered_by(const KeyCall* read) const {
  std::set<VersionNumber> covered;
  if (read == nullptr) return covered;
  const auto context = vector_of(read->result.context).value_or(replication::VersionVector{});
  for (const auto& [dot, known] : versions_) {
    if (context.covers(dot) && known.first_seen <= read->op.ended && !was_not_chosen(dot, *read))
      covered.insert(known.number);
  }
  for (const auto& [logged, entry] : logged_) {
    const auto seen = versions_.find(logged);
    if (seen == versions_.end() || !covered.contains(seen->second.number)) continue;
    for (const auto& [dot, known] : versions_) {
      if (known.id == entry.id && !is_leaders(dot) && known.last_purge <= entry.last_seen)
        covered.insert(known.number);
    }
  }
  return covered;
}

bool KeyHistory::may_be_forgotten(const KeyCall& call, Instant when,
                                  const ClockDoubt& clocks) const {
  const Duration slack = clocks.during({call.op.begun, when});
  const std::ptrdiff_t kept = when + slack - call.op.begun < 60s ? 256 : 16;
  const auto is_between = [&](const KeyCall& other) {
    return other.op.kind != KeyOp::Kind::Read && other.op.begun <= when &&
           (other.is_answered() ? other.op.ended >= call.op.begun : other.open_attempts > 0);
  };
  return purged_ > call.op.begun ||
         (call.open_attempts > 1 && std::ranges::count_if(calls_, is_between) > kept);
}

void KeyHistory::add_write(const KeyCall& call, const ClockDoubt& clocks, std::vector<KeyOp>& led,
                           std::vector<KeyOp>& unled) const {
  KeyOp op = call.op;
  op.versions = covered_by(call.read);
  const bool is_at_majority = call.implies_quorum();
  // A leader's version without the op-id is no further attempt, so the write counts only once.
  const bool is_rewritten = std::ranges::any_of(versions_, [&](const auto& one) {
    return one.second.number == op.version && one.second.is_stored && one.second.id.is_nil();
  });
  std::size_t proposed = 0;
  bool is_acked_by_leader = false;
  for (const auto& [dot, known] : versions_) {
    const bool is_acked = known.number == op.version;
    if (known.id != call.id && !is_acked) continue;
    if (is_leaders(dot)) {
      is_acked_by_leader = is_acked_by_leader || is_acked;
      if (proposed++ > 0 && may_be_forgotten(call, known.first_seen, clocks))
        led.emplace_back(unanswered(op)).is_forgotten_retry = true;
      continue;
    }
    if (is_rewritten) continue;
    KeyOp& mint = unled.emplace_back(is_acked && is_at_majority ? op : unanswered(op));
    mint.version = known.number;
    mint.may_lose = known.is_outstamped;
    if (op.kind == KeyOp::Kind::Replace) let_spare(mint, clocks);
  }
  // Its op-id stays unknown if its own round has overwritten it.
  const bool may_be_led = call.was_led || (op.kind == KeyOp::Kind::Replace && !call.is_answered());
  // Under lww, a leader writes anew what has lost by its stamp.
  const bool is_counted =
      call.is_answered() && counts_once(call) && !last_writer_wins_ && purged_ <= op.begun;
  if (is_acked_by_leader || (may_be_led && !is_counted))
    led.push_back(is_acked_by_leader ? op : unanswered(op));
}

void KeyHistory::let_spare(KeyOp& mint, const ClockDoubt& clocks) const {
  for (const auto& [dot, known] : versions_) {
    if (!is_leaders(dot)) mint.versions.insert(known.number);
  }
  mint.may_spare_all = mint.answer == KeyOp::Answer::None ||
                       mint.ended - mint.begun + clocks.during({mint.begun, mint.ended}) > 15s;
}

// Each touch has an expiry of its own. One whose time has passed is minted as a delete.
void KeyHistory::add_touch(const KeyCall& call, std::vector<KeyOp>& unled) const {
  for (const auto& [touch, is_outstamped] : touches_) {
    if (touch.expires != call.op.expires) continue;
    KeyOp& half = unled.emplace_back(call.op);
    half.kind = KeyOp::Kind::TouchVersion;
    half.versions = {touch.version};
    half.may_lose = is_outstamped;
  }
}

void KeyHistory::loosen(KeyOp& op, const std::vector<KeyOp>& unled) const {
  const auto is_leaders_value = [](const client::Value& value) {
    return is_leaders(parse_dot(value.version).value_or(replication::Dot{}));
  };
  if (op.answer != KeyOp::Answer::Ok || calls_[op.call].was_led ||
      calls_[op.call].is_on_serial_key ||
      std::ranges::any_of(calls_[op.call].result.values, is_leaders_value))
    return;
  std::size_t racing = 0;
  std::set<std::int64_t> values;
  for (const KeyOp& write : unled) {
    if (write.begun > op.ended || (write.answer != KeyOp::Answer::None && write.ended < op.begun))
      continue;
    ++racing;
    op.may_lose = op.may_lose || (op.kind == KeyOp::Kind::Touch && write.may_lose);
    for (const auto& [dot, known] : versions_) {
      if (known.number == write.version || write.versions.contains(known.number))
        values.insert(known.value);
    }
  }
  if (racing < 2) return;
  if (op.kind == KeyOp::Kind::Touch) op.may_lose = true;
  if (op.kind == KeyOp::Kind::Read && !last_writer_wins_) op.unsettled = std::move(values);
}

// Without the acks of a majority, stamps decide under lww, and replicas may forget an attempt that
// was replaced before they heard of the retry.
bool KeyHistory::counts_once(const KeyCall& call) const {
  if (!call.is_plain_write() || call.open_attempts != 1) return false;
  if (call.op.version != 0 && call.implies_quorum()) return true;
  return !last_writer_wins_ && std::ranges::none_of(versions_, [&](const auto& one) {
    return one.second.id == call.id && one.second.was_replaced_unlogged;
  });
}

// The versions of a write that counts once count as the acknowledged one, if there is one. Those
// that were shown before the answer stay apart, since a condition can tell them from it.
VersionNumber KeyHistory::counts_as(VersionNumber number) const {
  const auto known =
      std::ranges::find(versions_, number, [](auto& one) { return one.second.number; });
  if (known == versions_.end() || known->second.id.is_nil()) return number;
  const auto call = std::ranges::find(calls_, known->second.id, &KeyCall::id);
  if (call == calls_.end() || !counts_once(*call)) return number;
  if (call->op.version == 0) {
    if (is_leaders(known->first)) return number;
    return std::ranges::find(versions_, call->id, [](auto& one) { return one.second.id; })
        ->second.number;
  }
  const bool may_follow_purge = is_leaders(known->first) && purged_ > call->op.begun &&
                                known->second.first_seen > call->op.ended;
  const bool was_shown = std::ranges::any_of(calls_, [&](const KeyCall& other) {
    return other.op.begun <= call->op.ended && other.op.shown &&
           std::ranges::count(*other.op.shown, number, &SpecValue::version) > 0;
  });
  return may_follow_purge || (was_shown && last_writer_wins_) ? number : call->op.version;
}

void KeyHistory::unite_attempts(std::vector<KeyOp>& ops) const {
  for (const auto& [dot, known] : versions_) {
    const VersionNumber other = known.number, acked = counts_as(other);
    if (other == acked) continue;
    std::erase_if(ops, [&](const KeyOp& op) {
      return op.version == other && calls_[op.call].is_plain_write();
    });
    for (KeyOp& op : ops) {
      if (op.version == other) op.version = acked;
      if (op.version == acked && !is_leaders(dot) && known.first_seen <= op.ended)
        op.may_lose = op.may_lose || known.is_outstamped;
      // A condition may fail because it names another version than the one that is left.
      if (op.answer != KeyOp::Answer::ConditionFailed && op.versions.erase(other) > 0)
        op.versions.insert(acked);
      if (!op.shown) continue;
      for (SpecValue& value : *op.shown) {
        if (value.version == other) value.version = acked;
      }
    }
  }
}

std::vector<KeyOp> KeyHistory::operations(const ClockDoubt& clocks) const {
  std::vector<KeyOp> ops, unled;
  for (const KeyCall& call : calls_) {
    if (call.open_attempts == 0) continue;
    if (call.is_plain_write()) {
      add_write(call, clocks, ops, unled);
      continue;
    }
    KeyOp op = call.op;
    if (op.kind == KeyOp::Kind::Touch) {
      const std::size_t before = unled.size();
      add_touch(call, unled);
      if (unled.size() > before) op.result.reset();  // it is that of the first half
      if (op.result == 0) op = as_read(op);
    }
    // The retry of a failed condition shows what the key holds by then.
    if (op.shown) ops.push_back(as_read(op));
    op.shown.reset();
    if (call.has_expired_id) {
      ops.emplace_back(unanswered(op)).is_forgotten_retry = true;
      ops.back().result.reset();
    }
    if (op.kind != KeyOp::Kind::Read) ops.push_back(std::move(op));
  }
  for (KeyOp& op : ops) loosen(op, unled);
  ops.insert(ops.end(), unled.begin(), unled.end());
  unite_attempts(ops);
  for (KeyOp& op : ops) {
    const bool is_open = op.answer == KeyOp::Answer::None;
    const auto slack = to_millis(clocks.during({op.begun, is_open ? Instant::max() : op.ended}));
    op.min_clock = fake::wall_at(op.begun).millis - slack;
    op.max_clock = is_open ? kNeverExpires : fake::wall_at(op.ended).millis + slack;
  }
  return ops;
}

// An attempt of a call that a leader has decided may be in a proposal that was never chosen.
const KeyCall* KeyHistory::ghost() const {
  for (const KeyCall& call : calls_) {
    if (call.open_attempts > 0 || call.result.is_decided || call.was_led) continue;
    const bool puts =
        call.op.kind == KeyOp::Kind::PutIfAbsent || call.op.kind == KeyOp::Kind::PutIfVersion;
    for (const auto& [dot, known] : versions_) {
      if (!committed_.covers(dot)) continue;
      if (puts ? known.value == call.op.argument : !call.id.is_nil() && known.id == call.id)
        return &call;
    }
  }
  return nullptr;
}

}  // namespace parley::sim
