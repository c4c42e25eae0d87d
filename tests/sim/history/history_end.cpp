// The part of History that judges what is left of a key in the end.
#include <algorithm>

#include "tests/sim/history/history.h"

namespace parley::sim {

void History::judge_final(const std::string& key, const FinalState& state) {
  for (const FinalSibling& sibling : state.siblings) {
    name(key, sibling.dot, sibling.write);
    if (writes_[sibling.write].key != key) {
      fail("phantom", key, "the end has " + name_of(sibling.write) + " of another key");
    }
    if (writes_[sibling.write].never()) {
      fail("ghost", key, "the end has " + name_of(sibling.write) + ", which was not_written");
    }
  }
  is_lww(key) ? judge_latest(key, state) : judge_survivors(key, state);
  judge_replaced(key, state);
  judge_dropped(key, state);
  judge_elements(key, state);
  for (const WriteRecord& write : writes_) {
    if (write.key == key && write.ok()) excuses.count("writes", lasts(write));
  }
}

std::map<WriteNumber, std::vector<replication::Dot>> History::deletes_of(
    const std::string& key) const {
  std::map<WriteNumber, std::vector<replication::Dot>> out;
  for (const WriteRecord& write : writes_) {
    if (write.key == key && write.is_delete && !write.never()) out[write.number];
  }
  for (const auto& [dot, write] : names_) {
    const auto found = out.find(write);
    if (found != out.end()) found->second.push_back(dot);
  }
  return out;
}

// The writes that are live or have left a tombstone, or were seen or absorbed by such a one, and so
// on. Reads do not show deletes, so the context tells of these. With `goes_by_time`, so does the
// time if a delete may have dots that nobody was told of.
std::set<WriteNumber> History::explained_by(const std::string& key, const FinalState& state,
                                            bool goes_by_time) const {
  std::set<WriteNumber> explained;
  std::vector<WriteNumber> open;
  const auto take = [&](WriteNumber number) {
    if (explained.insert(number).second) open.push_back(number);
  };
  for (const FinalSibling& sibling : state.siblings) take(sibling.write);
  const auto deletes = deletes_of(key);
  const auto is_left = [&state](const auto& dot) { return state.dropped.contains(dot); };
  for (const auto& [number, dots] : deletes) {
    if (std::ranges::any_of(writes_[number].stored_as, is_left)) take(number);
  }
  while (!open.empty()) {
    const WriteRecord& write = writes_[open.back()];
    open.pop_back();
    for (const WriteNumber one : write.replaces) take(one);
    for (const WriteNumber one : write.absorbed) take(one);
    for (const auto& [number, dots] : deletes) {
      const WriteRecord& deletion = writes_[number];
      const auto is_seen = [&write](const auto& dot) {
        return write.seen.covers(dot) || std::ranges::count(write.own_dots, dot) > 0;
      };
      if (std::ranges::any_of(dots, is_seen) || (goes_by_time && deletion.begun <= write.begun &&
                                                 (dots.empty() || !was_sent_once(deletion))))
        take(number);
    }
  }
  return explained;
}

void History::judge_survivors(const std::string& key, const FinalState& state) {
  const auto explained = explained_by(key, state, false), by_time = explained_by(key, state, true);
  for (const WriteRecord& write : writes_) {
    if (write.key != key || !write.ok()) continue;
    const auto dot = parse_dot(write.result.version);
    const bool is_covered = dot && state.context.covers(*dot);
    if (is_covered && explained.contains(write.number)) continue;
    report(key, {"lost",
                 name_of(write.number) + " was ok at " + write.level +
                     " and is gone: nothing that is left had seen it",
                 is_covered && by_time.contains(write.number) ? "unseen_delete"
                                                              : excuse_for_loss(write)});
  }
}

// Every ok write was seen, and the last that was seen is what is left.
void History::judge_latest(const std::string& key, const FinalState& state) {
  const Stamps::Write* latest = stamps.latest(key, state.context);
  const auto& live = state.siblings;
  const auto is_live = [&live](const Stamps::Write& one) {
    return live.size() == 1 && live.front().dot == one.dot &&
           live.front().tombstone == one.tombstone;
  };
  const bool is_empty = live.empty() && state.context.empty();
  if (!is_empty && (latest == nullptr || !is_live(*latest)) &&
      !excuses.use_if("confirmed_attempt",
                      std::ranges::any_of(stamps.winners(key, state.context), is_live))) {
    fail("latest", key,
         "the end has " + std::to_string(live.size()) +
             " siblings, and not the last write alone: " +
             (latest == nullptr ? std::string("none") : to_text(*latest)));
  }
  for (const WriteRecord& write : writes_) {
    if (write.key != key || !write.ok()) continue;
    const auto dot = parse_dot(write.result.version);
    if (dot && state.context.covers(*dot)) continue;
    report(key,
           {"lost",
            name_of(write.number) + " was ok at " + write.level + " and the end has not seen it",
            excuse_for_loss(write)});
  }
}

// No sibling that the context of an ok write, or of another sibling, covers.
void History::judge_replaced(const std::string& key, const FinalState& state) {
  std::set<WriteNumber> effective;
  for (const FinalSibling& sibling : state.siblings) effective.insert(sibling.write);
  for (const WriteRecord& write : writes_) {
    if (write.key == key && lasts(write)) effective.insert(write.number);
  }
  for (const FinalSibling& sibling : state.siblings) {
    if (!state.context.covers(sibling.dot)) {
      fail("context", key, name_of(sibling.write) + " is live and not in the context of its set");
    }
    for (const WriteNumber number : effective) {
      const WriteRecord& by = writes_[number];
      const bool covered = by.seen.covers(sibling.dot);
      if (!covered && !by.replaces.contains(sibling.write)) continue;
      if (!covered && by.by_own_dot.contains(sibling.write)) continue;  // The Ledger judges these.
      report(key, {"resurrected",
                   name_of(sibling.write) + (sibling.tombstone ? ", a delete," : "") +
                       " is there although " + name_of(number) + " replaced it",
                   covered ? nullptr : excuse_for_return(writes_[sibling.write], by.seen)});
    }
  }
}

// Only a delete that was sent twice leaves a tombstone without an op-id, until a write covers it.
void History::judge_dropped(const std::string& key, const FinalState& state) {
  for (const replication::Dot& dot : state.dropped) {
    const auto has_left_it = [&](const WriteRecord& write) {
      return write.key == key && write.stored_as.contains(dot) && !write.never() &&
             !was_sent_once(write);
    };
    const auto replaces_it = [&](const WriteRecord& write) {
      return write.key == key && lasts(write) && write.seen.covers(dot);
    };
    const std::string what = "the end has the tombstone " + to_text(dot);
    if (is_lww(key) || std::ranges::none_of(writes_, has_left_it))
      fail("phantom", key, what + ", which is of no delete that the retry log can have dropped");
    if (std::ranges::any_of(writes_, replaces_it))
      fail("resurrected", key, what + ", although a write has replaced it");
  }
}

// A set's adds: each writer put back all that it had seen, so nothing acknowledged is missing.
// Where the last writer wins, what it had not seen is.
void History::judge_elements(const std::string& key, const FinalState& state) {
  for (const WriteRecord& write : writes_) {
    if (write.key != key || is_lww(key) || write.elements.empty() || !write.ok()) continue;
    if (state.elements.contains(write.number)) continue;
    report(key, {"set", "the element of " + name_of(write.number) + ", which was ok, is missing",
                 excuse_for_loss(write)});
  }
  for (const WriteNumber one : state.elements) {
    if (one < writes_.size() && writes_[one].key == key && !writes_[one].never()) continue;
    fail("set", key, "an element that nobody added: " + std::to_string(one));
  }
}

}  // namespace parley::sim
