// The two ends of a store, as its threads and the tasks that they post have to know them: it may
// have failed, after which nothing is promised any more, and it may be gone.
#pragma once

#include <atomic>
#include <chrono>
#include <utility>

#include "storage/store_context.h"

namespace parley::storage {

class StoreLife {
 public:
  // `fatal` is called on the loop.
  StoreLife(runtime::Loop& loop, SqliteSettings settings, const StoreOptions& options, Logger log,
            MetricRegistry& metrics, std::function<void(const Error&)> fatal,
            std::function<void(WriteRequest)> write)
      : settings_(std::move(settings)), context_{loop, settings_, options, log, metrics, alive_,
                                                 {},   {},        {},      {},  {}} {
    context_.now = [] { return Instant{std::chrono::steady_clock::now().time_since_epoch()}; };
    context_.post = [this](runtime::Task task) { context_.loop.post(if_alive(std::move(task))); };
    context_.fatal = [this, fatal = std::move(fatal)](const Error& error) {
      if (!has_failed_.exchange(true) && fatal) context_.post([fatal, error] { fatal(error); });
    };
    context_.write = [this, write = std::move(write)](WriteRequest request) {
      if (!has_failed_) write(std::move(request));
    };
    if (settings_.threads == StoreThreads::Real) return;
    context_.now = [&loop] { return loop.now(); };
    context_.later = [this, &loop](runtime::Task task) {
      if (!settings_.batch_time) return context_.post(std::move(task));
      loop.start_timer(loop.now() + settings_.batch_time(), if_alive(std::move(task)));
    };
  }
  ~StoreLife() { *alive_ = false; }

  const StoreContext& context() const { return context_; }
  const std::atomic<bool>& has_failed() const { return has_failed_; }

 private:
  runtime::Task if_alive(runtime::Task task) const {
    return [alive = alive_, task = std::move(task)] {
      if (*alive) task();
    };
  }

  const SqliteSettings settings_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::atomic<bool> has_failed_{false};
  StoreContext context_;
};

}  // namespace parley::storage
