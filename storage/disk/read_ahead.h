// Has the kernel read a database into its cache from the beginning on, in a thread of its own.
//
// The startup scan reads the old table in the order of its keys, a page here and a page there, and
// waits for each. A disk gives the whole file several times as quickly.
#pragma once

#include <string>
#include <thread>

namespace parley::storage {

class ReadAhead {
 public:
  // Whatever goes wrong, the start is only slower.
  explicit ReadAhead(const std::string& path);
  // Not before all connections to the database are closed: closing any descriptor of a file drops
  // the locks that SQLite has on it.
  ~ReadAhead();
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;

  void stop() { thread_.request_stop(); }

 private:
  const int descriptor_;
  std::jthread thread_;
};

}  // namespace parley::storage
