// Reads the key and the digest of every row of `records`. That is most of the time of a start, so
// two threads do it: one from each end of the table, until they meet.
//
// Neither compares keys for their order, and neither searches. So a key that has rotted, and is out
// of order now, cannot hide other rows. More threads would have to search for their first row.
#pragma once

#include <functional>

#include "storage/record_version.h"
#include "storage/sqlite_statement.h"

namespace parley::storage {

using SeeRow = std::function<void(const KeyView& key, std::uint64_t digest)>;

// Reads with `forward` in this thread. With `backward`, if there is one, it reads in a second
// thread. Nobody may write meanwhile. The threads take turns to call `see` for a batch of rows, and
// an exception from it ends the process. Throws SqliteError.
void walk_table(const Connection& forward, const Connection* backward, const SeeRow& see);

}  // namespace parley::storage
