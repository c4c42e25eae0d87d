// Client::range and Client::delete_range. They drive range_paging.h on the caller's thread.
#include "api/client/client_thread.h"
#include "api/client/range_paging.h"

namespace parley::client {

namespace {

Instant paging_clock() { return Instant(std::chrono::steady_clock::now().time_since_epoch()); }

}  // namespace

template <typename Page, typename Options, typename MakeCall>
Page Client::Thread::range_page(const Range& range, Options options, Duration limit,
                                MakeCall make_call) {
  // A single replica may lack rows, so it lists those to delete only if the call itself says so.
  const std::string& level = options_.write_level;
  const bool is_too_low =
      std::is_same_v<Page, RangeDeletion> && (level == "one" || level == "any" || level == "1");
  Status valid = is_too_low ? normalise_level(options.level) : resolve_levels(options);
  if (valid.ok()) valid = check_size(message_bytes(range));
  if (valid.ok() && !enter(1)) valid = too_many();
  if (!valid) return {.error = valid.error(), .level = options.level};
  Answer<Page> answer;
  on_thread([range, options, limit, make_call, done = leaving(1, answer.slot())](ClientCore& core) {
    core.run(make_call(range, options, limit, done));
  });
  return answer.wait();
}

RangePage Client::range(Range range, ReadOptions options) {
  const Duration timeout = thread_->timeout(options.timeout);
  auto ask = [this, options = std::move(options)](const Range& page, Duration limit) {
    return thread_->range_page<RangePage>(page, options, limit, range_call);
  };
  return read_pages(std::move(range), timeout, {paging_clock, std::move(ask)});
}

RangeDeletion Client::delete_range(Range range, WriteOptions options) {
  const Duration timeout = thread_->timeout(options.timeout);
  auto ask = [this, options = std::move(options)](const Range& page, Duration limit) {
    return thread_->range_page<RangeDeletion>(page, options, limit, delete_range_call);
  };
  return delete_pages(std::move(range), timeout, {paging_clock, std::move(ask)});
}

}  // namespace parley::client
