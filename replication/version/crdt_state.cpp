#include "replication/version/crdt_state.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "base/codec.h"
#include "base/collection.h"
#include "values/rows.h"

namespace parley::replication {
namespace {

using Element = CrdtState::Element;
using Elements = std::span<const Element>;
__extension__ using WideSum = __int128;

// No number and no collection begins so.
constexpr ByteView kCrdtMarker = "\xff\xff\xff\xff";
// Each of them takes an entry of a token.
constexpr std::size_t kMaxMapSums = 1024;

// What an actor has added to a field since the dot `first`. Its text is "=AMOUNT@FIRST", and then
// the numbers of its gap, each after another "@".
struct Sum {
  // The dots between these two are from before its actor's last restart or change of leader, and
  // were lost then. A token may still have seen one, but the sum does not include it.
  struct Gap {
    std::uint64_t after = 0, before = 0;
    std::int64_t amount = 0;  // of the sum at `after`
  };

  // A sum that was stored before 0.6 has only the amount. The own dot stands in for its `first`,
  // since an entry for an earlier dot may be that of a sum which had ended by then.
  explicit Sum(const Element& element) : first(element.dot.counter) {
    const ByteView text = element.data.substr(std::min<std::size_t>(1, element.data.size()));
    const char* end = text.data() + text.size();
    const char* rest = std::from_chars(text.data(), end, amount).ptr;
    const auto next = [&](auto& number) {
      if (rest != end) rest = std::from_chars(rest + 1, end, number).ptr;
    };
    next(first);
    next(gap.after);
    next(gap.before);
    next(gap.amount);
  }
  Bytes text() const {
    Bytes out = '=' + std::to_string(amount) + '@' + std::to_string(first);
    if (gap.before == 0) return out;
    return out + '@' + std::to_string(gap.after) + '@' + std::to_string(gap.before) + '@' +
           std::to_string(gap.amount);
  }
  // What is left after the removal that this entry stands for.
  WideSum less(const Cleared::Entry* offset) const {
    if (offset == nullptr) return amount;
    const bool is_lost = gap.after < offset->counter && offset->counter < gap.before;
    return WideSum{amount} - (is_lost ? gap.amount : offset->sum);
  }

  std::int64_t amount = 0;
  std::uint64_t first;
  Gap gap;
};

std::uint64_t name_of_sum(const Element& sum) { return Cleared::name_of(sum.dot.actor, sum.field); }

Cleared::Entry entry_of_sum(const Element& sum) {
  return {name_of_sum(sum), sum.dot.counter, Sum(sum).amount};
}

// The entry that says how much of this sum was removed; null: nothing was.
const Cleared::Entry* offset_of(const Element& sum, const Cleared& cleared) {
  const Cleared::Entry* entry = cleared.find(name_of_sum(sum));
  return entry != nullptr && entry->counter >= Sum(sum).first ? entry : nullptr;
}

// The entry that removes the element; null: there is none.
const Cleared::Entry* removal_of(const Element& one, const Cleared& cleared) {
  for (const std::uint64_t name : {Cleared::name_of(one.dot.actor),
                                   one.is_sum() ? name_of_sum(one) : Cleared::name_of(one.dot)}) {
    const Cleared::Entry* entry = cleared.find(name);
    if (entry != nullptr && entry->counter >= one.dot.counter) return entry;
  }
  return nullptr;
}

std::int64_t clamped(WideSum sum) {
  return static_cast<std::int64_t>(std::clamp<WideSum>(sum, INT64_MIN, INT64_MAX));
}

// Takes the elements of the first field off `rest`.
Elements take_field(Elements& rest) {
  const auto end = std::ranges::find_if(
      rest, [field = rest.front().field](const Element& one) { return one.field != field; });
  const Elements field(rest.begin(), end);
  rest = rest.subspan(field.size());
  return field;
}

// What the elements of one field say.
struct FieldView {
  FieldView(Elements field, const Cleared& cleared) {
    for (const Element& one : field) {
      if (!one.is_sum()) {
        values.push_back(&one);
        continue;
      }
      total = total.value_or(0) + Sum(one).less(offset_of(one, cleared));
    }
    std::ranges::sort(values, std::greater(),
                      [](const Element* one) { return std::tie(one->time, one->dot); });
    if (values.size() > 1) {
      std::set<ByteView> listed;
      std::erase_if(values, [&](const Element* one) { return !listed.insert(one->data).second; });
    }
    if (!total || values.empty()) return;
    const auto base = values::parse_integer(values.front()->data);
    is_total_shown = base.has_value();
    if (!base) return;
    *total += *base;
    values.erase(values.begin());
  }

  std::vector<const Element*> values;  // that the total does not include, the latest first
  std::optional<WideSum> total;        // of the sums, and of the latest value if that is an integer
  bool is_total_shown = true;          // Otherwise it counts as the last concurrent value.
};

// The shown value comes first.
std::vector<Bytes> values_of(const FieldView& field) {
  std::vector<Bytes> all;
  for (const Element* one : field.values) all.emplace_back(one->data);
  if (!field.total) return all;
  const std::string total = std::to_string(clamped(*field.total));
  std::erase(all, total);
  all.insert(field.is_total_shown ? all.begin() : all.end(), total);
  return all;
}

Element element_of_text(ValueType type, ByteView text, const Dot& dot) {
  if (type == ValueType::CrdtSet) return {text, {}, dot, 1};
  return {{}, text, dot, text.starts_with('=') ? 0U : 1U};
}

std::vector<Element> elements_of_put(const Sibling& put) {
  std::vector<Element> elements;
  const auto strings = decode_collection(put.type(), put.value);
  if (!strings) return elements;
  if (put.type() != ValueType::CrdtMap) {
    for (const ByteView text : *strings)
      elements.push_back(element_of_text(put.type(), text, put.dot));
    return elements;
  }
  // These times keep the order of concurrent values, and are earlier than that of any update.
  for (std::size_t i = 0; i < strings->size(); i += 2)
    elements.push_back({(*strings)[i], (*strings)[i + 1], put.dot, strings->size() - i});
  std::ranges::sort(elements);
  return elements;
}

Error too_many_sums() {
  return {
      ErrorCode::TooLarge,
      "a map has room for " + std::to_string(kMaxMapSums) +
          " counters, where a field counts once for each node that has added to it, and what was "
          "removed or deleted counts until the next purge: spread the counters over several keys"};
}

}  // namespace

bool is_crdt_update(const Sibling& sibling) {
  return is_crdt(sibling.type()) && sibling.value.starts_with(kCrdtMarker);
}

VersionVector seen_by_update(const Sibling& sibling) {
  if (!is_crdt_update(sibling)) return {};
  ByteReader in(ByteView(sibling.value).substr(kCrdtMarker.size()));
  auto context = decode_context(in.sized());
  return context ? std::move(context->vector) : VersionVector();
}

CrdtState::CrdtState(const Sibling& sibling) : seen(seen_by_update(sibling)) {
  const ValueType type = sibling.type();
  if (!is_crdt_update(sibling)) {
    if (is_crdt(type)) elements_ = elements_of_put(sibling);
    return;
  }
  ByteReader in(ByteView(sibling.value).substr(kCrdtMarker.size()));
  in.sized();
  while (in.left() > 0) {
    const auto actor = in.number<std::uint32_t>();
    const auto counter = in.number<std::uint64_t>();
    const ByteView text = in.sized();
    if (!in.ok() || actor >= seen.entries().size()) break;
    const Dot dot{seen.entries()[actor].first, counter};
    elements_.push_back(type == ValueType::CrdtMap
                            ? Element{text, in.sized(), dot, in.number<std::uint64_t>()}
                            : element_of_text(type, text, dot));
  }
}

Bytes CrdtState::encode(ValueType type) const {
  ByteWriter out;
  out.raw(kCrdtMarker);
  out.sized(encode_context(seen));
  for (const Element& one : elements_) {
    out.number(seen.index_of(one.dot.actor));
    out.number(one.dot.counter);
    if (type != ValueType::Counter) out.sized(one.field);
    if (type != ValueType::CrdtSet) out.sized(one.data);
    if (type == ValueType::CrdtMap) out.number(one.time);
  }
  return out.take();
}

void CrdtState::join(const CrdtState& other) {
  const std::vector<Element> own = std::exchange(elements_, {});
  auto left = own.begin(), right = other.elements_.begin();
  while (left != own.end() || right != other.elements_.end()) {
    if (right == other.elements_.end() || (left != own.end() && *left < *right)) {
      if (!other.seen.covers(left->dot)) elements_.push_back(*left);
      ++left;
    } else if (left == own.end() || *right < *left) {
      if (!seen.covers(right->dot)) elements_.push_back(*right);
      ++right;
    } else {
      elements_.push_back(*left++);
      ++right;
    }
  }
  seen.merge(other.seen);
}

void CrdtState::remove(const Cleared& cleared) {
  if (cleared.empty()) return;
  std::erase_if(elements_, [&](const Element& one) { return removal_of(one, cleared) != nullptr; });
}

Bytes CrdtState::shown(ValueType type, const Cleared& cleared) const {
  // Of several totals that were put only one counts, so a repeated import doubles nothing.
  if (type == ValueType::Counter)
    return elements_.empty() ? "0" : values_of({elements_, cleared}).front();
  ByteWriter out;
  for (Elements rest = elements_; !rest.empty();) {
    const Elements field = take_field(rest);
    if (type == ValueType::CrdtSet) {
      out.sized(field.front().field);
      continue;
    }
    for (const Bytes& value : values_of({field, cleared})) {
      out.sized(field.front().field);
      out.sized(value);
    }
  }
  return out.take();
}

// All that one update does to one field.
struct CrdtState::FieldEdit {
  ByteView field = {};
  bool replaces = false;
  std::optional<ByteView> value = {};
  std::optional<WideSum> amount = {};
};

Status CrdtState::add(Elements held, const FieldEdit& edit, const Author& author,
                      const Cleared& cleared, std::vector<Element>& kept) {
  const Dot& dot = author.dot;
  // The caller has added to the total that it was shown, which may have been out of range.
  const WideSum total = FieldView(held, cleared).total.value_or(0);
  Sum sum({edit.field, {}, dot});
  for (const Element& one : held) {
    if (!one.is_sum() || one.dot.actor != dot.actor) {
      kept.push_back(one);
      continue;
    }
    sum = Sum(one);
    if (one.dot.counter < author.first_counter && author.first_counter <= dot.counter)
      sum.gap = {one.dot.counter, dot.counter, sum.amount};
  }
  const WideSum amount = sum.amount + *edit.amount + clamped(total) - total;
  if (amount != clamped(amount))
    return Error{ErrorCode::TooLarge, "what one replica has added to the counter would overflow"};
  sum.amount = clamped(amount);
  new_sums_.push_back(sum.text());
  kept.push_back({edit.field, new_sums_.back(), dot, 0});
  return Done{};
}

Status CrdtState::edit(std::span<const values::CrdtEdit> edits, const Author& author,
                       Cleared& cleared) {
  const Dot& dot = author.dot;
  const auto time = static_cast<std::uint64_t>(std::max<std::int64_t>(author.now.millis, 1));
  using Kind = values::CrdtEdit::Kind;
  std::map<ByteView, FieldEdit> by_field;
  for (const values::CrdtEdit& one : edits) {
    FieldEdit& edit = by_field[one.field];
    if (one.kind != Kind::Add) edit = {.replaces = true};
    if (one.kind == Kind::Set) edit.value = one.value;
    if (one.kind == Kind::Add) edit.amount = edit.amount.value_or(0) + one.amount;
    edit.field = one.field;
  }
  std::vector<Element> kept;
  std::vector<Cleared::Entry> removed;
  bool has_new_counter_field = false;
  Elements rest = elements_;
  for (const auto& [field, edit] : by_field) {
    for (; !rest.empty() && rest.front().field < field; rest = rest.subspan(1))
      kept.push_back(rest.front());
    const Elements held =
        !rest.empty() && rest.front().field == field ? take_field(rest) : Elements();
    const auto begin = std::ssize(kept);
    for (const Element& one : held) {
      if (edit.replaces && one.is_sum()) removed.push_back(entry_of_sum(one));
    }
    if (edit.value) kept.push_back({field, *edit.value, dot, time});
    if (edit.amount) {
      if (Status added = add(edit.replaces ? Elements() : held, edit, author, cleared, kept);
          !added)
        return added;
      has_new_counter_field |= !field.empty() && std::ranges::none_of(held, &Element::is_sum) &&
                               cleared.find(Cleared::name_of(dot.actor, field)) == nullptr;
    }
    std::sort(kept.begin() + begin, kept.end());
  }
  kept.insert(kept.end(), rest.begin(), rest.end());
  elements_ = std::move(kept);
  seen.add(dot);
  cleared.merge(Cleared(std::move(removed)));
  return has_new_counter_field ? check_sums(cleared) : Done{};
}

Status CrdtState::check_sums(const Cleared& cleared) const {
  const auto unlisted = std::ranges::count_if(elements_, [&cleared](const Element& one) {
    return one.is_sum() && cleared.find(name_of_sum(one)) == nullptr;
  });
  if (static_cast<std::size_t>(unlisted) + cleared.entries().size() <= kMaxMapSums) return Done{};
  return too_many_sums();
}

void CrdtState::add_entries(std::vector<Cleared::Entry>& entries) const {
  for (const auto& [actor, counter] : seen.entries())
    entries.push_back({Cleared::name_of(actor), counter});
  for (const Element& one : elements_) {
    if (one.is_sum()) entries.push_back(entry_of_sum(one));
  }
}

void CrdtState::add_needed_names(const Cleared& cleared, std::vector<std::uint64_t>& names) const {
  for (const Element& one : elements_) {
    const Cleared::Entry* entry = removal_of(one, cleared);
    if (entry == nullptr && one.is_sum()) entry = offset_of(one, cleared);
    if (entry != nullptr) names.push_back(entry->name);
  }
}

}  // namespace parley::replication
