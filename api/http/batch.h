// Many requests of the HTTP API in one. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "api/http/http_reply.h"
#include "api/http/kv_request.h"
#include "api/json/result_json.h"
#include "api/rows/formats.h"

namespace parley::api {

inline constexpr std::size_t kRequestsMost = 1000;
inline constexpr std::size_t kBatchBytesMost =
    kMaxImportBytes;  // of the request, and of the answers

// "default" of "/v1/default?level=one"; nullopt: the target is none of a batch.
std::optional<std::string_view> batch_keyspace(std::string_view target);

struct BatchItem {
  Result<KvRequest> request;
  Bytes value;
  std::size_t line = 0;            // where it begins in a file, from 1 on
  bool keeps_other_value = false;  // It is a row of an import, and nothing says what it replaces.
  std::string conflict = {};       // why it is not written: an earlier row has its key
};
struct BatchBody {
  std::vector<BatchItem> items;
  std::size_t unpacked_bytes = 0;  // by how much the text is larger than what was sent
  std::optional<Duration> total_timeout = {};
};
struct BatchSource {
  std::string content_type = {};  // tells the format, unless a parameter does
  bool is_redis = false;
  std::optional<std::string> retry_age = {};  // It holds for the items with an op-id and no age.
};
// `target`: its parameters hold for all items. InvalidArgument: nothing of it is to be done.
Result<BatchBody> read_batch(std::string_view target, std::string_view body,
                             const BatchSource& source = {});

class BatchReply {
 public:
  // Past the bound of bytes what was read is left out, and to ask for it again is told instead.
  void add(const HttpReply& answer, bool was_read, std::size_t line = 0);
  std::size_t size() const { return text_.size(); }
  bool is_full() const { return size() >= kBatchBytesMost; }
  static HttpReply left_out();
  HttpReply take();

 private:
  std::string text_ = "{\"answers\":[";
  std::size_t count_ = 0;
};

}  // namespace parley::api
