#include "api/redis/scan_cursors.h"

namespace parley::api {
namespace {

constexpr int kBitsLeftOut = 11;

Token bits_below_cursor(const Partitioner& partitioner) {
  return (Token{1} << (kBitsLeftOut + (partitioner.separator ? 1 : 0))) - 1;
}

std::string shared_cursor_name(const std::pair<std::string, std::uint64_t>& name) {
  return name.first + " " + std::to_string(name.second);
}

}  // namespace

std::uint64_t ScanCursors::of_token(const Partitioner& partitioner, Token token) {
  return (token & ~bits_below_cursor(partitioner)) >> kBitsLeftOut;
}

Token ScanCursors::last_alike(const Partitioner& partitioner, Token token) {
  return token | bits_below_cursor(partitioner);
}

// The cursor is a hash, since a counter would name another key on another node, or after a restart.
std::uint64_t ScanCursors::remember(const std::string& keyspace, const Bytes& key) {
  const Name name{keyspace, hash64(key) >> kBitsLeftOut | 1};
  if (shared_ != nullptr) {
    shared_->put(shared_cursor_name(name), key);
    return name.second;
  }
  if (const auto old = by_name_.find(name); old != by_name_.end()) forget(old->second);
  while (!keys_.empty() && (keys_.size() >= kMaxKeys || bytes_ + key.size() > kMaxBytes))
    forget(keys_.begin());
  by_name_[name] = keys_.emplace(keys_.end(), name, key);
  bytes_ += key.size();
  return name.second;
}

Result<ScanCursors::Position> ScanCursors::find(const std::string& keyspace,
                                                const Partitioner& partitioner,
                                                std::uint64_t cursor) const {
  if (cursor >> (64 - kBitsLeftOut) != 0) return invalid("invalid cursor");
  if (!partitioner.separator || cursor % 2 == 0) return Position{cursor << kBitsLeftOut};
  const auto key = key_of({keyspace, cursor});
  if (!key) {
    return invalid(
        "invalid cursor: inside a large partition, only the node that gave a cursor knows it, and "
        "not for ever: start over at 0, or use PARLEY.EXPORT");
  }
  return Position{partitioner.token_of(*key), *key};
}

std::optional<Bytes> ScanCursors::key_of(const Name& name) const {
  if (shared_ != nullptr) return shared_->get(shared_cursor_name(name));
  const auto found = by_name_.find(name);
  return found == by_name_.end() ? std::nullopt : std::optional(found->second->second);
}

void ScanCursors::forget(Keys::iterator key) {
  bytes_ -= key->second.size();
  by_name_.erase(key->first);
  keys_.erase(key);
}

}  // namespace parley::api
