#include "tests/sim/eventual/removal_history.h"

#include <algorithm>
#include <charconv>

#include "base/check.h"
#include "base/collection.h"

namespace parley::sim {
namespace {

std::optional<std::set<std::size_t>> marks_in(std::string_view value) {
  const bool is_text = value.starts_with('v');
  if (is_text) value.remove_prefix(1);
  std::int64_t number = 0;
  const char* last = value.data() + value.size();
  const auto [end, error] = std::from_chars(value.data(), last, number);
  if (error != std::errc() || end != last) return std::nullopt;
  return is_text ? std::set{static_cast<std::size_t>(number)} : CrdtHistory::elements_in(number);
}

}  // namespace

std::string RemovalHistory::number_of(std::size_t mark) {
  return std::to_string(CrdtHistory::amount_of(mark));
}

void RemovalHistory::make(RemovalOp& op, const std::string& field, std::size_t mark) {
  PARLEY_CHECK(elements_.size() < op.made.size() && mark < kMaxMarks);
  op.made.set(elements_.size());
  elements_.push_back({field, mark, &op});
}

std::optional<RemovalHistory::Pairs> RemovalHistory::pairs_of(
    const std::vector<client::Value>& values) {
  Pairs pairs;
  for (const client::Value& one : values) {
    if (one.type == ValueType::String || one.type == ValueType::Counter) {
      pairs.emplace_back(one.type == ValueType::String ? kString : kTotal, one.value);
      continue;
    }
    const auto strings = decode_collection(one.type, one.value);
    if (!strings) return std::nullopt;
    const std::size_t step = has_fields(one.type) ? 2 : 1;
    for (std::size_t i = 0; i + step <= strings->size(); i += step)
      pairs.emplace_back((*strings)[i], (*strings)[i + step - 1]);
  }
  return pairs;
}

std::variant<Elements, Violation> RemovalHistory::decode(const Pairs& pairs) const {
  Elements shown;
  for (const auto& pair : pairs) {
    const auto broken = [&pair](const char* rule, const char* why) {
      return Violation{rule, "", "a read shows " + pair.second + " in " + pair.first + why};
    };
    const auto marks = marks_in(pair.second);
    if (!marks) return broken("twice", ", to which no updates add up");
    if (marks->empty() && pair.first != kTotal)
      return broken("resurrected", ", a field of which nothing is left");
    for (const std::size_t mark : *marks) {
      const auto found = std::ranges::find_if(elements_, [&](const Element& one) {
        return one.mark == mark && one.field == pair.first;
      });
      if (found == elements_.end()) return broken("phantom", ", which nobody wrote there");
      const auto number = static_cast<std::size_t>(found - elements_.begin());
      if (shown[number]) return broken("twice", ", and once more in another value");
      shown.set(number);
    }
  }
  return shown;
}

Elements RemovalHistory::aimed_at(const RemovalOp& op) const {
  Elements aimed;
  if (!op.is_update) return ~op.made;
  for (std::size_t i = 0; i < elements_.size() && !op.fields.empty(); ++i)
    aimed[i] = op.fields.contains(elements_[i].field);
  return aimed & ~op.made;
}

Elements RemovalHistory::after(const RemovalOp& op) const {
  return (op.seen.value_or(Elements()) & ~aimed_at(op)) | op.made;
}

// A read of its own does not see what has expired, and a late touch may bring that back.
Elements RemovalHistory::must_remove(const RemovalOp& op, const Read& read) const {
  if (op.seen) return *op.seen & aimed_at(op) & ~op.may_spare;
  Elements earlier;
  for (std::size_t i = 0; i < elements_.size() && op.is_majority; ++i) {
    const RemovalOp& maker = *elements_[i].op;
    earlier[i] = maker.stored < op.begun && !may_have_expired(maker, read);
  }
  return earlier & aimed_at(op);
}

Elements RemovalHistory::may_remove(const RemovalOp& op) const {
  Elements earlier;
  for (std::size_t i = 0; i < elements_.size(); ++i)
    earlier[i] = elements_[i].op->begun <= op.acked;
  return op.seen.value_or(earlier) & aimed_at(op);
}

// Of the totals that were put into a counter, only one counts. A put hides none that has seen it.
Elements RemovalHistory::hidden_totals() const {
  const auto is_put = [](const Element& one) {
    return one.field == kTotal && !one.op->is_update && one.op->has_effect;
  };
  Elements hidden;
  for (std::size_t i = 0; i < elements_.size(); ++i) {
    if (!is_put(elements_[i])) continue;
    const Elements seen = elements_[i].op->seen.value_or(Elements());
    for (std::size_t other = 0; other < elements_.size(); ++other) {
      if (other != i && is_put(elements_[other]) &&
          (!seen[other] || elements_[other].op->may_repeat))
        hidden.set(i);
    }
  }
  return hidden;
}

// An expiry spares only an update that knew that it had passed, and a put that came after it.
bool RemovalHistory::may_have_expired(const RemovalOp& op, const Read& read) const {
  if (touches_.empty()) return false;
  const Duration slack = read.clocks.during({touches_.front().begun, read.when.until});
  return std::ranges::any_of(touches_, [&](const CrdtTouch& touch) {
    if (!touch.has_effect || touch.expires > read.when.until + slack) return false;
    return touch.stored >= touch.expires - slack || !op.is_majority ||
           op.begun <= touch.expires + slack;
  });
}

// As in CrdtHistory::depends_on_calls_since.
bool RemovalHistory::is_struck(const RemovalOp& op, const Read& read) const {
  if (!op.is_majority) return read.is_lost({});
  return read.is_lost(touches_.empty() ? op.begun : std::min(op.begun, touches_.front().begun));
}

const char* RemovalHistory::excuse_for_return(const RemovalOp& op, const Read& read) const {
  if (op.may_repeat) return "repeated_put";
  return is_struck(op, read) ? "lost_key" : nullptr;
}

// A read knows what a majority had before it, what it shows, and all that these had seen.
std::vector<const RemovalOp*> RemovalHistory::known_ops(const Read& read) const {
  std::vector<const RemovalOp*> known;
  Elements met = read.shown;
  // An op has seen only earlier ones, unless it is an update that was on its way meanwhile.
  for (std::size_t count = SIZE_MAX; count != known.size();) {
    count = known.size();
    known.clear();
    for (auto op = ops_.rbegin(); op != ops_.rend(); ++op) {
      if (!op->has_effect || (op->stored >= read.when.from && (op->made & met).none())) continue;
      known.push_back(&*op);
      if (op->seen) met |= *op->seen;
    }
  }
  return known;
}

std::optional<Violation> RemovalHistory::judge(const Read& read, const Excuses& excuses) const {
  Elements made, removed, unexcused;
  for (const RemovalOp* op : known_ops(read)) {
    made |= op->made;
    removed |= must_remove(*op, read);
  }
  const auto broken = [this](const char* rule, const std::string& what, std::size_t element) {
    return Violation{rule, "", "a read " + what + " " + text_of(Elements().set(element))};
  };
  for (std::size_t i = 0; i < elements_.size(); ++i) {
    if (!read.shown[i]) continue;
    if (!elements_[i].op->has_effect) return broken("ghost", "has", i);
    const char* excuse = excuse_for_return(*elements_[i].op, read);
    unexcused[i] = excuse == nullptr;
    if (removed[i] && (excuse == nullptr || !excuses.use_if(excuse, true)))
      return broken("resurrected", "has", i);
  }
  // A removal is one step. So it explains nothing while something shows that it must have removed.
  Elements explained = hidden_totals();
  for (const RemovalOp& op : ops_) {
    if (op.has_effect && (must_remove(op, read) & unexcused).none()) explained |= may_remove(op);
  }
  for (std::size_t i = 0; i < elements_.size(); ++i) {
    if (!made[i] || read.shown[i] || explained[i]) continue;
    const RemovalOp& op = *elements_[i].op;
    if ((elements_[i].field == kString && !read.has_strings) || may_have_expired(op, read))
      continue;
    if (excuses.use_if("lost_key", is_struck(op, read))) continue;
    return (op.made & read.shown).any() ? broken("atomic", "shows a request without", i)
                                        : broken("lost", "lacks", i);
  }
  return std::nullopt;
}

std::pair<std::size_t, std::size_t> RemovalHistory::survivors(const Elements& shown) const {
  Elements all, beside_removed;
  for (const RemovalOp& op : ops_) {
    if (!op.has_effect || !op.seen || op.acked == Instant::max()) continue;
    const Elements aimed = aimed_at(op);
    for (std::size_t i = 0; i < elements_.size(); ++i) {
      if (!shown[i] || !aimed[i] || elements_[i].op->begun > op.acked) continue;
      all.set(i);
      if ((*op.seen & aimed).any()) beside_removed.set(i);
    }
  }
  return {all.count(), beside_removed.count()};
}

std::string RemovalHistory::text_of(const Elements& elements) const {
  std::string text = "{";
  for (std::size_t i = 0; i < elements_.size(); ++i) {
    if (elements[i]) text += " " + elements_[i].field + "#" + std::to_string(elements_[i].mark);
  }
  return text + " }";
}

}  // namespace parley::sim
