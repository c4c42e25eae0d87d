#include "api/client/range_paging.h"

#include <algorithm>

namespace parley::client {

namespace {

// The rows and the time that are left for the pages of one call.
class PageBudget {
 public:
  PageBudget(std::uint32_t limit, Duration timeout, Instant now)
      : rows_(limit == 0 ? UINT64_MAX : limit), timeout_(timeout), start_(now) {}

  std::uint32_t page_rows() const {
    return static_cast<std::uint32_t>(std::min(rows_, kMaxPageRows));
  }
  Duration page_timeout() const { return std::min(timeout_ - elapsed_, kMaxPageTimeout); }
  void spend(std::uint64_t rows, Instant now) {
    rows_ -= std::min(rows_, rows);
    elapsed_ = now - start_;
  }
  bool has_rows() const { return rows_ > 0; }
  // A page with less time would likely fail, and its healthy node would be avoided for that.
  bool has_time() const { return page_timeout() >= std::min(timeout_, kMaxPageTimeout) / 4; }

 private:
  static constexpr std::uint64_t kMaxPageRows = 1000;
  static constexpr Duration kMaxPageTimeout = 30s;

  std::uint64_t rows_;
  const Duration timeout_;
  const Instant start_;
  Duration elapsed_{};
};

std::size_t memory_of_row(const ScannedKey& row) {
  std::size_t bytes = sizeof(row) + row.key.size() + row.context.size();
  for (const Value& one : row.values) bytes += sizeof(one) + one.value.size() + one.version.size();
  return bytes;
}

}  // namespace

RangePage read_pages(Range range, Duration timeout, const RangeSource<RangePage>& source) {
  PageBudget budget(range.limit, timeout, source.now());
  RangePage all;
  std::size_t bytes = 0;
  do {
    range.limit = budget.page_rows();
    RangePage page = source.ask(range, budget.page_timeout());
    if (page.error && !all.next.empty()) return all;
    if (page.error) {
      page.next = std::move(range.after);
      return page;
    }
    budget.spend(page.count, source.now());
    for (ScannedKey& row : page.rows) bytes += memory_of_row(all.rows.emplace_back(std::move(row)));
    all.count += page.count;
    all.skipped += page.skipped;
    all.level = std::move(page.level);
    all.next = range.after = std::move(page.next);
  } while (!all.next.empty() && budget.has_rows() && budget.has_time() && bytes < kMaxRangeBytes);
  return all;
}

RangeDeletion delete_pages(Range range, Duration timeout,
                           const RangeSource<RangeDeletion>& source) {
  PageBudget budget(range.limit, timeout, source.now());
  RangeDeletion result;
  do {
    const std::uint64_t deleted_before = result.deleted;
    const bool was_degraded = result.is_degraded;
    range.limit = budget.page_rows();
    result = source.ask(range, budget.page_timeout());
    budget.spend(result.deleted, source.now());
    result.deleted += deleted_before;
    result.is_degraded = result.is_degraded || was_degraded;
    if (result.outcome != Outcome::Ok) break;
    if (result.next.empty() || !budget.has_rows()) return result;
    range.after = result.next;
  } while (budget.has_time());

  result.next = std::move(range.after);
  if (result.outcome == Outcome::Ok) {
    result.outcome = Outcome::NotWritten;
    result.error = Error{ErrorCode::Expired, "the timeout came before the end of the range"};
  }
  if (result.deleted == 0) return result;
  result.outcome = Outcome::Unknown;
  result.connected = true;
  result.error = Error{ErrorCode::Unknown, "the range is deleted only in part: " +
                                               result.error.value_or(Error{}).message};
  return result;
}

}  // namespace parley::client
