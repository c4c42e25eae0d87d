// Checks the files of a backup, and says what it holds.
#pragma once

#include <string>

#include "tools/cli/backup/directory.h"
#include "tools/cli/print/output.h"

namespace parley::cli::backup {

// The finished backup with only this keyspace; all of it for an empty name.
Result<Manifest> select_keyspace(const Directory& directory, const std::string& name);

// Reads every row. If files are damaged, it names each one, and ends its message with `advice`.
ExitCode verify_files(const CommandLine& line, const Directory& directory, const Manifest& manifest,
                      const std::string& advice);

// "1200 keys of 2 keyspaces (1.2 MiB)"
std::string summary_text(const Manifest& manifest);
Json summary_json(const Manifest& manifest);

}  // namespace parley::cli::backup
