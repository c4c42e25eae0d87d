#include "storage/disk/memory_limit.h"

#include <filesystem>
#include <fstream>

#include "tests/catch.h"
#include "tests/fake/temp_store.h"

namespace parley::storage {

TEST_CASE("memory limit: the lowest one of machine and cgroups counts", "[storage]") {
  const fake::TempDirectory root;
  const auto write = [&root](const std::string& name, const std::string& text) {
    const std::filesystem::path path = root.path() + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  };
  const std::uint64_t machine = memory_limit(root.path());
  SECTION("v2, a service in a slice") {
    write("/proc/self/cgroup", "0::/slice/service");
    write("/sys/fs/cgroup/slice/service/memory.max", "max");
    CHECK(memory_limit(root.path()) == machine);
    write("/sys/fs/cgroup/slice/memory.max", "3000");
    CHECK(memory_limit(root.path()) == 3000);
    write("/sys/fs/cgroup/slice/service/memory.high", "2000");
  }
  SECTION("v2, a container") {
    write("/proc/self/cgroup", "0::/");
    write("/sys/fs/cgroup/memory.max", "2000");
  }
  SECTION("v1, a container") {
    write("/proc/self/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/a:b\n0::/");
    write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
    CHECK(memory_limit(root.path()) == machine);
    write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "2000");
  }
  CHECK(memory_limit(root.path()) == 2000);
}

}  // namespace parley::storage
