#include "tests/sim/history/key_model.h"

#include <algorithm>
#include <utility>

#include "tests/sim/history/levels.h"

namespace parley::sim {
namespace {

// Where the number of owners changes, only all of them are sure to meet a minority.
// With centres, a key is weighed as if it had kReplicas owners.
std::size_t weight_of(const std::string& level, Replicas replicas) {
  if (replicas.spreads != nullptr) return asks_all(level, replicas) ? kReplicas : 1;
  const auto asked = std::clamp<std::size_t>(replicas_asked(level, replicas.max), 1, replicas.max);
  return replicas.min == replicas.max || asked == replicas.max ? asked : 1;
}

}  // namespace

void KeyModel::begun(const WriteRecord& write) {
  if (write.is_delete) deletes_.emplace(write.number, write.seen);
  if (!write.own_dots.empty()) own_dots_.emplace(write.number, write.own_dots);
  for (const WriteNumber one : write.replaces) {
    replacers_[one].emplace(write.number, write.seen);
    replaceable_.insert(acked_.extract(one));
  }
}

void KeyModel::refused(const WriteRecord& write) {
  deletes_.erase(write.number);
  own_dots_.erase(write.number);
  for (const WriteNumber one : write.replaces) {
    const auto found = replacers_.find(one);
    if (found == replacers_.end()) continue;
    found->second.erase(write.number);
    if (!found->second.empty()) continue;
    replacers_.erase(found);
    acked_.insert(replaceable_.extract(one));
  }
}

void KeyModel::established(const WriteRecord& write, const replication::VersionVector& context,
                           const std::optional<replication::Dot>& dot) {
  now_.floor.merge(context);
  now_.replaced.merge(write.seen);
  replication::VersionVector all = context;
  if (dot) all.add(*dot);
  if (dot && !write.is_delete) values_.emplace(*dot, Known{write.number, write.ended});
  owe(all, write.begun, write.ended);
}

void KeyModel::acked(const WriteRecord& write, const replication::Dot& dot, bool is_intact) {
  const std::size_t index = weight_of(write.level, write.replicas) - 1;
  now_.acked.at(index).add(dot);
  if (is_intact) now_.intact.at(index).add(dot);
}

void KeyModel::must_be_shown(const WriteRecord& write) {
  if (!write.elements.empty()) elements_.emplace(write.number, write.ended);
  if (write.is_delete) return;
  auto& puts = replacers_.contains(write.number) ? replaceable_ : acked_;
  puts.emplace(write.number, write.ended);
}

void KeyModel::lost_most() {
  KeyModel left;
  left.replacers_ = std::move(replacers_);
  left.deletes_ = std::move(deletes_);
  left.own_dots_ = std::move(own_dots_);
  *this = std::move(left);
}

void KeyModel::went_back(Instant now) { old_copy_ = OldCopy{now, owed_, {}, {}}; }

void KeyModel::regained(const replication::VersionVector& context, Instant now) {
  if (!old_copy_) return;
  old_copy_->has.merge(context);
  if (!old_copy_->whole && old_copy_->has.covers(old_copy_->owed)) old_copy_->whole = now;
}

void KeyModel::owe(const replication::VersionVector& context, Instant begun, Instant now) {
  owed_.merge(context);
  if (!old_copy_ || begun > old_copy_->since) return;
  old_copy_->owed.merge(context);
  old_copy_->whole.reset();
  regained({}, now);
}

bool KeyModel::may_go_back(const std::string& level, Replicas replicas, Instant begun) const {
  if (!old_copy_ || asks_all(level, replicas)) return false;
  return !old_copy_->whole || begun <= *old_copy_->whole;
}

bool KeyModel::had_value(Instant then) const {
  replication::VersionVector deleted;
  for (const auto& [number, seen] : deletes_) deleted.merge(seen);
  std::set<replication::Dot> named;
  for (const auto& [number, dots] : own_dots_) named.insert(dots.begin(), dots.end());
  return std::any_of(values_.begin(), values_.end(), [&](const auto& value) {
    const auto& [dot, known] = value;
    return known.since <= then && !deleted.covers(dot) && !named.contains(dot) &&
           !may_be_dropped(dot, known.write);
  });
}

bool KeyModel::may_be_dropped(const replication::Dot& dot, WriteNumber write) const {
  const auto found = replacers_.find(write);
  return found != replacers_.end() &&
         std::ranges::any_of(found->second, [&](const auto& by) { return !by.second.covers(dot); });
}

std::vector<Finding> KeyModel::judge_read(const ReadRecord& read, const Snapshot& then,
                                          const std::vector<SeenValue>& values) {
  std::vector<Finding> out;
  if (!read.context.covers(then.floor)) {
    out.push_back({"backwards", "saw less than what an earlier read or an ok write established"});
  }
  judge_values(read, then, values, out);
  remember(read, values);
  now_.floor.merge(read.context);
  owe(read.context, read.begun, read.ended);
  return out;
}

bool KeyModel::misses(const ReadRecord& read, Replicas replicas, const Acked& acked) {
  const std::size_t n = replicas.spreads != nullptr ? kReplicas : replicas.max;
  const std::size_t asked = weight_of(read.level, replicas);
  const std::size_t last = asked > n / 2 ? n / 2 : n;  // two majorities are for judge_read()
  for (std::size_t acks = n - asked + 1; acks <= last; ++acks) {
    if (!read.context.covers(acked.at(acks - 1))) return true;
  }
  return false;
}

std::vector<Finding> KeyModel::judge_listed(const ReadRecord& read, const Snapshot& then,
                                            const std::vector<SeenValue>& values) const {
  std::vector<Finding> out;
  if (!read.result.context.empty() && !read.context.covers(then.floor))
    out.push_back({"backwards", "lists less than what an earlier read or an ok write established"});
  judge_values(read, then, values, out);
  return out;
}

void KeyModel::judge_values(const ReadRecord& read, const Snapshot& then,
                            const std::vector<SeenValue>& values, std::vector<Finding>& out) const {
  for (const SeenValue& value : values) {
    if (then.replaced.covers(value.dot)) {
      out.push_back({"resurrected", "saw " + name_of(value.write) + " (" + to_text(value.dot) +
                                        "), which an ok write had replaced"});
    }
  }
  for (const auto& [number, acked] : acked_) {
    if (acked > read.begun || read.saw.contains(number)) continue;
    out.push_back({"unseen", "did not see " + name_of(number) +
                                 ", which was ok and which no write replaces"});
  }
  for (const auto& [number, acked] : elements_) {
    if (acked > read.begun || read.elements.contains(number)) continue;
    out.push_back({"set", "lacks the element of " + name_of(number) + ", which was ok"});
  }
  for (const SeenValue& value : values) {
    const auto died = dead_.find(value.dot);
    if (died != dead_.end() && died->second <= read.begun) {
      out.push_back({"resurrected", "saw " + name_of(value.write) + " (" + to_text(value.dot) +
                                        "), which an earlier read had found replaced"});
    }
  }
}

// A dot that a majority has seen and does not show is dead for every later majority.
void KeyModel::remember(const ReadRecord& read, const std::vector<SeenValue>& values) {
  for (const SeenValue& value : values) {
    live_.emplace(value.dot, Known{value.write, read.ended});
    values_.emplace(value.dot, Known{value.write, read.ended});
  }
  for (auto at = live_.begin(); at != live_.end();) {
    // Of two dots of one write only the least is shown.
    const bool dead = read.context.covers(at->first) && !read.saw.contains(at->second.write);
    if (!dead) {
      ++at;
      continue;
    }
    dead_.emplace(at->first, read.ended);
    at = live_.erase(at);
  }
}

}  // namespace parley::sim
