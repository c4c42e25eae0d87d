// What all parts of an open store share. It outlives them.
#pragma once

#include <functional>
#include <memory>

#include "base/log.h"
#include "base/metric.h"
#include "runtime/loop.h"
#include "storage/sqlite/sqlite_settings.h"
#include "storage/write_request.h"

namespace parley::storage {

struct StoreContext {
  runtime::Loop& loop;
  const SqliteSettings& settings;
  const StoreOptions& options;  // valid only while the parts are constructed
  Logger log;
  MetricRegistry& metrics;
  // False once the store is gone, which any call of a completion or an observer may bring about.
  std::shared_ptr<const bool> alive;

  // --- from any thread ---
  std::function<Instant()> now;
  // Runs the task in a later turn of the loop, unless the store is gone by then.
  std::function<void(runtime::Task)> post;
  // Fail-stop. Only the first call counts.
  std::function<void(const Error&)> fatal;
  // Queues a request for the writer, in order. It is never refused, but dropped after finish().
  std::function<void(WriteRequest)> write;

  // Set only with StoreThreads::Inline: as `post`, but after the time of one batch.
  std::function<void(runtime::Task)> later;
};

}  // namespace parley::storage
