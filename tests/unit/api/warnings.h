// A log that keeps the names of its events, all of which must be warnings.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"
#include "tests/catch.h"

namespace parley::fake {

class Warnings final : public LogSink {
 public:
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel level, std::string_view, std::string_view event,
             const std::vector<LogField>&) override {
    CHECK(level == LogLevel::Warn);
    events.emplace_back(event);
  }
  std::vector<std::string> events;
};

}  // namespace parley::fake
