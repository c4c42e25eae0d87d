// The records in memory by their place on the ring: found as quickly as in a hash table, and walked
// in order. Tokens are hashes, so a table of short sorted lists, one for each stretch of the token
// space, is both. It is as large as it will ever be from the start: it never has to be built anew.
//
// The order is token, keyspace, key: that of the table within a keyspace.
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
// lists, so an address or a Cursor is valid only until the next insert() or erase().
template <typename Record>
class RecordIndex {
 public:
  // Where a walk is.
  struct Cursor {
    std::size_t list = 0, at = 0;
  };

  // `expected`: records. More are found a little more slowly.
  explicit RecordIndex(std::size_t expected) {
    while (std::size_t{1} << bits_ < expected / kListRecords && bits_ < kBitsMost) ++bits_;
    lists_.resize(std::size_t{1} << bits_);
  }

  std::size_t size() const { return size_; }
  Record* find(const KeyView& key) {
    const auto same = with_token(lists_[list_of(key.token)], key.token);
    if (same.empty()) return nullptr;
    same.front().committed.prefetch();
    const auto at = std::ranges::lower_bound(same, key, {}, key_of);
    return at != same.end() && key_of(*at) == key ? &*at : nullptr;
  }
  // Nearly always one or none.
  std::span<Record> with_token(Token token) { return with_token(lists_[list_of(token)], token); }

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
    const Cursor place = behind(record.committed.key());
    auto& list = lists_[place.list];
    // A list that doubled would take as much memory as its records.
    if (list.size() == list.capacity()) list.reserve(list.size() + 1 + list.size() / 4);
    ++size_;
    return &*list.insert(list.begin() + static_cast<std::ptrdiff_t>(place.at), std::move(record));
  }
  void erase(const Record* record) {
    auto& list = lists_[list_of(record->token)];
    list.erase(list.begin() + (record - list.data()));
    if (list.empty() || list.capacity() > list.size() + 2 + list.size() / 2) list.shrink_to_fit();
    --size_;
  }

  // nullptr: the end, or none comes up to the token `last`. Without that bound, a look at one slot
  // of an index that is nearly empty would go through all lists behind it.
  const Record* at(Cursor& cursor, Token last = UINT64_MAX) const {
    const std::size_t end = list_of(last) + 1;
    while (cursor.list < end && cursor.at >= lists_[cursor.list].size()) {
      cursor = {cursor.list + 1, 0};
    }
    if (cursor.list >= end || lists_[cursor.list][cursor.at].token > last) return nullptr;
    return &lists_[cursor.list][cursor.at];
  }
  // At the first record that stands behind the key.
  Cursor behind(const KeyView& key) const {
    const auto& list = lists_[list_of(key.token)];
    const auto same = with_token(list, key.token);
    const auto at = std::ranges::upper_bound(same, key, {}, key_of);
    return {list_of(key.token), static_cast<std::size_t>(std::to_address(at) - list.data())};
  }

 private:
  static constexpr std::size_t kListRecords = 4;
  static constexpr int kBitsMost = 24;
  static constexpr int kSteps = 3;

  void prefetch_step(Token token, int step) {
    const auto& list = lists_[list_of(token)];
    if (step == 0) return parley::prefetch(&list, sizeof list);
    if (list.empty()) return;
    if (step == 1) {
      return parley::prefetch(list.data(),
                              std::min(list.size(), 2 * kListRecords) * sizeof(Record));
    }
    for (const Record& record : with_token(token)) record.committed.prefetch();
  }

  static KeyView key_of(const Record& record) { return record.committed.key(); }
  std::size_t list_of(Token token) const { return token >> (64 - bits_); }
  static auto with_token(auto& list, Token token) {
    parley::prefetch(list.data(), 1);  // while the search waits for the middle
    const auto first = std::ranges::lower_bound(list, token, {}, &Record::token);
    return std::span(first, std::ranges::upper_bound(first, list.end(), token, {}, &Record::token));
  }

  int bits_ = 10;
  std::vector<std::vector<Record>> lists_;
  std::size_t size_ = 0;
  Token expected_ = 0;
  int steps_taken_ = 0;  // for `expected_`
};

}  // namespace parley::storage
