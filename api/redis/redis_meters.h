// RedisMeters: what all connections of the Redis port count and log together. Loop thread only.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/log.h"
#include "base/log_pause.h"
#include "base/metric.h"

namespace parley::api {

class RedisMeters {
 public:
  RedisMeters(MetricRegistry& metrics, const Logger& log);

  void note_command() { commands_.add(); }
  // Many client libraries swallow errors, so the node names them. `command` is from a fixed set,
  // which bounds the labels. `answer`: as it is sent.
  void note_error(std::string_view command, ByteView answer, const std::string& from, Instant now);

 private:
  const Logger log_;
  Counter commands_, errors_;
  MetricFamily<Counter> command_errors_;
  std::map<std::vector<std::string>, LogPause> pauses_;  // by command and reason, or by answer
};

// What INFO tells of the port and its process.
struct RedisPortFacts {
  const MetricRegistry& metrics;
  std::uint16_t port = 0;
  std::size_t max_connections = 0;
  Instant opened{};
  std::uint64_t accepted = 0;  // connections
  bool is_cluster = false;     // --redis-cluster
  bool is_starting = false;    // commands wait

  const char* mode() const { return is_cluster ? "cluster" : "standalone"; }
};

}  // namespace parley::api
