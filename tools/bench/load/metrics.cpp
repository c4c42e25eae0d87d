#include "tools/bench/load/metrics.h"

#include <cstdlib>
#include <sstream>

#include "tools/bench/load/dialogue.h"

namespace parley::bench {

Result<std::string> metrics_of(const Endpoint& http) {
  return ask_once(http, "GET /metrics HTTP/1.1\r\nHost: n\r\nConnection: close\r\n\r\n",
                  [](const Bytes&) { return false; });
}

double metric_in(const std::string& text, const std::string& name, const std::string& label) {
  double sum = 0;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    const bool is_named = line.starts_with(name + " ") || line.starts_with(name + "{");
    if (is_named && line.find(label) != std::string::npos)
      sum += std::strtod(line.c_str() + line.rfind(' ') + 1, nullptr);
  }
  return sum;
}

}  // namespace parley::bench
