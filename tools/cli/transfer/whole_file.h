// The file of `parley export`, which gets its name only when all of it is on the disk. A file that
// it replaces passes on its owner and permissions, and symbolic links to it stay.
#pragma once

#include <cstdio>
#include <filesystem>
#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace parley::cli {

// Where a name leads, as an absolute path. No file need be there.
std::filesystem::path link_target(const std::string& name);

// A process has one at a time.
class WholeFile {
 public:
  // "-" is standard output. A private file is open only to its owner, whatever it replaces.
  explicit WholeFile(std::string name, bool is_private = false);
  ~WholeFile();  // what was not kept is removed
  WholeFile(const WholeFile&) = delete;
  WholeFile& operator=(const WholeFile&) = delete;

  // The unfinished file has no name, so that nothing is left however the process ends. Without
  // `unnamed`, or on a file system that cannot do this, it has a hidden name of its own.
  // Errors Internal: why it cannot be written.
  Status open(bool unnamed = true);
  Status write(ByteView bytes);
  Status keep();

 private:
  Error failure() const;
  // What `create` returns for the first hidden name that is free; below 0: it failed.
  int take_hidden_name(const std::function<int(const char* path)>& create);

  const std::string name_;
  const std::filesystem::path target_;
  const bool is_private_;
  std::string hidden_name_;
  std::FILE* file_ = nullptr;
};

// For a signal handler that ends the process.
void remove_unfinished_file();

}  // namespace parley::cli
