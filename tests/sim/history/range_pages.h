// What a page of a range must look like, whatever was written. If each page passes, then the pages
// that their cursors join are in strict order, and end. Pure.
#pragma once

#include <optional>
#include <string>

#include "tests/sim/history/records.h"

namespace parley::sim {

// Whether a page that ends with the cursor `next` has to have this bare key, if the row exists.
bool page_covers(const client::Range& range, ByteView next, ByteView key);

// Fails as `stalls`. It also serves pages of range deletes.
std::optional<Violation> judge_cursor(const client::Range& range, ByteView next);
// The same, and fails as `order` or `receipt`. A page with an error passes.
std::optional<Violation> judge_page(const client::Range& range, const client::RangePage& page);

// For stories: in quotes, and without the middle of a long key.
std::string short_key(ByteView key);
std::string page_text(const client::Range& range, ByteView next);

}  // namespace parley::sim
