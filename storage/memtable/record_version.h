// Version: one state of one record, with its key. It never changes, and copies share it, also
// between threads.
//
// A small one lies in one piece of memory, since a request would wait for each piece in turn to
// reach the processor's caches. A large value stays in the Found that it came in, since copying it
// would cost more than that wait.
#pragma once

#include <atomic>
#include <cstdint>
#include <new>
#include <utility>

#include "base/prefetch.h"
#include "storage/store.h"

namespace parley::storage {

// A RecordKey that borrows its bytes, in the same order.
struct KeyView {
  KeyView(KeyspaceNumber its_keyspace, Token its_token, ByteView its_key)
      : keyspace(its_keyspace), token(its_token), key(its_key) {}
  KeyView(const RecordKey& whole)  // NOLINT: as a string is a view
      : KeyView(whole.keyspace, whole.token, whole.key) {}
  RecordKey copy() const { return {keyspace, token, Bytes(key)}; }
  auto operator<=>(const KeyView&) const = default;

  KeyspaceNumber keyspace;
  Token token;
  ByteView key;
};

// What sums and sizes count of a record, even if its value has rotted since. Both are 0 for a
// record that is missing or has a damage mark.
struct Stored {
  std::uint64_t digest = 0;
  std::uint32_t bytes = 0;  // of the value
  bool operator==(const Stored&) const = default;
};

class Version {
 public:
  static constexpr std::size_t kSmallBytesMost = 2_KiB;  // of a value

  Version() = default;  // none
  Version(const KeyView& key, Found found);
  // A record in a run without its value, which has rotted or was not read.
  Version(const KeyView& key, Condition condition, Stored stored);
  Version(const Version& other) noexcept : head_(other.head_) {
    if (head_ != nullptr) head_->owners.fetch_add(1, std::memory_order_relaxed);
  }
  Version(Version&& other) noexcept : head_(std::exchange(other.head_, nullptr)) {}
  Version& operator=(Version other) noexcept {
    std::swap(head_, other.head_);
    return *this;
  }
  ~Version() {
    if (head_ != nullptr) release();
  }

  explicit operator bool() const { return head_ != nullptr; }
  // The very same one, not one with equal contents.
  bool operator==(const Version&) const = default;

  KeyView key() const {
    const char* const begin = behind() + (is_large() ? sizeof(Found) : 0);
    return {head_->keyspace, head_->token, {begin, head_->key_bytes}};
  }
  Condition condition() const { return head_->condition; }
  std::uint64_t digest() const { return condition() == Condition::Sound ? head_->digest : 0; }
  Stored stored() const { return {head_->digest, head_->stored_bytes}; }
  ByteView value() const {
    return {is_large() ? large()->value.data() : behind() + head_->key_bytes, head_->value_bytes};
  }
  Found found() const { return {condition(), Bytes(value()), digest()}; }
  // The same without an allocation: a small one is copied to `buffer`, a large one is not copied.
  const Found& found(Found& buffer) const;

  // Asks for its first bytes at once, which are all of a usual record.
  void prefetch() const { parley::prefetch(head_, 4 * kCacheLineBytes); }

 private:
  // Behind it stand the key and the value, or a large one's Found and the key.
  struct Head {
    std::atomic<std::uint32_t> owners;
    KeyspaceNumber keyspace;
    Token token;
    std::uint64_t digest;
    std::uint32_t key_bytes, value_bytes, stored_bytes;
    Condition condition;
  };
  static_assert(sizeof(Head) % alignof(Found) == 0);
  bool is_large() const { return head_->value_bytes > kSmallBytesMost; }
  char* behind() const { return reinterpret_cast<char*>(head_ + 1); }
  Found* large() const { return std::launder(reinterpret_cast<Found*>(behind())); }
  void release();

  Head* head_ = nullptr;
};

}  // namespace parley::storage
