// Where a write-ahead log has the newest committed version of each page (section 4 of SQLite's file
// format). Pure.
//
// SQLite takes the first bad frame for the end of the log. But a commit is synced before the next
// frame is written. So if a commit and a frame that continues it lie behind a bad frame, no power
// cut has torn that one: the log is damaged, and what follows counts.
#pragma once

#include <map>

#include "storage/salvage/btree_page.h"

namespace parley::storage {

class LogIndex {
 public:
  static constexpr std::size_t kHeadBytes = 32, kFrameHeadBytes = 24, kSectorBytes = 512;

  explicit LogIndex(ByteView first_sector);
  // Each frame in turn.
  void add(ByteView frame, std::size_t offset);

  const std::map<PageNumber, std::size_t>& offsets() const { return offsets_; }
  // Of the database; 0: there is no commit.
  PageNumber page_count() const { return page_count_; }
  bool is_damaged() const { return is_damaged_; }

 private:
  void commit(PageNumber page_count);

  bool is_head_lost_;
  Bytes salt_;      // empty: not known
  Bytes checksum_;  // in the head before; empty: that head is lost
  bool is_behind_gap_;
  PageNumber unproven_commit_ = 0;  // the frame before, by its count of pages
  std::map<PageNumber, std::size_t> offsets_, uncommitted_;
  PageNumber page_count_ = 0;
  bool is_damaged_ = false;
};

}  // namespace parley::storage
