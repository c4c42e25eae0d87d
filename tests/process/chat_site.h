// A cluster with the keyspace chat, whose separator is a slash.
#pragma once

#include "tests/process/backup_site.h"

namespace parley::process_test {

struct ChatSite : BackupSite {
  explicit ChatSite(LocalClusterOptions options = {.nodes = 1}, const std::string& flags = "")
      : BackupSite(std::move(options)) {
    ok("parley keyspace create chat --separator / " + flags);
  }

  // Writes keys such as ann/0007.
  void add(const std::string& prefix, int first, int last, const std::string& flags = "",
           const std::string& value = "v") const {
    ok(R"(seq -f '{"key":")" + prefix + R"(%04g","value":")" + value + "\"}' " +
       std::to_string(first) + " " + std::to_string(last) +
       " | parley import - -k chat --replace " + flags);
  }
  // The words that `parley range` prints.
  std::string range(const std::string& words) const {
    return ok("parley range -k chat " + words + " >rows; printf %s \"$(xargs <rows)\"");
  }
};

}  // namespace parley::process_test
