// What `backup`, `backup verify` and `restore` all take (docs/operate/backup.md).
#pragma once

#include <string>

#include "tools/cli/line/verb.h"

namespace parley::cli {

// An unset variable of a script must not come to mean everything.
inline UsageError refuse_empty(const std::string& text) {
  return text.empty() ? UsageError("it is empty") : std::nullopt;
}

struct BackupSelection {
  std::string directory;
  std::string keyspace;  // empty: all

  Parameter& declare_directory(Verb& verb) {
    Parameter& argument = verb.argument("DIR", directory, "The directory of the backup");
    argument.type = "DIRECTORY";
    return argument;
  }
  void declare_keyspace(Verb& verb) {
    verb.option("-k,--keyspace", "KEYSPACE", keyspace, "Take only this keyspace [all]").validate =
        refuse_empty;
  }
  UsageError check_directory(const CommandLine& line) const {
    if (directory == "-") return "a backup is a directory: export and import take -";
    if (!directory.empty()) return std::nullopt;
    return "DIR is required: `parley " + std::string(line.verb.name) + " DIR`";
  }
};

}  // namespace parley::cli
