#include "replication/version/crdt.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "base/codec.h"
#include "base/collection.h"
#include "base/hash.h"
#include "replication/version/crdt_expiry.h"

namespace parley::replication {
namespace {

// No number and no collection begins so.
constexpr ByteView kCrdtMarker = "\xff\xff\xff\xff";
// Before the sum of an actor. A total that was put lacks it.
constexpr char kActorSum = '=';

__extension__ using WideSum = __int128;

struct Element {
  ByteView text;
  Dot dot;
  auto operator<=>(const Element&) const = default;
};

struct CrdtState {
  VersionVector seen;
  std::vector<Element> elements;  // sorted; they point into siblings
};

// A summary (summary.h) has no value, and so no elements.
CrdtState decode_crdt(const Sibling& sibling) {
  CrdtState state;
  ByteReader in(sibling.value);
  if (in.raw(kCrdtMarker.size()) != kCrdtMarker) {
    const auto strings = decode_collection(sibling.type(), sibling.value);
    if (!strings) return state;
    for (const ByteView text : *strings) state.elements.push_back({text, sibling.dot});
    return state;
  }
  if (auto context = decode_context(in.sized())) state.seen = std::move(context->vector);
  while (in.left() > 0) {
    const auto actor = in.number<std::uint32_t>();
    const auto counter = in.number<std::uint64_t>();
    const ByteView text = in.sized();
    if (!in.ok() || actor >= state.seen.entries().size()) break;
    state.elements.push_back({text, {state.seen.entries()[actor].first, counter}});
  }
  return state;
}

Bytes encode_crdt(const CrdtState& state) {
  const auto& actors = state.seen.entries();
  ByteWriter out;
  out.raw(kCrdtMarker);
  out.sized(encode_context(state.seen));
  for (const Element& one : state.elements) {
    const auto actor =
        std::ranges::lower_bound(actors, one.dot.actor, {}, &VersionVector::Entry::first);
    out.number(static_cast<std::uint32_t>(actor - actors.begin()));
    out.number(one.dot.counter);
    out.sized(one.text);
  }
  return out.take();
}

CrdtState join(const CrdtState& a, const CrdtState& b) {
  CrdtState both{a.seen, {}};
  both.seen.merge(b.seen);
  auto left = a.elements.begin(), right = b.elements.begin();
  while (left != a.elements.end() || right != b.elements.end()) {
    if (right == b.elements.end() || (left != a.elements.end() && *left < *right)) {
      if (!b.seen.covers(left->dot)) both.elements.push_back(*left);
      ++left;
    } else if (left == a.elements.end() || *right < *left) {
      if (!a.seen.covers(right->dot)) both.elements.push_back(*right);
      ++right;
    } else {
      both.elements.push_back(*left++);
      ++right;
    }
  }
  return both;
}

std::int64_t amount_of(ByteView text) {
  if (text.starts_with(kActorSum)) text.remove_prefix(1);
  std::int64_t amount = 0;
  std::from_chars(text.data(), text.data() + text.size(), amount);
  return amount;
}

std::int64_t clamped(WideSum sum) {
  return static_cast<std::int64_t>(std::clamp<WideSum>(sum, INT64_MIN, INT64_MAX));
}

std::int64_t total_of(const CrdtState& counter) {
  WideSum total = 0;
  Element put;
  for (const Element& one : counter.elements) {
    if (one.text.starts_with(kActorSum)) {
      total += amount_of(one.text);
    } else if (put.dot < one.dot) {
      put = one;
    }
  }
  return clamped(total + amount_of(put.text));
}

Bytes members_of(const CrdtState& set) {
  ByteWriter out;
  for (std::size_t i = 0; i < set.elements.size(); ++i) {
    if (i == 0 || set.elements[i - 1].text != set.elements[i].text) out.sized(set.elements[i].text);
  }
  return out.take();
}

// Several siblings get a version of their own, which changes with each of them.
Dot joined_version(const Dot& so_far, const Dot& next) {
  Dot version{{}, hash64(to_text(so_far) + to_text(next)) | 1U};
  version.actor.storage.octets.fill(0xfd);
  return version;
}

void join_type(std::vector<Sibling>& live, ValueType type) {
  CrdtState state;
  std::optional<Sibling> shown;
  for (const Sibling& one : live) {
    if (one.type() != type) continue;
    state = join(state, decode_crdt(one));
    if (!shown) {
      shown = Sibling{one.dot, false, one.op, {}, one.stamp, one.items};
      continue;
    }
    shown->dot = joined_version(shown->dot, one.dot);
    const WallTime expires = expiry_item(*shown).expires;
    if (expires != kNoExpiry && is_live(one, expires)) shown->items = one.items;
  }
  if (!shown) return;
  shown->value = type == ValueType::Counter ? std::to_string(total_of(state)) : members_of(state);
  std::erase_if(live, [type](const Sibling& one) { return one.type() == type; });
  live.push_back(std::move(*shown));
}

Result<Bytes> updated_counter(CrdtState counter, const Sibling& made) {
  WideSum sum = WideSum{amount_of(made.value)} - total_of(counter);
  const auto own = std::ranges::find_if(counter.elements, [&](const Element& one) {
    return one.dot.actor == made.dot.actor && one.text.starts_with(kActorSum);
  });
  if (own != counter.elements.end()) {
    sum += amount_of(own->text);
    counter.elements.erase(own);
  }
  if (sum != clamped(sum))
    return Error{ErrorCode::TooLarge, "what one replica has added to the counter would overflow"};
  const Bytes text = kActorSum + std::to_string(clamped(sum));
  counter.elements.push_back({text, made.dot});
  std::ranges::sort(counter.elements);
  return encode_crdt(counter);
}

Bytes updated_set(CrdtState set, const Sibling& made, const std::set<ByteView>& added) {
  const std::vector<Element> before = std::exchange(set.elements, {});
  auto old = before.begin();
  for (const Element& member : decode_crdt(made).elements) {
    const bool is_added = added.contains(member.text);
    if (is_added) set.elements.push_back(member);
    for (; old != before.end() && old->text <= member.text; ++old) {
      if (!is_added && old->text == member.text) set.elements.push_back(*old);
    }
  }
  return encode_crdt(set);
}

// A dot covers all earlier ones of its actor. So beside expired values, new elements get an actor
// of which these have nothing that the update has not joined.
Actor actor_beside(const std::vector<Sibling>& expired, const VersionVector& joined, Actor actor,
                   std::uint64_t generation) {
  const auto is_covered = [&](const Sibling& one) {
    ByteReader in(one.value);
    if (in.raw(kCrdtMarker.size()) != kCrdtMarker) return false;
    const auto seen = decode_context(in.sized());
    return seen && seen->vector.counter(actor) > joined.counter(actor);
  };
  do {
    actor.epoch = hash64(std::to_string(actor.epoch), generation);
  } while (std::ranges::any_of(expired, is_covered));
  return actor;
}

}  // namespace

void join_crdts(std::vector<Sibling>& live) {
  join_type(live, ValueType::Counter);
  join_type(live, ValueType::CrdtSet);
}

bool holds_crdt(const VersionSet& set, WallTime now) {
  return std::ranges::any_of(set.siblings(), [now](const Sibling& one) {
    return is_crdt(one.type()) && is_live(one, now);
  });
}

Status store_crdt(VersionSet& set, const Dot& dot, const VersionSet& before,
                  std::vector<Sibling> expired, const values::KeyState& state,
                  std::size_t max_bytes) {
  CrdtState known;
  for (const Sibling& one : before.siblings()) {
    if (is_live(one, state.now)) known = join(known, decode_crdt(one));
  }
  for (const Element& one : known.elements) known.seen.add(one.dot);  // those of puts
  Sibling& stored = *std::ranges::find(set.siblings_to_edit(), dot, &Sibling::dot);
  const std::uint64_t generation = inherit_generation(stored, before, state.now);
  Sibling made = stored;
  if (expired.empty()) {
    known.seen.merge(before.context());
  } else {
    made.dot.actor = actor_beside(expired, known.seen, dot.actor, generation);
  }
  known.seen.add(made.dot);
  auto value = made.type() == ValueType::Counter
                   ? updated_counter(std::move(known), made)
                   : updated_set(std::move(known), made, {state.added.begin(), state.added.end()});
  if (!value) return value.error();
  if (value->size() > max_bytes && !state.added.empty()) {
    return Error{ErrorCode::TooLarge, "with 16 bytes for each member, the set would exceed " +
                                          std::to_string(max_bytes) +
                                          " bytes; spread it over several keys"};
  }
  stored.value = std::move(*value);
  set.put_back(std::move(expired));
  return Done{};
}

}  // namespace parley::replication
