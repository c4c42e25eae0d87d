// Routes: turns the head of a request to the HTTP API into the task that will answer it. Loop
// thread only. It outlives what its tasks have begun.
#pragma once

#include <kj/async.h>
#include <kj/compat/http.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "api/http/atomic_batch.h"
#include "api/http/feed_streams.h"
#include "api/http/kv_work.h"
#include "api/http/paths.h"

namespace parley::api {

// A request of which all is known but the body.
struct HttpTask {
  explicit HttpTask(Right a_right, std::string a_keyspace = {})
      : right(a_right), keyspace(std::move(a_keyspace)) {}
  Right right;
  std::string keyspace;
  std::size_t max_body = 0;
  std::string too_large = "only PUT, POST and the DELETE of one key take a body";
  std::size_t answer_bytes = 0;  // These are held while a large answer is made.
  bool writes = false;           // Its answer is sent even if there is no room for it.
  bool parses_body = true;
  bool may_be_shed = true;
  std::optional<Duration> timeout;  // It is the one that the client has asked for.
  std::function<kj::Promise<HttpReply>(Bytes)> run;
};

struct RequestLine {
  kj::HttpMethod method;
  std::string_view target;
  ApiPath path;
};

class Routes {
 public:
  // The references outlive it.
  Routes(kv::Access& access, ClusterAdmin& admin, FeedStreams& streams,
         std::function<std::size_t()> max_value_bytes)
      : access_(access),
        admin_(admin),
        work_(access, admin),
        streams_(streams),
        max_value_bytes_(std::move(max_value_bytes)) {}

  // The path takes the method. `given` has what the site has read of the headers.
  Result<HttpTask> task_of(const kv::CallerPtr& caller, const RequestLine& line,
                           const kj::HttpHeaders& headers, KvHeaders given);

 private:
  Result<HttpTask> key_task(const kv::CallerPtr& caller, Result<KvRequest> request);
  Result<HttpTask> batch_task(const kv::CallerPtr& caller, std::string_view target,
                              const KvHeaders& given);
  Result<HttpTask> atomic_task(const kv::CallerPtr& caller, Result<AtomicBatchRequest> request);
  Result<HttpTask> watch_task(const kv::CallerPtr& caller, const std::string& keyspace,
                              Result<HttpWatch> wanted);
  Result<HttpTask> list_task(const kv::CallerPtr& caller, Result<ListRequest> list,
                             bool deletes = false);
  Result<HttpTask> nodes_task(const RequestLine& line);
  Result<HttpTask> admin_task(const kv::CallerPtr& caller, const RequestLine& line);
  kj::Promise<HttpReply> write_json(KvJob job, std::string_view body);
  std::string value_limit_text() const;

  kv::Access& access_;
  ClusterAdmin& admin_;
  KvWork work_;
  FeedStreams& streams_;
  const std::function<std::size_t()> max_value_bytes_;
};

}  // namespace parley::api
