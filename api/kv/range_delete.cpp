#include "api/kv/range_delete.h"

#include <utility>

namespace parley::api::kv {

using replication::Outcome;

RangeDelete::RangeDelete(replication::ScanReply page, Instant begun, Instant deadline)
    : page_(std::move(page)),
      begun_(begun),
      deadline_(deadline),
      has_stopped_(page_.error.has_value()),
      error_(page_.error) {}

std::optional<Write> RangeDelete::next(Instant now) {
  const Duration timeout = deadline_ - begun_;
  if (sent_ == page_.rows.size() || open_ == kMaxOpen) return std::nullopt;
  if (sent_ == 0 && deadline_ - now < timeout / 8)
    fail({ErrorCode::Unavailable, "nothing was deleted, as the listing left no time"});
  // The last deletes need time to end. The first ones always begin, so that the page advances.
  if (has_stopped_ || (sent_ >= kMaxOpen && now - begun_ >= timeout / 4)) return std::nullopt;
  replication::ScannedKey& row = page_.rows[sent_++];
  ++open_;
  return Write{.key = row.key, .context = std::move(row.context), .is_serial = row.is_serial};
}

void RangeDelete::answered(const replication::WriteReply& reply) {
  --open_;
  if (reply.outcome == Outcome::Ok) {
    ++deleted_;
    return;
  }
  // A serial row outside its home is refused each time, and must not shield the rows behind it.
  if (reply.outcome == Outcome::NotWritten && reply.error &&
      reply.error->code == ErrorCode::Refused) {
    if (!error_) error_ = reply.error;
    return;
  }
  has_unknown_ = has_unknown_ || reply.outcome == Outcome::Unknown;
  fail(reply.error.value_or(Error{ErrorCode::Unavailable, "a delete failed"}));
}

void RangeDelete::fail(Error error) {
  has_stopped_ = true;
  if (!error_) error_ = std::move(error);
}

RangeDeleted RangeDelete::result() const {
  if (!error_) {
    const bool is_whole = sent_ == page_.rows.size();
    return {Outcome::Ok, std::nullopt, deleted_,
            is_whole ? page_.after : page_.rows[sent_ - 1].key};
  }
  if (deleted_ == 0 && !has_unknown_) return {Outcome::NotWritten, error_};
  const std::string text = std::to_string(deleted_) + " of " + std::to_string(page_.rows.size()) +
                           " listed rows are deleted" + (has_unknown_ ? ", and more may be" : "") +
                           "; a repeat lists the range anew: " + error_->message;
  return {Outcome::Unknown, Error{ErrorCode::Unknown, text, error_->retry_after_ms}, deleted_};
}

}  // namespace parley::api::kv
