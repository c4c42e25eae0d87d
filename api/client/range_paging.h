// How Client::range and Client::delete_range join pages into one result. A node may end a page
// early, such as in a run of tombstones, so a short page is not the end. Pure.
#pragma once

#include <functional>

#include "api/schema/requests.h"

namespace parley::client {

// A read asks for no further page once its rows take this much memory.
inline constexpr std::size_t kMaxRangeBytes = 16_MiB;

template <typename Page>
struct RangeSource {
  std::function<Instant()> now;
  std::function<Page(const Range& range, Duration timeout)> ask;
};

// If a later page fails, the result ends before it, and the next call meets the error.
RangePage read_pages(Range range, Duration timeout, const RangeSource<RangePage>& source);
RangeDeletion delete_pages(Range range, Duration timeout, const RangeSource<RangeDeletion>& source);

}  // namespace parley::client
