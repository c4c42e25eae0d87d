// `parley purge`.
#include <chrono>
#include <cstdio>
#include <thread>
#include <utility>

#include "api/json/cluster_json.h"
#include "tools/cli/line/verb.h"
#include "tools/cli/print/output.h"

namespace parley::cli {
namespace {

constexpr Duration kPurgePoll = 200ms;
// Without --timeout it waits for as long as a purge runs, and this long for one that cannot begin.
constexpr Duration kPurgeStartTimeout = 30s;

std::string holdup_text(const client::PurgeStatus& status) {
  return "the purge of tombstones waits for " + status.held_up_by + ": " + status.reason;
}

bool is_purged(const client::PurgeStatus& status) {
  return status.erased_to_ms >= status.target_ms && (status.held_up_by.empty() || status.running);
}

Result<client::PurgeStatus> wait_for_purge(client::Client& client, const CommandLine& line,
                                           client::PurgeStatus status) {
  const auto now = [] { return std::chrono::steady_clock::now(); };
  auto end = now() + (line.timeout_given ? line.timeout : kPurgeStartTimeout);
  const auto quiet_until = now() + 1s;
  std::string told;
  while (!is_purged(status) && now() < end) {
    const std::string text =
        status.held_up_by.empty()
            ? "waiting until all members have compared their keys, and erased their tombstones"
            : holdup_text(status);
    const bool is_due = now() > quiet_until || (!status.running && !status.held_up_by.empty());
    if (is_due && std::exchange(told, text) != text) print_note(text);
    if (status.running && !line.timeout_given) end = now() + kPurgeStartTimeout;
    std::this_thread::sleep_for(kPurgePoll);
    auto next = client.purge(status.target_ms);
    if (!next) return next;
    status = std::move(*next);
  }
  return status;
}

struct PurgeArgs {
  bool wait = false;
};

ExitCode purge(client::Client& client, const CommandLine& line, const PurgeArgs& args) {
  auto status = client.purge();
  if (status && args.wait) status = wait_for_purge(client, line, *status);
  if (!status) return failed(line, status.error());
  const bool is_done = is_purged(*status);
  Json json = {{"finished", is_done}};
  json.update(api::purge_json(*status));
  if (!is_done && !status->running && !status->held_up_by.empty()) {
    return fail(line, {ErrorCode::Unavailable, holdup_text(*status) + "; it then begins by itself"},
                true, json);
  }
  if (!is_done && args.wait) {
    const std::string cause = status->held_up_by.empty() ? "" : "; " + holdup_text(*status);
    return fail(line,
                {ErrorCode::Unknown,
                 "the purge has not ended in time, and goes on in the background" + cause},
                true, json);
  }
  return print_answer_line(
      line, json,
      is_done ? "erased the tombstones from before " + rfc3339_text({status->target_ms})
              : "started");
}

}  // namespace

void declare_purge(Verb& verb) {
  auto& args = verb.define("Erase the tombstones that are older than purge.after now", purge);
  verb.flag("--wait", args.wait, "Wait until all nodes have erased them");
}

}  // namespace parley::cli
