// A get or a page of a scan that may fall back to a lower level. It does so when its own level
// fails, or has not answered in half of the time. In that case both reads go on, and the first
// success counts, so a fallback never takes time from the level that was asked for.
#pragma once

#include <functional>

#include "replication/requests.h"
#include "replication/scan/scan.h"
#include "runtime/loop.h"

namespace parley::api::kv {

// InvalidArgument if `fallback` demands more than `level` does in the centre `at`.
Status check_fallback(const replication::Level& level, const replication::Level& fallback,
                      const membership::Distribution& copies, ring::DcId at);

bool needs_one_replica(const replication::Level& level);

using ReadDone = std::function<void(replication::ReadReply)>;
// `read` must answer in a later turn.
void read_with_fallback(runtime::Loop& loop,
                        std::function<void(replication::ReadRequest, ReadDone)> read,
                        replication::ReadRequest request, replication::Level fallback,
                        ReadDone done);

using ScanDone = std::function<void(replication::ScanReply)>;
// The same, but the only failure after which it falls back is that too few replicas answer.
void scan_with_fallback(runtime::Loop& loop,
                        std::function<void(replication::ScanRequest, ScanDone)> scan,
                        replication::ScanRequest request, replication::Level fallback,
                        ScanDone done);

}  // namespace parley::api::kv
