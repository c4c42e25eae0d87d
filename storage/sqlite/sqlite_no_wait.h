// While a NoWait lives, SQLite's reads in its thread fail where they would wait for the disk: they
// get only what the kernel has in its cache (RWF_NOWAIT).
#pragma once

namespace parley::storage {

class NoWait {
 public:
  // Before any connection is opened. False: this SQLite reads in another way, which may wait.
  static bool prepare();

  // Reads beyond `reads_most` fail too.
  explicit NoWait(int reads_most);
  ~NoWait();
  NoWait(const NoWait&) = delete;
  NoWait& operator=(const NoWait&) = delete;

  // A read has failed because the file system cannot tell whether it would wait.
  bool is_unsupported() const { return unsupported_; }

 private:
  friend struct NoWaitCall;
  int reads_left_;
  bool unsupported_ = false;
};

}  // namespace parley::storage
