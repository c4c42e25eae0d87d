#include "replication/scan/copy_part.h"

#include <algorithm>
#include <utility>

#include "replication/version/crdt_expiry.h"
#include "replication/version/expiry.h"
#include "replication/version/serial_record.h"

namespace parley::replication {
namespace {

// Leaves the row unsure if the record cannot be read.
void describe_row(const storage::Found& found, CopyRow& row) {
  if (found.condition != storage::Condition::Sound) return;
  const auto set = VersionSet::decode(found.value);
  if (!set || !std::ranges::all_of(set->siblings(), &Sibling::is_understood)) return;
  if (set->serial() != nullptr && !set->serial()->is_settled()) return;
  const auto is_gone = [](const Sibling& one) { return one.tombstone || is_swept(one); };
  row.state = std::ranges::all_of(set->siblings(), is_gone) ? RowState::Deleted : RowState::Live;
  row.expires = last_expiry(*set);
  if (fence_of(*set) != 0) row.set = set->without_values().encode();
}

}  // namespace

PartBuilder::PartBuilder(const PartQuestion& question)
    : question_(question), slice_(question.rows_most + 1) {
  if (!question.filter.pattern.empty()) pattern_.emplace(question.filter.pattern);
}

std::size_t PartBuilder::records_wanted() {
  if (ends_soon()) return 1;
  const std::size_t wanted = std::min(slice_, pattern_ ? kMatchedMost : kSliceMost);
  slice_ = 2 * wanted;
  return wanted;
}

storage::DetailOf PartBuilder::detail_wanted() const {
  using storage::Detail;
  if (question_.detail != CopyDetail::Whole) {
    const Detail same = question_.detail == CopyDetail::State ? Detail::Summary : Detail::Digest;
    return [same](const storage::RecordKey&) { return same; };
  }
  return [last = ends_soon() && at_ ? *at_ : question_.last,
          filter = PartBuilder(question_)](const storage::RecordKey& key) {
    return key.token <= last && filter.is_wanted(key.key) ? Detail::Value : Detail::Digest;
  };
}

bool PartBuilder::is_wanted(ByteView key) const {
  return key.starts_with(question_.filter.prefix) && (!pattern_ || pattern_->matches(key));
}

bool PartBuilder::take(const storage::ListedRecord& record) {
  const Token token = record.key.token;
  const bool is_next = at_ && token != *at_;
  if (token > question_.last || (is_next && ends_soon())) {
    if (token <= question_.last) ends_before_ = token;
    return false;
  }
  at_ = token;
  if (is_wanted(record.key.key)) add(record);
  too_much_ = bytes_ > kBytesMost || part_.rows.size() > 2 * kPartRowsMost;
  return !too_much_;
}

void PartBuilder::add(const storage::ListedRecord& record) {
  constexpr std::size_t kRowBytes = 64;  // in a message, besides the bytes
  CopyRow row{record.key.key, record.found.digest, RowState::Unsure, {}};
  if (question_.detail != CopyDetail::Digest) describe_row(record.found, row);
  if (question_.lone && row.state == RowState::Deleted && row.set.empty()) return;
  if (question_.detail == CopyDetail::Whole && row.state == RowState::Live) {
    row.set = record.found.value;
  }
  bytes_ += row.key.size() + row.set.size() + kRowBytes;
  part_.rows.push_back(std::move(row));
}

Result<CopyPart> PartBuilder::finish() {
  if (too_much_) {
    return Error{ErrorCode::TooLarge, "too many keys have the same token to be listed together"};
  }
  part_.through = ends_before_ ? *ends_before_ - 1 : question_.last;
  return std::move(part_);
}

}  // namespace parley::replication
