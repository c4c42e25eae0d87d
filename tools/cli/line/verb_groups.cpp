#include "tools/cli/line/verb_groups.h"

#include <CLI/CLI.hpp>

#include <map>
#include <string>

namespace parley::cli {

void group_verbs(CLI::App& app) {
  static const std::map<std::string, std::string> kGroups = {
      {"put", "Data"},
      {"get", "Data"},
      {"del", "Data"},
      {"ttl", "Data"},
      {"expire", "Data"},
      {"shell", "Data"},
      {"counter", "Data"},
      {"crdt-set", "Data"},
      {"watch", "Changes and messages"},
      {"publish", "Changes and messages"},
      {"subscribe", "Changes and messages"},
      {"batch", "Atomic operations"},
      {"incr", "Atomic operations"},
      {"apply", "Atomic operations"},
      {"id", "Atomic operations"},
      {"lock", "Atomic operations"},
      {"scan", "All keys"},
      {"count", "All keys"},
      {"export", "All keys"},
      {"import", "All keys"},
      {"backup", "All keys"},
      {"restore", "All keys"},
      {"compact", "All keys"},
      {"keyspace", "Keyspaces"},
      {"redis-compat", "Keyspaces"},
      {"inspect", "Replicas and consistency"},
      {"endpoints", "Replicas and consistency"},
      {"conflicts", "Replicas and consistency"},
      {"consistency", "Replicas and consistency"},
      {"status", "Cluster"},
      {"ring", "Cluster"},
      {"info", "Cluster"},
      {"gossip", "Cluster"},
      {"hints", "Cluster"},
      {"repair", "Cluster"},
      {"purge", "Cluster"},
      {"decommission", "Cluster"},
      {"remove", "Cluster"},
      {"recover", "Cluster"},
      {"weight", "Cluster"},
      {"rack", "Cluster"},
      {"topology", "Cluster"},
      {"secret", "Security"},
      {"ca", "Security"},
      {"user", "Security"},
      {"password", "Security"},
      {"login", "Security"},
      {"logout", "Security"},
      {"fault", "Demos and testing"},
      {"demo", "Demos and testing"},
      {"cluster", "Demos and testing"}};
  for (CLI::App* verb : app.get_subcommands({})) {
    const auto group = kGroups.find(verb->get_name());
    verb->group(group == kGroups.end() ? "Other" : group->second);
  }
}

}  // namespace parley::cli
