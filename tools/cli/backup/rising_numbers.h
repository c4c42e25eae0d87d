// Locks and sequences of a backup that the cluster has in use too. To keep such a key, or to
// replace it, could give a token or an id twice. So its number is raised instead. Pure.
#pragma once

#include <optional>

#include "tools/cli/transfer/import_plan.h"

namespace parley::cli::backup {

// A command that raises the key's number to that of the row, and replies 1 if it was lower.
// nullopt: the row and what is there do not look like two states of a lock or sequence.
std::optional<Command> raise_command(const Row& row, const client::ReadResult& there);
// What that command would reply, if there is one.
bool would_raise(const Row& row, const client::ReadResult& there);

}  // namespace parley::cli::backup
