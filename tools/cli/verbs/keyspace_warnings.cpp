// What the verbs that set factors, homes and default levels warn of.
#include <algorithm>

#include "tools/cli/print/output.h"
#include "tools/cli/verbs/keyspace.h"
#include "tools/cli/verbs/real_copies.h"

namespace parley::cli {

std::string unknown_copies_text(const Error& why) {
  return "keys may have fewer copies than their factor, since the machines could not be counted: " +
         why.message;
}

void warn_of_placement(client::Client& client, const client::KeyspaceInfo& keyspace,
                       bool is_newly_placed) {
  const client::KeyspaceSettings placement = final_placement(keyspace);
  if (is_newly_placed && placement.homes.size() == 2)
    print_note("with two homes, requests at quorum need both centres");
  const auto status = client.status();
  if (!status) return print_note(unknown_copies_text(status.error()));
  if (is_newly_placed) std::ranges::for_each(copy_warnings(*status, placement), print_note);
  for (const std::string& warning : default_level_warnings(*status, placement))
    print_note("in '" + keyspace.name + "': " + warning);
}

}  // namespace parley::cli
