// A cluster with a folder, in which the backup is called b.
#pragma once

#include <string>

#include "tests/process/script_cluster.h"

namespace parley::process_test {

struct BackupSite : ScriptCluster {
  explicit BackupSite(LocalClusterOptions options = {.nodes = 1})
      : ScriptCluster(std::move(options)) {}

  // Writes the keys k<first> to k<last>.
  void fill(int first, int last, const std::string& flags = "",
            const std::string& value = "v") const {
    ok(R"(seq -f '{"key":"k%g","value":")" + value + "\"}' " + std::to_string(first) + " " +
       std::to_string(last) + " | parley import - --replace " + flags);
  }
  Json json(const std::string& words, int code = 0, const std::string& text = "") const {
    return Json::parse(ends("parley -o json " + words, code, text));
  }
  // "1:100 2:90", with the keys of each.
  std::string generations() const {
    const Json list = json("backup list b");
    std::string out;
    for (const Json& one : list.at("generations"))
      out += (out.empty() ? "" : " ") + one.at("generation").dump() + ":" + one.at("keys").dump();
    return out;
  }
};

}  // namespace parley::process_test
