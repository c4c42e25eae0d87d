#include <algorithm>

#include "replication/version/retry_log.h"
#include "replication/version/version.h"

namespace parley::replication {

std::uint64_t VersionVector::counter(const Actor& actor) const {
  // Most contexts have an entry for each replica, and among so few a search only costs more.
  constexpr std::size_t kMaxScanned = 4;
  if (entries_.size() <= kMaxScanned) {
    for (const auto& [known, counter] : entries_) {
      if (known == actor) return counter;
    }
    return 0;
  }
  const auto at = std::ranges::lower_bound(entries_, actor, {}, &Entry::first);
  return at == entries_.end() || at->first != actor ? 0 : at->second;
}

bool VersionVector::covers(const VersionVector& other) const {
  return std::all_of(other.entries_.begin(), other.entries_.end(),
                     [this](const auto& entry) { return entry.second <= counter(entry.first); });
}

void VersionVector::add(const Dot& dot) {
  if (dot.counter == 0) return;  // no write has counter zero; an entry of zero has no encoding
  if (entries_.empty() || entries_.back().first < dot.actor) {  // as in a decoder
    entries_.emplace_back(dot.actor, dot.counter);
    return;
  }
  const auto at = std::ranges::lower_bound(entries_, dot.actor, {}, &Entry::first);
  if (at == entries_.end() || at->first != dot.actor) {
    entries_.emplace(at, dot.actor, dot.counter);
  } else {
    at->second = std::max(at->second, dot.counter);
  }
}

void VersionVector::merge(const VersionVector& other) {
  if (covers(other)) return;
  std::vector<Entry> all;
  all.reserve(entries_.size() + other.entries_.size());
  auto own = entries_.begin();
  for (const Entry& entry : other.entries_) {
    for (; own != entries_.end() && own->first < entry.first; ++own) all.push_back(*own);
    all.push_back(entry);
    if (own == entries_.end() || own->first != entry.first) continue;
    all.back().second = std::max(own->second, entry.second);
    ++own;
  }
  all.insert(all.end(), own, entries_.end());
  entries_ = std::move(all);
}

std::uint32_t VersionVector::index_of(const Actor& actor) const {
  const auto at = std::ranges::lower_bound(entries_, actor, {}, &Entry::first);
  return static_cast<std::uint32_t>(at - entries_.begin());
}

void VersionVector::set_retries(RetryLog log) {
  retries_ = log == RetryLog{} ? nullptr : std::make_shared<const RetryLog>(std::move(log));
}

bool VersionVector::operator==(const VersionVector& other) const {
  return entries_ == other.entries_ &&
         (retries_ && other.retries_ ? *retries_ == *other.retries_ : retries_ == other.retries_);
}

}  // namespace parley::replication
