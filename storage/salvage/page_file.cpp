#include "storage/salvage/page_file.h"

#include <utility>

#include "storage/salvage/log_index.h"
#include "storage/sqlite/sqlite_schema.h"

namespace parley::storage {
namespace {

constexpr std::uint64_t kPagesBetweenReports = 512;

}  // namespace

PageFile::PageFile(const DataFiles& files, std::function<void()> progress)
    : database_(files.open(files.current())),
      log_(files.open(files.current() + "-wal")),
      database_bytes_(database_.size()),
      log_bytes_(log_.size()),
      progress_(std::move(progress)),
      count_(static_cast<PageNumber>(database_bytes_ / kPageBytes)) {
  if (log_bytes_ > LogIndex::kSectorBytes) index_log();
}

void PageFile::index_log() {
  Bytes head(LogIndex::kSectorBytes, '\0'), frame(LogIndex::kFrameHeadBytes + kPageBytes, '\0');
  bool is_readable = log_.try_read(0, head);
  LogIndex index(head);
  for (auto at = LogIndex::kHeadBytes; at + frame.size() <= log_bytes_; at += frame.size()) {
    is_readable = log_.try_read(at, frame) && is_readable;
    index.add(frame, at);
  }
  in_log_ = index.offsets();
  if (index.page_count() != 0) count_ = index.page_count();
  is_log_damaged_ = !is_readable || index.is_damaged();
}

Bytes PageFile::read(PageNumber number) {
  if (++reads_ % kPagesBetweenReports == 0 && progress_) progress_();
  Bytes page(kPageBytes, '\0');
  if (number == 0 || number > count_) return page;
  if (const auto logged = in_log_.find(number); logged != in_log_.end()) {
    has_unread_pages_ |= !log_.try_read(logged->second, page);
  } else if (number * page.size() <= database_bytes_) {
    has_unread_pages_ |= !database_.try_read((number - 1) * page.size(), page);
  }
  return page;
}

Bytes PageFile::read_chain(PageNumber first, std::size_t size) {
  Bytes out;
  for (PageNumber next = first; next != 0 && next <= count_ && out.size() < size;) {
    const Bytes page = read(next);
    out.append(page, 4, size - out.size());
    next = number_at(page, 0);
  }
  has_unread_pages_ |= out.size() < size;
  return out;
}

}  // namespace parley::storage
