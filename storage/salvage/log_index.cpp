#include "storage/salvage/log_index.h"

#include <initializer_list>
#include <utility>

#include "base/codec.h"

namespace parley::storage {
namespace {

bool has_log_checksum(ByteView before, std::initializer_list<ByteView> parts, ByteView stored) {
  std::uint32_t first = number_at(before, 0), second = number_at(before, 4);
  for (const ByteView part : parts) {
    for (ByteReader in(part); in.left() > 0;) {
      first += in.number<std::uint32_t>() + second;
      second += in.number<std::uint32_t>() + first;
    }
  }
  return first == number_at(stored, 0) && second == number_at(stored, 4);
}

}  // namespace

LogIndex::LogIndex(ByteView first_sector)
    : is_head_lost_(first_sector.find_first_not_of('\0') == ByteView::npos),
      is_behind_gap_(is_head_lost_) {
  if (first_sector.find_first_not_of('\0') >= 32) return;  // lost, or erased for want of room
  if (!has_log_checksum({}, {first_sector.substr(0, 24)}, first_sector.substr(24))) {
    is_head_lost_ = is_behind_gap_ = true;
    return;
  }
  salt_ = first_sector.substr(16, 8);
  checksum_ = first_sector.substr(24, 8);
}

void LogIndex::add(ByteView frame, std::size_t offset) {
  const PageNumber page = number_at(frame, 0), page_count = number_at(frame, 4);
  const ByteView salt = frame.substr(8, 8), checksum = frame.substr(16, 8);
  // The head of the first frame shares a sector with that of the log, so the second one decides.
  const bool is_early = offset < 2 * frame.size();
  if (is_head_lost_ && page != 0 && salt != salt_ && (salt_.empty() || is_early)) {
    salt_ = salt;
    checksum_.clear();
    uncommitted_.clear();
    unproven_commit_ = 0;
  }
  const bool has_head = salt == salt_ && page != 0;
  const Bytes before = std::exchange(checksum_, has_head ? checksum : ByteView());
  const PageNumber unproven = std::exchange(unproven_commit_, 0);
  // Right behind a lost head nothing can be checked.
  if (!has_head ||
      (!before.empty() &&
       !has_log_checksum(before, {frame.substr(0, 8), frame.substr(kFrameHeadBytes)}, checksum))) {
    is_behind_gap_ = true;
    return;
  }
  if (unproven != 0) {
    is_damaged_ = true;
    is_behind_gap_ = false;
    commit(unproven);
  }
  uncommitted_[page] = offset + kFrameHeadBytes;
  if (is_behind_gap_) {
    unproven_commit_ = page_count;
  } else if (page_count != 0) {
    commit(page_count);
  }
}

void LogIndex::commit(PageNumber page_count) {
  page_count_ = page_count;
  for (const auto& [page, offset] : std::exchange(uncommitted_, {})) offsets_[page] = offset;
}

}  // namespace parley::storage
