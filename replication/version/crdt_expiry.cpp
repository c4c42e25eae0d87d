#include "replication/version/crdt_expiry.h"

#include <algorithm>
#include <set>

#include "base/codec.h"
#include "base/hash.h"

namespace parley::replication {
namespace {

constexpr std::uint8_t kGenerationTag = 160;
constexpr std::size_t kGenerationHeaderBytes = 3, kMaxGenerationIds = 64;
constexpr WallTime kEndOfTime{INT64_MAX};

// The item, or the empty place where it belongs.
ByteView find_generation_item(ByteView items) {
  for (ByteReader in(items); in.ok() && in.left() > 0;) {
    const std::size_t at = items.size() - in.left();
    const auto tag = in.number<std::uint8_t>();
    const std::size_t size = kGenerationHeaderBytes + in.raw(in.number<std::uint16_t>()).size();
    if (tag >= kGenerationTag) return items.substr(at, tag == kGenerationTag ? size : 0);
  }
  return items.substr(items.size());
}

// What one sibling says of its generation. A put, or an update by an earlier release, has no item:
// it begins a generation, which is named after its dot.
struct Generation {
  explicit Generation(const Sibling& sibling) : type(sibling.type()) {
    const ExpiryItem expiry = expiry_item(sibling);
    touch = {expiry.touched, expiry.expires == kNoExpiry ? kEndOfTime : expiry.expires,
             is_swept(sibling)};
    ByteReader in(find_generation_item(sibling.items));
    if (in.left() > 0) {
      is_update = !sibling.tombstone;
      in.raw(kGenerationHeaderBytes + sizeof(std::uint64_t));
      for (WallTime* time : {&first_created, &created})
        time->millis = static_cast<std::int64_t>(in.number<std::uint64_t>());
      min_touch = in.number<Stamp>();
      while (in.ok() && in.left() > 0) ids.insert(in.number<std::uint64_t>());
    }
    if (ids.empty()) ids.insert(hash64(to_text(sibling.dot)));
  }

  void store_in(Sibling& sibling) {
    while (ids.size() > kMaxGenerationIds) ids.erase(std::prev(ids.end()));
    ByteWriter out;
    out.number(kGenerationTag);
    out.number(static_cast<std::uint16_t>(sizeof(std::uint64_t) * (4 + ids.size())));
    // The mark names its expiry time, so that any touch ends it.
    out.number(static_cast<std::uint64_t>(touch.is_swept ? touch.end.millis : 0));
    out.number(static_cast<std::uint64_t>(first_created.millis));
    out.number(static_cast<std::uint64_t>(created.millis));
    out.number(min_touch);
    for (const std::uint64_t id : ids) out.number(id);
    Bytes items(items_after_expiry(sibling));
    const ByteView old = find_generation_item(items);
    items.replace(static_cast<std::size_t>(old.data() - items.data()), old.size(), out.take());
    sibling.items = std::move(items);
    const WallTime expires = touch.end == kEndOfTime ? kNoExpiry : touch.end;
    if (touch.stamp != 0 || expires != kNoExpiry) set_expiry_item(sibling, {touch.stamp, expires});
  }

  bool yields_to(const Generation& other) const {
    return is_update && type == other.type && touch.stamp == 0 && other.touch.stamp != 0 &&
           other.touch.stamp >= min_touch;
  }
  // It was created during the life of the other, or was live when that was touched.
  bool overlaps(const Generation& other) const {
    if (created >= other.touch.end) return false;
    if (other.first_created <= created) return true;
    return touch.end > std::max(other.created, wall_of(other.touch.stamp));
  }

  ValueType type;
  bool is_update = false;  // it has the item, and its value
  GenerationTouches::Touch touch;
  WallTime first_created = kEndOfTime;  // of its oldest part, if that is known
  WallTime created = {};                // of its youngest part; 0: unknown
  Stamp min_touch = 0;          // earlier touches were meant for what a delete or put has replaced
  std::set<std::uint64_t> ids;  // several once it has joined others
};

// False: nothing has changed.
bool join_untouched_generations(std::vector<Sibling>& siblings) {
  std::vector<Generation> touched;
  for (const Sibling& one : siblings) {
    if (is_crdt(one.type()) && expiry_item(one).touched != 0) touched.emplace_back(one);
  }
  std::ranges::stable_sort(touched, {}, &Generation::touch);
  bool has_changed = false;
  for (Sibling& one : siblings) {
    if (touched.empty() || expiry_item(one).touched != 0) continue;
    Generation own(one);
    const auto first = std::ranges::find_if(touched, [&own](const Generation& other) {
      return own.yields_to(other) && own.overlaps(other);
    });
    if (first == touched.end()) continue;
    own.touch = first->touch;
    own.ids.insert(first->ids.begin(), first->ids.end());
    own.store_in(one);
    has_changed = true;
  }
  return has_changed;
}

// The longest life counts, and no older copy of any part may win over it.
GenerationTouches::Touch joined_touch(const std::vector<Generation>& parts) {
  const Generation& latest = *std::ranges::max_element(parts, {}, &Generation::touch);
  GenerationTouches::Touch touch = latest.touch;
  for (const Generation& part : parts) {
    if (!part.yields_to(latest)) touch.end = std::max(touch.end, part.touch.end);
  }
  return touch;
}

}  // namespace

void GenerationTouches::add(const Sibling& sibling) {
  const Generation generation(sibling);
  const std::pair entry(generation.touch,
                        std::vector(generation.ids.begin(), generation.ids.end()));
  for (const std::uint64_t id : generation.ids) {
    if (auto& latest = latest_[id]; latest < entry) latest = entry;
  }
}

bool GenerationTouches::take_latest(Sibling& sibling) const {
  Generation own(sibling);
  if (!own.is_update) return false;
  const std::vector<std::uint64_t>* more_ids = nullptr;
  for (const std::uint64_t id : own.ids) {
    const auto found = latest_.find(id);
    if (found == latest_.end()) continue;
    const auto& [touch, ids] = found->second;
    // A stale replica has joined a generation with one that was created after its end.
    const bool is_older_part = own.ids.size() > 1 && touch.end <= own.created;
    if (is_older_part || touch <= own.touch) continue;
    own.touch = touch;
    more_ids = &ids;
  }
  if (more_ids == nullptr) return false;
  own.ids.insert(more_ids->begin(), more_ids->end());
  own.store_in(sibling);
  return true;
}

// Touches only rise, so the loop ends, and merging the result again changes nothing.
void GenerationTouches::spread(std::vector<Sibling>& merged) {
  for (;;) {
    bool has_changed = false;
    for (Sibling& one : merged) has_changed |= take_latest(one);
    if (!has_changed && !join_untouched_generations(merged)) return;
    collect(merged);
  }
}

std::uint64_t inherit_generation(Sibling& made, const VersionSet& before, WallTime now) {
  Generation own(made);
  own.touch.stamp = 0;
  own.created = now;
  std::vector<Generation> live;
  for (const Sibling& one : before.siblings()) {
    Generation part(one);
    own.min_touch = std::max(own.min_touch, part.is_update ? part.min_touch : part.touch.stamp);
    if (is_live(one, now)) {
      if (!part.is_update) own.min_touch = std::max(own.min_touch, next_stamp(now, 0));
      live.push_back(std::move(part));
    } else if (part.touch.end != kEndOfTime) {
      own.created = std::max(own.created, part.touch.end);  // a faster clock may have swept it
    }
  }
  own.first_created = live.empty() ? own.created : kEndOfTime;
  if (!live.empty()) {
    own.touch = joined_touch(live);
    own.created = std::ranges::max_element(live, {}, &Generation::created)->created;
    own.ids.clear();
    for (Generation& part : live) {
      own.first_created = std::min(own.first_created, part.first_created);
      own.ids.merge(part.ids);
    }
    // Only a clock that was ahead can have dated a part so.
    if (live.size() > 1 && own.created >= own.touch.end && own.touch.stamp != 0) own.created = now;
  }
  own.store_in(made);
  return *own.ids.begin();
}

void sweep_value(Sibling& sibling) {
  if (sibling.tombstone || find_generation_item(sibling.items).empty()) {
    sibling.tombstone = true;
    return sibling.value.clear();
  }
  Generation generation(sibling);
  generation.touch.is_swept = true;
  generation.store_in(sibling);
}

bool is_swept(const Sibling& sibling) {
  const ByteView item = find_generation_item(items_after_expiry(sibling));
  if (item.empty()) return false;
  ByteReader in(item.substr(kGenerationHeaderBytes));
  const WallTime swept{static_cast<std::int64_t>(in.number<std::uint64_t>())};
  return swept != kNoExpiry && swept == expiry_item(sibling).expires;
}

}  // namespace parley::replication
