// GET /v1/KEYSPACE: which keys there are, a page at a time. The question and its answer. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/http/http_reply.h"
#include "api/kv/request.h"
#include "api/rows/row_writer.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/scan/scan.h"

namespace parley::api {

inline constexpr const char* kNextHeader = "Parley-Next";
inline constexpr const char* kSkippedHeader = "Parley-Skipped";
inline constexpr const char* kWarningHeader = "Parley-Warning";

struct ListRequest {
  std::string keyspace;
  kv::Options options;
  replication::ScanRequest scan;  // without keyspace, level and deadline
  // What the page falls back to. Only a request whose client has named no level has one.
  std::optional<replication::Level> or_level;
  std::optional<RowFormat> format;  // as `parley export` writes it; nullopt: one JSON object
  bool spreadsheet = false, is_exact = false;
  bool with_expiry = false, with_types = false;
  bool with_versions = false;   // The values of a row are as in the answer to a get.
  bool skips_siblings = false;  // else a CSV page is refused if one of its keys has several values
};

// It sets `from` and `after`. The latter is nullopt for a bare number other than 0.
Status read_scan_cursor(std::string_view text, replication::ScanRequest& out);
// NotFound, InvalidArgument: with one line that says what is wrong.
Result<ListRequest> read_list_request(std::string_view target);

// The answer to it, or to a range read. A page may have megabytes, so it is written in parts: each
// keeps the loop busy for one or two milliseconds, unless a single value takes longer.
class ListAnswer {
 public:
  ListAnswer(replication::ScanReply page, const ListRequest& request);
  // True: all is written, and can be taken.
  bool write_part();
  HttpReply take();

 private:
  static constexpr std::size_t kPartBytes = 128_KiB, kRowBytes = 100;

  void write_row(const replication::ScannedKey& row);
  bool ends_before(const std::string& line);

  replication::ScanReply page_;
  const bool is_range_;
  const bool has_rows_;
  const bool is_object_;
  const bool has_versions_;
  RowWriter writer_;
  const bool skips_siblings_;
  std::size_t at_ = 0;  // the next row
  std::size_t skipped_ = 0;
  Bytes first_skipped_;
  Bytes expiring_;  // a key for whose expiry the table has no column
  Bytes typed_;     // the same for its type
  HttpReply reply_{200, kJsonType, ""};
};

}  // namespace parley::api
