#include "tools/cli/verbs/absent_members.h"

#include "tools/cli/print/output.h"
#include "tools/cli/verbs/machine_counts.h"
#include "tools/cli/verbs/one_node.h"
#include "tools/cli/verbs/topology.h"

namespace parley::cli {

std::string absent_members_text(const CommandLine& line) {
  const auto client = quick_client(line);
  if (!client) return {};
  const auto status = (*client)->status();
  if (!status) return {};
  const auto down =
      addresses_where(*status, [](const auto& node) { return node.status.starts_with('D'); });
  std::string text;
  if (!down.empty())
    text += "; " + comma_list(down) + (down.size() == 1 ? " is down" : " are down");
  if (!status->no_answer.empty()) text += "; no answer from " + comma_list(status->no_answer);
  const auto change = (*client)->ring_change();
  if (change && change->kind != client::RingChangeKind::None)
    text += "; " + change_headline(*change) + ": " + change->state;
  return text;
}

std::string cause_of_wait(const CommandLine& line, const Error& error) {
  const ExitCode code = exit_code_of(error.code);
  const bool lacks_members = code == kUnavailable || code == kUnknown;
  return error.message + (lacks_members ? absent_members_text(line) : "");
}

}  // namespace parley::cli
