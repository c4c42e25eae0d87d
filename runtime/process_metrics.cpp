#include "runtime/process_metrics.h"

#include <sys/resource.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>

namespace parley::runtime {
namespace {

// Of /proc/self/stat, as proc(5) counts them, from 3 on; 0 when it cannot be read.
double stat_field(int number) {
  std::ifstream in("/proc/self/stat");
  std::string text((std::istreambuf_iterator<char>(in)), std::istreambuf_iterator<char>());
  const auto name_end = text.rfind(')');  // the name may hold anything
  if (name_end == text.npos) return 0;
  std::istringstream fields(text.substr(name_end + 1));
  std::string field;
  for (int i = 3; i <= number; ++i) fields >> field;
  return fields ? std::stod(field) : 0;
}

double ticks() { return static_cast<double>(sysconf(_SC_CLK_TCK)); }

double cpu_seconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

double resident_bytes() {
  constexpr int kPages = 24;
  return stat_field(kPages) * static_cast<double>(sysconf(_SC_PAGESIZE));
}

double virtual_bytes() {
  constexpr int kBytes = 23;
  return stat_field(kBytes);
}

double open_files() {
  std::error_code error;
  std::filesystem::directory_iterator files("/proc/self/fd", error);
  // Without the one that counts.
  return error ? 0 : static_cast<double>(std::distance(begin(files), end(files))) - 1;
}

double open_files_most() {
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  return static_cast<double>(limit.rlim_cur);
}

double start_seconds() {
  constexpr int kTicksSinceBoot = 22;
  static const double started = [] {
    std::ifstream in("/proc/stat");
    std::string word;
    double boot = 0;
    while (in >> word) {
      if (word == "btime") in >> boot;
    }
    return boot + stat_field(kTicksSinceBoot) / ticks();
  }();
  return started;
}

}  // namespace

ProcessMetrics::ProcessMetrics(MetricRegistry& registry)
    : gauges_{{
          {registry, "process_cpu_seconds_total", "Processor time used.", cpu_seconds, {}, true},
          {registry, "process_resident_memory_bytes", "Resident memory.", resident_bytes},
          {registry, "process_virtual_memory_bytes", "Virtual memory.", virtual_bytes},
          {registry, "process_open_fds", "Files and sockets open.", open_files},
          {registry, "process_max_fds", "The maximum number of open files.", open_files_most},
          {registry, "process_start_time_seconds", "The start, in seconds since 1970.",
           start_seconds},
      }} {}

}  // namespace parley::runtime
