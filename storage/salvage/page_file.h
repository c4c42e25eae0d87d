// The pages of the current database as of the last commit in its write-ahead log. It writes
// nothing, takes no lock, and needs no sound header. Throws SqliteError.
#pragma once

#include <functional>
#include <map>

#include "storage/salvage/btree_page.h"
#include "storage/salvage/data_files.h"

namespace parley::storage {

class PageFile {
 public:
  // `progress` is called after every few MiB that were read, and may be empty.
  PageFile(const DataFiles& files, std::function<void()> progress);

  PageNumber count() const { return count_; }
  // Of both files.
  std::uint64_t bytes() const { return database_bytes_ + log_bytes_; }
  // Then any page may be an older version of itself.
  bool is_log_damaged() const { return is_log_damaged_; }
  // The medium has failed to give a page, or a chain has ended early.
  bool has_unread_pages() const { return has_unread_pages_; }
  // Zeros if there is no such page, or if the medium cannot give it.
  Bytes read(PageNumber number);
  // The rest of a row. It ends early if the chain of pages does.
  Bytes read_chain(PageNumber first, std::size_t size);

 private:
  void index_log();

  const File database_, log_;
  const std::size_t database_bytes_, log_bytes_;
  const std::function<void()> progress_;
  PageNumber count_;
  std::map<PageNumber, std::size_t> in_log_;  // offsets
  std::uint64_t reads_ = 0;
  bool is_log_damaged_ = false, has_unread_pages_ = false;
};

}  // namespace parley::storage
