// Holds decided records back on their way to the writer, in order, to keep to write_rate.h. They
// count as queued writes meanwhile, which bounds them. The node's named values and the manifest do
// not come this way, so they never wait. A driver; loop only.
#pragma once

#include <deque>
#include <functional>

#include "base/metric.h"
#include "runtime/loop.h"
#include "storage/write_request.h"

namespace parley::storage {

class WriteThrottle {
 public:
  struct World {
    runtime::Loop& loop;
    // Work that waits for room on the disk is no debt, since only deletes can help it.
    std::function<double()> debt;
    std::function<void(WriteRequest&&, std::size_t bytes)> write;
  };
  WriteThrottle(World world, MetricRegistry& metrics);

  void write(WriteRequest&& request, std::size_t bytes);
  // The debt may have fallen.
  void release();
  // Lets everything through, now and from now on.
  void finish();

 private:
  struct Held {
    WriteRequest request;
    std::size_t bytes;
  };

  const World world_;
  runtime::Timer timer_;
  std::deque<Held> held_;
  double credit_ = 0;  // in bytes; a record passes unless it is negative
  Instant credited_{};
  bool is_finished_ = false;
  Counter delayed_;
  Gauge debt_;
};

}  // namespace parley::storage
