// One function a verb: ask, print, exit code.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "api/client.h"
#include "tools/cli/line/command_line.h"
#include "tools/cli/print/exit_code.h"

namespace parley::cli {

// Those that are asked of a cluster, by name.
using Verbs = std::map<std::string, std::function<ExitCode(client::Client&, const CommandLine&)>>;
// nullptr: there is none.
const Verbs::mapped_type* find_verb(const Verbs& verbs, const std::string& name);

ExitCode put_or_del(client::Client& client, const CommandLine& line);
ExitCode get(client::Client& client, const CommandLine& line);
ExitCode time_to_live(client::Client& client, const CommandLine& line);
ExitCode expire(client::Client& client, const CommandLine& line);
ExitCode scan(client::Client& client, const CommandLine& line);
ExitCode count(client::Client& client, const CommandLine& line);
ExitCode export_keys(client::Client& client, const CommandLine& line);
ExitCode import_keys(client::Client& client, const CommandLine& line);
ExitCode atomic_batch(client::Client& client, const CommandLine& line);
ExitCode watch_keys(client::Client& client, const CommandLine& line);
ExitCode publish(client::Client& client, const CommandLine& line);
ExitCode subscribe(client::Client& client, const CommandLine& line);
ExitCode inspect(client::Client& client, const CommandLine& line);
ExitCode endpoints(client::Client& client, const CommandLine& line);

ExitCode status(client::Client& client, const CommandLine& line);
ExitCode ring(client::Client& client, const CommandLine& line);
ExitCode info(client::Client& client, const CommandLine& line);
ExitCode gossip(client::Client& client, const CommandLine& line);
ExitCode hints(client::Client& client, const CommandLine& line);
ExitCode hints_drop(client::Client& client, const CommandLine& line);
// decommission, remove, recover, weight, rack, and what would come of them.
ExitCode change_ring(client::Client& client, const CommandLine& line);
ExitCode topology_status(client::Client& client, const CommandLine& line);
ExitCode topology_abort(client::Client& client, const CommandLine& line);
ExitCode topology_history(client::Client& client, const CommandLine& line);
ExitCode repair(client::Client& client, const CommandLine& line);
ExitCode repair_status(client::Client& client, const CommandLine& line);
ExitCode purge(client::Client& client, const CommandLine& line);
// Tells on standard error who holds a purge up, and where deleted keys may return.
void warn_of_purge(const client::PurgeStatus& status);
// Every verb under `fault`.
ExitCode fault(client::Client& client, const CommandLine& line);
ExitCode consistency(client::Client& client, const CommandLine& line);
ExitCode consistency_explain(client::Client& client, const CommandLine& line);
ExitCode consistency_measure(client::Client& client, const CommandLine& line);
ExitCode consistency_predict(client::Client& client, const CommandLine& line);
ExitCode consistency_advise(client::Client& client, const CommandLine& line);

// Lines of verbs, from a person or a script; which ones is for the caller to say.
int shell(const CommandLine& line, const Verbs& verbs);

// With --data-dir: about the files of a node that does not run.
ExitCode export_directory(const CommandLine& line);
ExitCode compact(const CommandLine& line);

// `cluster ...`: about processes of this machine, not asked of a cluster.
ExitCode cluster_up(const CommandLine& line);
ExitCode cluster_down(const CommandLine& line);
ExitCode cluster_status(const CommandLine& line);
ExitCode cluster_env(const CommandLine& line);
ExitCode cluster_kill(const CommandLine& line);
ExitCode cluster_restart(const CommandLine& line);
ExitCode cluster_pause(const CommandLine& line);
ExitCode cluster_resume(const CommandLine& line);
ExitCode cluster_logs(const CommandLine& line);

// One line: which node changes, how much is copied, and how long the rest takes.
std::string progress_text(const client::RingChange& change);

}  // namespace parley::cli
