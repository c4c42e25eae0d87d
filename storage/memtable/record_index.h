// The records in memory by their place on the ring: found as quickly as in a hash table, and walked
// in order. Tokens are hashes, so a table of short sorted lists, one for each *bucket* of the token
// space, is both. It is as large as it will ever be from the start: it never has to be built anew.
// Any number of keys may share a token, so a bucket whose list grows long gets further lists.
//
// The order is token, keyspace, key: that of the runs within a keyspace.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/prefetch.h"
#include "storage/memtable/record_version.h"

namespace parley::storage {

// A `Record` has a `token`, and a Version `committed`, which tells its key. Records lie in their
// lists, so an address is valid only until the next insert() or erase(). A Cursor is then still
// safe to use, but may be some records off.
template <typename Record>
class RecordIndex {
 public:
  // Where a walk is. It goes on with `++at`.
  struct Cursor {
    std::size_t bucket = 0, list = 0, at = 0;
  };

  // `expected`: records. More are found a little more slowly.
  explicit RecordIndex(std::size_t expected) {
    while (std::size_t{1} << bits_ < expected / kListRecords && bits_ < kMaxBits) ++bits_;
    buckets_.resize(std::size_t{1} << bits_);
  }

  std::size_t size() const { return size_; }
  Record* find(const KeyView& key) {
    Bucket& bucket = buckets_[bucket_of(key.token)];
    const auto same = with_token(bucket[bucket.list_of(key)], key.token);
    if (same.empty()) return nullptr;
    same.front().committed.prefetch();
    const auto at = std::ranges::lower_bound(same, key, {}, key_of);
    return at != same.end() && key_of(*at) == key ? &*at : nullptr;
  }

  // For those who are about to find several. The way to a record has three steps, each of which may
  // wait for memory: here the waits of all overlap.
  void prefetch(std::span<const Token> tokens) {
    for (int step = 0; step < kSteps; ++step) {
      for (const Token token : tokens) prefetch_step(token, step);
    }
  }
  // For those who are about to find one, and have other work first: each call takes the next step.
  void expect(Token token) {
    if (std::exchange(expected_, token) != token) steps_taken_ = 0;
    if (steps_taken_ < kSteps) prefetch_step(token, steps_taken_++);
  }

  // Of a key that is not there.
  Record* insert(Record record) {
    Cursor place = behind(key_of(record));
    Bucket& bucket = buckets_[place.bucket];
    if (bucket[place.list].size() >= kMaxListRecords) {
      bucket.split(place.list);
      place = behind(key_of(record));
    }
    List& list = bucket[place.list];
    // A list that doubled would take as much memory as its records.
    if (list.size() == list.capacity()) list.reserve(list.size() + 1 + list.size() / 4);
    ++size_;
    return &*list.insert(nth(list, place.at), std::move(record));
  }
  void erase(const Record* record) {
    Bucket& bucket = buckets_[bucket_of(record->token)];
    const std::size_t number = bucket.list_of(key_of(*record));
    List& list = bucket[number];
    list.erase(list.begin() + (record - list.data()));
    if (list.empty() || list.capacity() > list.size() + 2 + list.size() / 2) list.shrink_to_fit();
    if (list.empty() && number > 0) bucket.remove(number);
    --size_;
  }

  // nullptr: the end, or none comes up to the token `last`. Without that bound, a look at one slot
  // of an index that is nearly empty would go through all buckets behind it.
  const Record* at(Cursor& cursor, Token last = UINT64_MAX) const {
    for (const std::size_t end = bucket_of(last); cursor.bucket <= end;) {
      const Bucket& bucket = buckets_[cursor.bucket];
      for (; cursor.list < bucket.lists(); ++cursor.list, cursor.at = 0) {
        const List& list = bucket[cursor.list];
        if (cursor.at >= list.size()) continue;
        return list[cursor.at].token <= last ? &list[cursor.at] : nullptr;
      }
      cursor = {cursor.bucket + 1};
    }
    return nullptr;
  }
  // Moves the cursor to the record before it. nullptr: its bucket has none.
  const Record* step_back(Cursor& cursor) const {
    const Bucket& bucket = buckets_[cursor.bucket];
    while (cursor.at == 0) {
      if (cursor.list == 0) return nullptr;
      cursor.at = bucket[--cursor.list].size();
    }
    return &bucket[cursor.list][--cursor.at];
  }
  // As at(), but round and round, in an index that is not empty.
  Record* at_cyclic(Cursor& cursor) {
    while (at(cursor) == nullptr) cursor = {};
    return &buckets_[cursor.bucket][cursor.list][cursor.at];
  }
  // At the first record that stands behind the key.
  Cursor behind(const KeyView& key) const {
    const Bucket& bucket = buckets_[bucket_of(key.token)];
    const std::size_t number = bucket.list_of(key);
    const auto same = with_token(bucket[number], key.token);
    const auto at = std::ranges::upper_bound(same, key, {}, key_of);
    return {bucket_of(key.token), number,
            static_cast<std::size_t>(std::to_address(at) - bucket[number].data())};
  }

 private:
  static constexpr std::size_t kListRecords = 4, kMaxListRecords = 256;
  static constexpr int kMaxBits = 24;
  static constexpr int kSteps = 3;

  using List = std::vector<Record>;
  class Bucket {
   public:
    std::size_t lists() const { return more_ == nullptr ? 1 : 1 + more_->size(); }
    List& operator[](std::size_t list) { return list == 0 ? first_ : (*more_)[list - 1]; }
    const List& operator[](std::size_t list) const {
      return list == 0 ? first_ : (*more_)[list - 1];
    }
    std::size_t list_of(const KeyView& key) const {
      if (more_ == nullptr) return 0;
      const auto later = std::ranges::partition_point(*more_, [&key](const List& list) {
        const Record& front = list.front();
        return front.token == key.token ? key_of(front) <= key : front.token < key.token;
      });
      return static_cast<std::size_t>(later - more_->begin());
    }
    void split(std::size_t number) {
      List& list = (*this)[number];
      const auto middle = nth(list, list.size() / 2);
      List upper(std::make_move_iterator(middle), std::make_move_iterator(list.end()));
      list.erase(middle, list.end());
      list.shrink_to_fit();
      if (more_ == nullptr) more_ = std::make_unique<std::vector<List>>();
      more_->insert(nth(*more_, number), std::move(upper));
    }
    void remove(std::size_t number) {
      more_->erase(nth(*more_, number - 1));
      if (more_->empty()) more_.reset();
    }

   private:
    List first_;
    std::unique_ptr<std::vector<List>> more_;  // none of them is empty
  };

  void prefetch_step(Token token, int step) {
    const Bucket& bucket = buckets_[bucket_of(token)];
    if (step == 0) return parley::prefetch(&bucket, sizeof bucket);
    const List& list = bucket[0];
    if (list.empty()) return;
    if (step == 1) {
      return parley::prefetch(list.data(),
                              std::min(list.size(), 2 * kListRecords) * sizeof(Record));
    }
    if (const auto same = with_token(list, token); !same.empty()) same.front().committed.prefetch();
  }

  static KeyView key_of(const Record& record) { return record.committed.key(); }
  static auto nth(auto& all, std::size_t n) { return all.begin() + static_cast<std::ptrdiff_t>(n); }
  std::size_t bucket_of(Token token) const { return token >> (64 - bits_); }
  static auto with_token(auto& list, Token token) {
    parley::prefetch(list.data(), 1);  // while the search waits for the middle
    const auto first = std::ranges::lower_bound(list, token, {}, &Record::token);
    return std::span(first, std::ranges::upper_bound(first, list.end(), token, {}, &Record::token));
  }

  int bits_ = 6;
  std::vector<Bucket> buckets_;
  std::size_t size_ = 0;
  Token expected_ = 0;
  int steps_taken_ = 0;  // for `expected_`
};

}  // namespace parley::storage
