// Many requests of the HTTP API in one. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "api/http/http_reply.h"
#include "api/http/kv_request.h"
#include "api/json/result_json.h"

namespace parley::api {

inline constexpr std::size_t kRequestsMost = 1000;
inline constexpr std::size_t kBatchBytesMost = 8 << 20;  // of the request, and of the answers

// "default" of "/v1/default?level=one"; nullopt: the target is none of a batch.
std::optional<std::string_view> batch_keyspace(std::string_view target);

struct BatchItem {
  Result<KvRequest> request;
  Bytes value;
  std::size_t line = 0;  // where it begins in JSON Lines or CSV, from 1 on
};
// `target`: its parameters hold for all items. InvalidArgument: nothing of it is to be done.
Result<std::vector<BatchItem>> read_batch(std::string_view target, std::string_view body);

class BatchReply {
 public:
  // Past the bound of bytes what was read is left out, and to ask for it again is told instead.
  void add(const HttpReply& answer, bool was_read, std::size_t line = 0);
  bool is_full() const { return text_.size() >= kBatchBytesMost; }
  HttpReply take();

 private:
  std::string text_ = "{\"answers\":[";
  std::size_t count_ = 0;
};

}  // namespace parley::api
