// A disk that a test can fill.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>

#include "tests/process/harness.h"

namespace parley::process_test {

// A file system in memory. Needs root.
class SmallDisk {
 public:
  explicit SmallDisk(const std::string& size) {
    std::filesystem::create_directory(path());
    REQUIRE(local::run({"mount", "-t", "tmpfs", "-o", "size=" + size, "tmpfs", path()}).exit_code ==
            0);
  }
  ~SmallDisk() { local::run({"umount", "-l", path()}); }
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;
  std::string path() const { return scratch_.path() + "/disk"; }
  std::string filler() const { return path() + "/filler"; }
  void resize(const std::string& size) const {
    REQUIRE(local::run({"mount", "-o", "remount,size=" + size, path()}).exit_code == 0);
  }
  // To the last page.
  void fill() const {
    std::ofstream file(filler(), std::ios::binary);
    const std::string page(4096, 'f');
    while (file.write(page.data(), static_cast<std::streamsize>(page.size())).flush()) {
    }
    REQUIRE(std::filesystem::space(path()).available == 0);
  }

 private:
  local::ScratchDirectory scratch_;
};

}  // namespace parley::process_test
