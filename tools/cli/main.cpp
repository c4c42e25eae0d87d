// parley: the command line. Reads the line, asks the cluster, prints, exits with the right code.
#include <unistd.h>
#include <csignal>
#include <cstdio>
#include <functional>
#include <map>

#include "api/client.h"
#include "tools/cli/backup/verbs_backup.h"
#include "tools/cli/line/command_line.h"
#include "tools/cli/line/completion.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/standard_streams.h"
#include "tools/cli/security/verbs_security.h"
#include "tools/cli/serial/verbs_serial.h"
#include "tools/cli/stream/stream_options.h"
#include "tools/cli/transfer/whole_file.h"
#include "tools/cli/verbs/one_node.h"
#include "tools/cli/verbs/scan_options.h"
#include "tools/cli/verbs/verbs.h"
#include "tools/cli/verbs/verbs_conflicts.h"
#include "tools/cli/verbs/verbs_keyspace.h"
#include "tools/local/process.h"

namespace parley::cli {
namespace {

// The demos are a program of their own, beside this one. Comes back only if it cannot be run.
int play_demo(const CommandLine& line) {
  const std::string program = local::program_folder() + "/parley-demo";
  std::vector<std::string> words = {program, line.demo};
  if (line.demo_slow) words.push_back("--slow");
  if (!line.demo_record.empty()) words.insert(words.end(), {"--record", line.demo_record});
  std::vector<char*> argv;
  argv.reserve(words.size());
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  ::execv(program.c_str(), argv.data());
  std::fprintf(stderr, "parley: there is no %s\n", program.c_str());
  return kUnavailable;
}

ExitCode verify_in_shell(client::Client&, const CommandLine& line) { return verify_backup(line); }

const Verbs& cluster_verbs() {
  static const Verbs kVerbs = {{"put", put_or_del},
                               {"del", put_or_del},
                               {"get", get},
                               {"ttl", time_to_live},
                               {"expire", expire},
                               {"incr", increment},
                               {"apply", apply_commands},
                               {"id", print_ids},
                               {"counter", apply_commands},
                               {"crdt-set", apply_commands},
                               {"batch", atomic_batch},
                               {"watch", watch_keys},
                               {"publish", publish},
                               {"subscribe", subscribe},
                               {"conflicts", conflicts},
                               {"scan", scan},
                               {"count", count},
                               {"export", export_keys},
                               {"import", import_keys},
                               {"backup", make_backup},
                               {"backup verify", verify_in_shell},
                               {"restore", restore_backup},
                               {"keyspace", keyspace_list},
                               {"keyspace list", keyspace_list},
                               {"keyspace create", keyspace_create},
                               {"keyspace alter", keyspace_alter},
                               {"keyspace truncate", keyspace_truncate},
                               {"keyspace drop", keyspace_drop},
                               {"keyspace undrop", keyspace_undrop},
                               {"keyspace erase", keyspace_erase},
                               {"redis-compat", redis_compat},
                               {"inspect", inspect},
                               {"endpoints", endpoints},
                               {"status", status},
                               {"ring", ring},
                               {"info", info},
                               {"gossip", gossip},
                               {"fault", fault},
                               {"hints", hints},
                               {"hints drop", hints_drop},
                               {"decommission", change_ring},
                               {"remove", change_ring},
                               {"recover", change_ring},
                               {"weight", change_ring},
                               {"rack", change_ring},
                               {"topology plan", change_ring},
                               {"topology status", topology_status},
                               {"topology abort", topology_abort},
                               {"topology history", topology_history},
                               {"repair", repair},
                               {"purge", purge},
                               {"user add", user_add},
                               {"user list", user_list},
                               {"user remove", user_remove},
                               {"repair status", repair_status},
                               {"consistency", consistency},
                               {"consistency explain", consistency_explain},
                               {"consistency measure", consistency_measure},
                               {"consistency predict", consistency_predict},
                               {"consistency advise", consistency_advise},
                               {"consistency show", consistency},
                               {"consistency set", consistency}};
  return kVerbs;
}

int run(const CommandLine& line) {
  if (line.verb == "demo") return play_demo(line);
  if (line.verb == "completion") return completion(line);
  if (line.verb == "lock") return run_locked(line);
  if (line.verb == "compact") return compact(line);
  if (line.verb == "backup verify") return verify_backup(line);
  if (!line.scan.data_dir.empty()) return export_directory(line);
  static const std::map<std::string, std::function<ExitCode(const CommandLine&)>> kLocalVerbs = {
      {"cluster up", cluster_up},
      {"cluster down", cluster_down},
      {"cluster status", cluster_status},
      {"cluster env", cluster_env},
      {"cluster kill", cluster_kill},
      {"cluster restart", cluster_restart},
      {"cluster pause", cluster_pause},
      {"cluster resume", cluster_resume},
      {"cluster logs", cluster_logs},
      {"secret new", secret_new},
      {"password new", password_new},
      {"ca", print_ca},
      {"login", log_in},
      {"logout", log_out}};
  const auto local_verb = kLocalVerbs.find(line.verb);
  if (local_verb != kLocalVerbs.end()) return local_verb->second(line);
  if (line.verb == "shell") return shell(line, cluster_verbs());
  const auto* verb = find_verb(cluster_verbs(), line.verb);
  if (verb == nullptr) return kInternal;
  client::ClientOptions options = client_options(line);
  // A person who names a node wants that node to coordinate. What takes long goes on without it.
  options.learn_ring =
      is_scan_verb(line.verb) || is_backup_verb(line.verb) || is_stream_verb(line.verb);
  auto client = client::Client::make(std::move(options));
  if (!client.ok()) return fail(line, client.error());
  return (*verb)(**client, line);
}

}  // namespace
}  // namespace parley::cli

int main(int argc, char** argv) {
  std::signal(SIGINT, [](int) {
    parley::cli::remove_unfinished_file();
    _exit(parley::cli::kInterrupted);
  });
  std::signal(SIGPIPE, SIG_IGN);  // output that nobody reads is told by the exit code
  parley::cli::hold_closed_streams();
  parley::cli::CommandLine line;
  const int ended = parley::cli::read_command_line(argc, argv, line);
  return parley::cli::exit_code_when_printed(line, ended >= 0 ? ended : parley::cli::run(line));
}
