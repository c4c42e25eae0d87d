#include "replication/feed/backlog.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/hash.h"

namespace parley::replication {
namespace {

constexpr Duration kMinRereadPause = 5ms;
constexpr std::size_t kMaxQueuedKeyBytes = 64_KiB;  // of one log, and a page more

}  // namespace

bool Backlog::adapt(const FeedFacts& facts, WallTime purge_mark) {
  const bool is_complete = adapt_position(position_, facts, purge_mark);
  std::erase_if(logs_, [this](const auto& log) { return !position_.cursors.contains(log.first); });
  return is_complete;
}

bool Backlog::is_empty() const {
  return !position_.scan &&
         std::ranges::all_of(logs_, [](const auto& log) { return log.second.entries.empty(); });
}

std::vector<std::deque<Backlog::Entry>*> Backlog::queues() {
  std::vector<std::deque<Entry>*> out{&scanned_};
  out.reserve(logs_.size() + 1);
  for (auto& [member, log] : logs_) out.push_back(&log.entries);
  return out;
}

bool Backlog::has_room(MemberTag member) const {
  const auto log = logs_.find(member);
  if (log == logs_.end()) return true;
  std::size_t bytes = 0;
  for (const Entry& entry : log->second.entries) bytes += entry.key.size();
  return log->second.entries.size() < storage::kLogPageEntries && bytes < kMaxQueuedKeyBytes;
}

std::optional<storage::LogCursor> Backlog::listed_to(MemberTag member) const {
  const auto log = logs_.find(member);
  if (log == logs_.end() || log->second.entries.empty()) return position_.cursors.at(member);
  return log->second.entries.back().next;
}

void Backlog::add(MemberTag member, ChangesReply reply, Instant now) {
  std::deque<Entry>& entries = logs_[member].entries;
  for (storage::LogEntry& listed : reply.page.entries) {
    if (was_told(listed.key, listed.fingerprint)) continue;
    entries.push_back({std::move(listed), {}, reply.page.is_last ? now + kMaxHold : now});
  }
  if (entries.empty()) entries.emplace_back().is_done = true;
  entries.back().next = reply.page.next;
  if (reply.page.is_last) entries.back().horizon = reply.horizon;
  move_cursors();
}

std::optional<Token> Backlog::scan_from() const {
  return scan_page_ ? std::nullopt : position_.scan;
}

void Backlog::add(ScanReply page) {
  for (ScannedKey& row : page.rows) scanned_.emplace_back().key = std::move(row.key);
  page.rows.clear();
  scan_page_ = std::move(page);
}

std::optional<std::uint64_t> Backlog::last_told(ByteView key) const {
  const std::uint64_t hash = hash64(key);
  for (const auto* generation : {&told_, &told_earlier_}) {
    if (const auto found = generation->find(hash); found != generation->end()) return found->second;
  }
  return std::nullopt;
}

bool Backlog::was_told(ByteView key, std::uint64_t fingerprint) const {
  if (const auto last = last_told(key)) return *last == fingerprint;
  return std::ranges::find(position_.recent, fingerprint) != position_.recent.end();
}

void Backlog::remember(ByteView key, std::uint64_t fingerprint) {
  if (const auto last = last_told(key)) std::erase(position_.recent, *last);
  if (told_.size() >= kRememberedKeys) told_earlier_ = std::exchange(told_, {});
  told_[hash64(key)] = fingerprint;
  if (fingerprint == 0) return;  // all keys share it
  auto& recent = position_.recent;
  if (recent.size() == Position::kMaxRecent) recent.erase(recent.begin());
  recent.push_back(fingerprint);
}

// The logs take turns, which roughly keeps the order of the writes.
std::vector<Backlog::Read> Backlog::begin_round(Instant now) {
  const auto all = queues();
  std::size_t longest = 0;
  for (const auto* queue : all) longest = std::max(longest, queue->size());
  std::vector<Read> reads;
  std::unordered_set<ByteView> keys;
  for (std::size_t i = 0; i < longest; ++i) {
    for (auto* queue : all) {
      if (i >= queue->size()) continue;
      Entry& entry = (*queue)[i];
      entry.is_in_round = true;
      if (entry.is_done || entry.due > now || reads.size() == kRoundKeys) continue;
      if (keys.insert(entry.key).second) reads.push_back({entry.key});
    }
  }
  return reads;
}

bool Backlog::holds_back(const std::vector<Entry*>& entries, std::uint64_t found,
                         Instant now) const {
  if (last_told(entries.front()->key)) return false;  // then any other state is news
  return std::ranges::all_of(entries, [&](const Entry* entry) {
    return entry->fingerprint != found && entry->last_read.value_or(found) == found &&
           now < entry->hold_until;
  });
}

std::vector<FeedEvent> Backlog::end_round(std::vector<Read> reads, Instant now) {
  std::unordered_map<ByteView, std::vector<Entry*>> by_key;
  for (const Read& read : reads) by_key[read.key];
  for (auto* queue : queues()) {
    for (Entry& entry : *queue) {
      const auto found = entry.is_done ? by_key.end() : by_key.find(entry.key);
      if (found != by_key.end()) found->second.push_back(&entry);
    }
  }
  std::vector<FeedEvent> events;
  events.reserve(reads.size());
  for (Read& read : reads) {
    const std::vector<Entry*>& entries = by_key[read.key];
    if (!read.reply || entries.empty()) continue;
    ReadReply& reply = *read.reply;
    const bool is_news = !was_told(read.key, reply.fingerprint);
    const bool is_held = is_news && holds_back(entries, reply.fingerprint, now);
    for (Entry* entry : entries) {
      entry->is_done = !is_held && (entry->is_in_round || entry->fingerprint == reply.fingerprint);
      if (!is_held || !entry->is_in_round) continue;
      entry->last_read = reply.fingerprint;
      const Duration age = now - (entry->hold_until - kMaxHold);
      entry->due = std::min(entry->hold_until, now + std::max(kMinRereadPause, age));
    }
    if (!is_news || is_held) continue;
    remember(read.key, reply.fingerprint);
    events.push_back(
        {FeedEvent::Kind::Change, read.key, std::move(reply.values), std::move(reply.context)});
  }
  move_cursors();
  if (move_scan()) events.push_back({FeedEvent::Kind::Synced});
  return events;
}

// True: the scan has just ended.
bool Backlog::move_scan() {
  if (!scan_page_) return false;
  const Partitioner partitioner = scan_page_->partitioner;
  for (; !scanned_.empty() && scanned_.front().is_done; scanned_.pop_front()) {
    if (!partitioner.separator) continue;
    position_.scan = partitioner.token_of(scanned_.front().key);
    position_.scan_after = std::move(scanned_.front().key);
  }
  if (!scanned_.empty()) {
    if (!partitioner.separator) position_.scan = partitioner.token_of(scanned_.front().key);
    return false;
  }
  position_.scan = scan_page_->is_last() ? std::nullopt : std::optional(scan_page_->next);
  position_.scan_after = std::move(scan_page_->after);
  scan_page_.reset();
  return !position_.scan;
}

void Backlog::move_cursors() {
  WallTime horizon{INT64_MAX};
  for (auto& [member, cursor] : position_.cursors) {
    const auto found = logs_.find(member);
    if (found == logs_.end()) {
      horizon = {};
      continue;
    }
    Queue& log = found->second;
    for (; !log.entries.empty() && log.entries.front().is_done; log.entries.pop_front()) {
      cursor = log.entries.front().next;
      log.horizon = std::max(log.horizon, log.entries.front().horizon);
    }
    horizon = std::min(horizon, log.horizon);
  }
  position_.horizon = std::max(position_.horizon, horizon);
}

std::optional<Instant> Backlog::next_due() const {
  std::optional<Instant> due;
  for (const auto& [member, log] : logs_) {
    for (const Entry& entry : log.entries) {
      if (!entry.is_done) due = std::min(due.value_or(entry.due), entry.due);
    }
  }
  return due;
}

}  // namespace parley::replication
