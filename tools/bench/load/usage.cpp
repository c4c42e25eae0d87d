#include "tools/bench/load/usage.h"

#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>

#include "tools/local/process.h"

namespace parley::bench {
namespace {

bool own_network = false;

std::string proc_file(pid_t process, const char* name) {
  return local::read_file("/proc/" + std::to_string(process) + "/" + name);
}

double cpu_of(pid_t process) {
  clockid_t clock{};
  timespec used{};
  if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &used) != 0) return 0;
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) * 1e-9;
}

double resident_of(pid_t process) {
  std::istringstream pages(proc_file(process, "statm"));
  double all = 0, resident = 0;
  pages >> all >> resident;
  return resident * static_cast<double>(sysconf(_SC_PAGESIZE));
}

// The number behind a name and a colon.
double number_after(const std::string& text, const std::string& name) {
  const auto at = text.find("\n" + name + ":");
  return at == text.npos ? 0 : std::strtod(text.c_str() + at + name.size() + 2, nullptr);
}

}  // namespace

Used used_by(const std::vector<pid_t>& processes) {
  Used out;
  for (const pid_t process : processes) {
    out.cpu += cpu_of(process);
    out.resident += resident_of(process);
    out.peak = std::max(out.peak, 1024 * number_after(proc_file(process, "status"), "VmHWM"));
    const std::string io = proc_file(process, "io");
    out.disk += number_after(io, "write_bytes") - number_after(io, "cancelled_write_bytes");
  }
  return out;
}

bool enter_own_network() {
  if (unshare(CLONE_NEWNET) != 0) return false;
  const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ifreq loopback{};
  std::strcpy(loopback.ifr_name, "lo");
  loopback.ifr_flags = IFF_UP;
  own_network = ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
  close(fd);
  return own_network;
}

std::optional<double> loopback_bytes() {
  if (!own_network) return std::nullopt;
  const std::string devices = local::read_file("/proc/thread-self/net/dev");
  const auto at = devices.find("lo:");
  if (at == devices.npos) return std::nullopt;
  return std::strtod(devices.c_str() + at + 3, nullptr);
}

}  // namespace parley::bench
