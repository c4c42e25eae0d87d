#include "api/http/paths.h"

#include "api/http/atomic_batch.h"
#include "api/http/batch.h"
#include "api/http/feed_streams.h"
#include "api/http/kv_reply.h"
#include "api/http/query.h"
#include "api/http/range_request.h"

namespace parley::api {

std::optional<std::string> keyspace_before(std::string_view suffix, std::string_view target) {
  const auto segment = batch_keyspace(target);
  if (!segment) return std::nullopt;
  const auto name = uri_decoded(*segment);
  if (!name || name->size() <= suffix.size() || !name->ends_with(suffix)) return std::nullopt;
  return name->substr(0, name->size() - suffix.size());
}

std::string methods_of(std::string_view target) {
  if (target.substr(0, target.find('?')) == kStatusPath) return "GET, HEAD";
  if (!batch_keyspace(target)) return "GET, HEAD, POST, PUT, DELETE, PATCH";
  if (keyspace_before(kAtomicBatchSuffix, target)) return "POST";
  if (keyspace_before(kRangeSuffix, target)) return "GET, HEAD, DELETE";
  return keyspace_before(kWatchSuffix, target) ? "GET" : "GET, HEAD, POST";
}

HttpReply wrong_method(const std::string& taken) {
  HttpReply reply = refusal_reply({ErrorCode::Unsupported, "this path takes only " + taken}, true);
  reply.status = 405;
  reply.headers.emplace_back("Allow", taken);
  return reply;
}

}  // namespace parley::api
