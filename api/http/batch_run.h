// Carries out the requests of a batch, some at a time. A driver over KvWork; loop thread only.
#pragma once

#include <kj/async.h>

#include <cstddef>
#include <functional>

#include "api/http/batch.h"
#include "api/http/kv_work.h"

namespace parley::api {

struct BatchTerms {
  KvWork& work;  // outlives the run
  kv::CallerPtr caller;
  std::size_t value_bytes_most = 0;
  // Told of each write that was begun.
  std::function<void(const Bytes& key, const replication::WriteReply&)> wrote = {};
  // Told of each answer, in the order of the requests.
  std::function<void(const HttpReply&)> answered = {};
};

// A write and the other requests on its key follow each other. None begins after the total timeout,
// which is `serve.max_timeout` at most.
kj::Promise<HttpReply> run_batch(BatchTerms terms, BatchBody body);

}  // namespace parley::api
