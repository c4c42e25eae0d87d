// IntervalScan: the pages by which a backup reads an interval of keys. Pure.
//
// A scan can begin behind a key of a partition, but its end is a token. So the last page may have
// rows beyond the interval, and no further one is asked for, however large their partition is.
#pragma once

#include <algorithm>
#include <optional>

#include "api/schema/admin_rows.h"
#include "api/schema/requests.h"
#include "base/partitioner.h"

namespace parley::cli::backup {

class IntervalScan {
 public:
  // `options` lacks only the bounds and the limit. About `expected` rows will come.
  IntervalScan(client::ScanOptions options, client::KeyInterval keys, Partitioner partitioner,
               std::uint64_t expected)
      : keys_(std::move(keys)), partitioner_(partitioner), options_(std::move(options)) {
    options_.from = keys_.after.token;
    options_.after = partitioner_.separator ? keys_.after.key : Bytes();
    options_.before = keys_.last_token() + 1;
    // The limit also bounds the rows that come from beyond the interval.
    options_.limit =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(expected + 16, kMaxPageKeys));
  }

  const client::ScanOptions& next_page() const { return options_; }

  // nullopt: the row is outside the interval.
  std::optional<client::KeyBound> position_of(const client::ScannedKey& row) const {
    client::KeyBound key{partitioner_.token_of(row.key), row.key};
    return keys_.contains(key) ? std::optional(std::move(key)) : std::nullopt;
  }

  // False: that page was the last.
  bool advance(const client::ScanPage& page) {
    if (page.is_last()) return false;
    if (!keys_.ends_ring() && client::KeyBound{page.next, page.after} >= keys_.last) return false;
    options_.from = page.next;
    options_.after = page.after;
    options_.limit =
        keys_.last.key.empty() ? kMaxPageKeys : std::min(2 * options_.limit, kMaxPageKeys);
    return true;
  }

 private:
  static constexpr std::uint32_t kMaxPageKeys = 1000;

  const client::KeyInterval keys_;
  const Partitioner partitioner_;
  client::ScanOptions options_;
};

}  // namespace parley::cli::backup
