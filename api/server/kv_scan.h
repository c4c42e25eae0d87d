// KeyValue.scan: the schema and replication's scan, one into the other.
#pragma once

#include "api/schema/parley.capnp.h"
#include "base/result.h"
#include "replication/scan/scan.h"

namespace parley::api {

inline constexpr std::size_t kScanRowsUsual = 1000, kScanRowsMost = 10'000;
// Of a page: a limit of 0 is the usual one, and a higher one than the most is the most. Keys that
// are only counted are limited by time alone.
std::size_t rows_wanted(replication::ScanWants wants, std::size_t limit);
// What a page holds in memory while it is made.
std::size_t scan_bytes_of(replication::ScanWants wants);

// Without keyspace, level and deadline. Unsupported: it wants what is not known here.
Result<replication::ScanRequest> read_scan(schema::Scan::Reader in);
void write_page(const replication::ScanReply& reply, schema::ScanPage::Builder out);
std::size_t page_bytes(const replication::ScanReply& reply);

}  // namespace parley::api
