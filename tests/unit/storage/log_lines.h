// What a store logs, line by line.
#pragma once

#include <string>
#include <vector>

#include "base/log.h"

namespace parley {

struct Lines final : LogSink {
  bool wants(LogLevel) const override { return true; }
  void write(LogLevel level, std::string_view, std::string_view event,
             const std::vector<LogField>& fields) override {
    std::string line = (level == LogLevel::Warn ? "warn " : "") + std::string(event);
    for (const LogField& field : fields) line += " " + std::string(field.name) + "=" + field.value;
    all.push_back(line);
  }
  std::vector<std::string> all;
};

}  // namespace parley
