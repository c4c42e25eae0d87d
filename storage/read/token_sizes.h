// Store::largest_tokens. Where two successive segments of a run begin inside one token, all between
// them is of that token. So the heads of the runs tell of large tokens, and no block is read. Small
// runs are measured by the blocks in their indexes, and the memtable is walked.
#pragma once

#include "storage/read/listing.h"

namespace parley::storage {

std::unique_ptr<PooledRead> make_token_sizes(const ReadSources& sources, KeyspaceNumber keyspace,
                                             std::size_t count,
                                             Completion<std::vector<TokenSize>> done);

}  // namespace parley::storage
