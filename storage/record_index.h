// The records in memory by their place on the ring: found as quickly as in a hash table, and walked
// in order. Tokens are hashes, so a table of short sorted lists, one for each stretch of the token
// space, is both. It is as large as it will ever be from the start: it never has to be built anew.
//
// The order is token, keyspace, key: that of the table within a keyspace.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <tuple>
#include <vector>

#include "storage/store.h"

namespace parley::storage {

template <typename State>
class RecordIndex {
 public:
  struct Record {
    RecordKey key;
    State state;
  };
  // Where a walk is. Any change of the index ends the walk.
  struct Cursor {
    std::size_t list = 0, at = 0;
  };

  // `expected`: records. More are found a little more slowly.
  explicit RecordIndex(std::size_t expected) {
    while (std::size_t{1} << bits_ < expected / kListRecords && bits_ < kBitsMost) ++bits_;
    lists_.resize(std::size_t{1} << bits_);
  }

  std::size_t size() const { return size_; }
  Record* find(const RecordKey& key) const { return get(place_of(key, false), key); }
  // Of a key that is not there. Its address stays until it is erased.
  Record* insert(const RecordKey& key) {
    const Cursor place = place_of(key, false);
    auto& list = lists_[place.list];
    const auto at = list.begin() + static_cast<std::ptrdiff_t>(place.at);
    ++size_;
    return list.insert(at, Item{key.token, std::make_unique<Record>(Record{key, {}})})
        ->record.get();
  }

  // nullptr: the end, or none comes up to the token `last`. Without that bound, a look at one slot
  // of an index that is nearly empty would go through all lists behind it.
  Record* at(Cursor& cursor, Token last = UINT64_MAX) const {
    const std::size_t end = (last >> (64 - bits_)) + 1;
    while (cursor.list < end && cursor.at >= lists_[cursor.list].size()) {
      cursor = {cursor.list + 1, 0};
    }
    if (cursor.list >= end || lists_[cursor.list][cursor.at].token > last) return nullptr;
    return lists_[cursor.list][cursor.at].record.get();
  }
  Cursor behind(const RecordKey& key) const { return place_of(key, true); }
  // Of a key that is there; it may be the record's own.
  void erase(const RecordKey& key) {
    const Cursor place = place_of(key, false);
    auto& list = lists_[place.list];
    list.erase(list.begin() + static_cast<std::ptrdiff_t>(place.at));
    if (list.empty()) list.shrink_to_fit();
    --size_;
  }

 private:
  static constexpr std::size_t kListRecords = 4;
  static constexpr int kBitsMost = 24;
  struct Item {
    Token token;
    std::unique_ptr<Record> record;
  };

  Record* get(const Cursor& place, const RecordKey& key) const {
    const auto& list = lists_[place.list];
    if (place.at == list.size() || list[place.at].token != key.token) return nullptr;
    Record* record = list[place.at].record.get();
    return record->key == key ? record : nullptr;
  }
  // The first that does not stand before the key, or the first behind it.
  Cursor place_of(const RecordKey& key, bool behind) const {
    const std::size_t number = key.token >> (64 - bits_);
    const auto& list = lists_[number];
    const auto before = [&](const Item& item) {
      if (item.token != key.token) return item.token < key.token;
      const RecordKey& other = item.record->key;
      const auto order = std::tie(other.keyspace, other.key) <=> std::tie(key.keyspace, key.key);
      return behind ? order <= 0 : order < 0;
    };
    const auto at = std::partition_point(list.begin(), list.end(), before);
    return {number, static_cast<std::size_t>(at - list.begin())};
  }

  int bits_ = 10;
  std::vector<std::vector<Item>> lists_;
  std::size_t size_ = 0;
};

}  // namespace parley::storage
