// GET /v1/KEYSPACE: which keys there are, a page at a time. The question and its answer. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/http/http_reply.h"
#include "api/kv/request.h"
#include "base/result.h"
#include "base/units.h"
#include "replication/scan/scan.h"

namespace parley::api {

inline constexpr const char* kNextHeader = "Parley-Next";
inline constexpr const char* kSkippedHeader = "Parley-Skipped";

// The last two are as `parley export` writes them.
enum class ListFormat : std::uint8_t { Object, JsonLines, Csv };

struct ListRequest {
  std::string keyspace;
  kv::Options options;
  replication::ScanRequest scan;  // without keyspace, level and deadline
  ListFormat format = ListFormat::Object;
  bool skips_siblings = false;  // else a CSV page is refused if one of its keys has several values
};

// NotFound, InvalidArgument: with one line that says what is wrong.
Result<ListRequest> read_list_request(std::string_view target);

// The answer to it. A page may have megabytes, so it is written in parts: each keeps the loop busy
// for one or two milliseconds, unless a single value takes longer.
class ListAnswer {
 public:
  ListAnswer(replication::ScanReply page, const ListRequest& request);
  // True: all is written, and can be taken.
  bool write_part();
  HttpReply take();

 private:
  static constexpr std::size_t kPartBytes = 128_KiB, kRowBytes = 100;

  void write_row(const replication::ScannedKey& row);

  const replication::ScanReply page_;
  const bool has_rows_;
  const ListFormat format_;
  const bool skips_siblings_;
  std::size_t at_ = 0;  // the next row
  std::size_t skipped_ = 0;
  Bytes first_skipped_;
  HttpReply reply_{200, kJsonType, ""};
};

}  // namespace parley::api
