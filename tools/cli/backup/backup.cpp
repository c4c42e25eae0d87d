// `parley backup` and `backup verify`.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/address.h"
#include "base/text.h"
#include "tools/cli/backup/backup_args.h"
#include "tools/cli/backup/keyspace_saver.h"
#include "tools/cli/backup/verify.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"
#include "tools/cli/transfer/machine_time.h"
#include "tools/cli/verbs/one_node.h"

namespace parley::cli::backup {
namespace {

// A keyspace that is created or truncated during a pass is saved in the next one. What happens
// during the last pass is newer than the backup, which may or may not show it.
constexpr int kMaxPasses = 3;

// `backup verify` shares them, and so takes the -k of `backup`.
struct BackupArgs : BackupSelection {
  bool full = false;

  UsageError check(CommandLine& line) const {
    if (auto wrong = check_directory(line)) return wrong;
    if (full && line.needs != Needs::Cluster) return "`backup verify` takes no --full";
    return std::nullopt;
  }
};

// A backup replaces the one before it, so a mistake here would destroy that.
Status check_succession(const Directory& directory, const Manifest& next) {
  if (!directory.has_finished()) return Done{};
  const Manifest& last = directory.finished();
  const std::string holds = directory.path().string() + " holds a backup of ";
  if (last.cluster_id != next.cluster_id) {
    return invalid(holds + "another cluster (" + last.cluster_name + ", " + last.cluster_id +
                   "): name another directory");
  }
  if (last.only_keyspace == next.only_keyspace) return Done{};
  return invalid(holds +
                 (last.only_keyspace.empty() ? "all keyspaces: leave out -k"
                                             : "one keyspace: say -k " + last.only_keyspace) +
                 ", or name another directory");
}

// These two are about the node that gave the status.
bool reaches(const client::ClusterStatus& status, const client::StatusRow& node) {
  return node.status.starts_with('U') && std::ranges::count(status.no_answer, node.address) == 0;
}

bool reaches_majority(const client::ClusterStatus& status) {
  int lead = 0;
  for (const client::StatusRow& node : status.nodes) {
    if (node.tokens > 0) lead += reaches(status, node) ? 1 : -1;
  }
  return lead > 0;
}

// Asks a majority of the members, and returns the endpoint of the one with the newest layout among
// those that reach a majority. Empty: none is better than the node that gave `status`.
std::string better_endpoint(const client::ClusterStatus& status, const CommandLine& line,
                            const Patience& patience) {
  const bool is_cut_off = !reaches_majority(status);
  std::uint64_t min_layout = is_cut_off ? 0 : status.layout + 1;
  std::string best;
  std::size_t asked = 0;
  for (const client::StatusRow& node : status.nodes) {
    if (patience.is_over() || (!is_cut_off && 2 * asked > status.nodes.size())) break;
    if (!is_cut_off && !reaches(status, node)) continue;
    ++asked;
    const std::string endpoint = to_text(Endpoint{node.address, node.client_port});
    const auto one = client_of_one(line, endpoint);
    const auto seen = one ? (*one)->status() : one.error();
    if (!seen || seen->cluster_id != status.cluster_id) continue;
    if (!reaches_majority(*seen) || seen->layout < min_layout) continue;
    min_layout = seen->layout + 1;
    best = endpoint;
  }
  return best;
}

class Backup {
 public:
  Backup(client::Client& client, const CommandLine& line, const BackupArgs& args)
      : client_(&client), line_(line), args_(args), patience_(line) {}

  ExitCode run() {
    if (const Status ready = prepare(); !ready)
      return failed(line_, {ready.error().code, "nothing was saved: " + ready.error().message});
    const Status saved = save();
    progress_.clear();
    if (saved) return report();
    const char* kept = directory_->has_finished() ? ", and the one before it is kept" : "";
    return failed(line_, {saved.error().code,
                          fmt::format("{}; this backup is unfinished{}: run it again to go on",
                                      saved.error().message, kept)});
  }

 private:
  Status prepare() {
    const std::string now = rfc3339_text(machine_time());
    const auto member = ask_a_member(*client_, patience_);
    if (!member) return member.error();
    manifest_ = {member->cluster_id, member->cluster_name, args_.keyspace, now};
    if (Status listed = list(); !listed) return listed;
    auto directory = Directory::open(args_.directory, Directory::Use::Write);
    if (!directory) return directory.error();
    directory_ = std::move(*directory);
    const Status follows = check_succession(*directory_, manifest_);
    return follows ? directory_->begin() : follows;
  }

  // A node that is or was cut off lists outdated keyspaces, while the scans succeed through other
  // nodes. So this turns to a node that reaches a majority. False: there is none.
  Result<bool> turn_to_majority() {
    const auto status = patiently(patience_, [this] { return client_->status(); });
    if (!status) return status.error();
    // Layouts that are chosen after the first list are newer than the backup.
    if (has_majority_ && reaches_majority(*status)) return true;
    const std::string endpoint = better_endpoint(*status, line_, patience_);
    patience_.moved();
    if (endpoint.empty()) return reaches_majority(*status);
    client::ClientOptions options = client_options(line_);
    options.endpoints.insert(options.endpoints.begin(), endpoint);
    options.learn_ring = true;
    auto made = client::Client::make(std::move(options));
    if (!made) return made.error();
    other_client_ = std::move(*made);
    client_ = other_client_.get();
    return true;
  }

  // Each key may have its majority although most nodes are down, such as those of a large rack. A
  // backup is welcome then, but it must not take a keyspace from the one before it.
  Status accept_list_of_minority() {
    const std::string why = "no node reaches a majority of the members";
    for (const SavedKeyspace& last : directory_->finished().keyspaces) {
      if (is_kept(last)) continue;
      return Error{ErrorCode::Unavailable,
                   why + " to confirm that " + last.name + " was dropped or truncated"};
    }
    warn(why + ", so the newest keyspaces may be missing");
    return Done{};
  }

  bool is_kept(const SavedKeyspace& last) const {
    const SavedKeyspace* now = manifest_.find(last.name);
    return now != nullptr && now->id == last.id;
  }

  Status list() {
    const Result<bool> turned = turn_to_majority();
    if (!turned) return turned.error();
    has_majority_ = *turned;
    auto all = list_keyspaces(*client_, patience_);
    if (!all) return all.error();
    manifest_.redis_compat = all->redis_compat;
    wanted_ = std::move(all->keyspaces);
    const std::string& only = manifest_.only_keyspace;
    std::erase_if(wanted_, [&](const auto& one) { return !only.empty() && one.name != only; });
    if (!std::ranges::all_of(wanted_, is_name, &client::KeyspaceInfo::name))
      return Error{ErrorCode::Unsupported, "the name of a keyspace does not suit a file"};
    if (!wanted_.empty()) return Done{};
    return Error{ErrorCode::NotFound, "there is no keyspace '" + key_text(only) + "'"};
  }

  Status save() {
    for (int pass = 1; pass <= kMaxPasses; ++pass) {
      if (Status listed = pass == 1 ? Status(Done{}) : list(); !listed) return listed;
      std::erase_if(manifest_.keyspaces, [this](const SavedKeyspace& saved) {
        return std::ranges::none_of(
            wanted_, [&](const auto& one) { return one.name == saved.name && one.id == saved.id; });
      });
      for (const client::KeyspaceInfo& keyspace : wanted_) {
        if (manifest_.find(keyspace.name) != nullptr) continue;
        const Status saved = save_keyspace(keyspace);
        // If it was dropped, the next list lacks it.
        if (saved || (saved.error().code == ErrorCode::NotFound && pass < kMaxPasses)) continue;
        return Error{saved.error().code,
                     "keyspace " + keyspace.name + ": " + saved.error().message};
      }
    }
    const Status accepted = has_majority_ ? Status(Done{}) : accept_list_of_minority();
    return accepted ? directory_->finish(manifest_) : accepted;
  }

  Status save_keyspace(const client::KeyspaceInfo& keyspace) {
    const auto show = [this, before = manifest_.keys()](std::uint64_t keys, double share) {
      const auto done = static_cast<double>(manifest_.keyspaces.size());
      progress_.show(before + keys, (done + share) / static_cast<double>(wanted_.size()));
    };
    KeyspaceSaver saver({*client_, patience_, *directory_, args_.full, show,
                         [this](const std::string& text) { warn(text); }},
                        keyspace);
    auto saved = saver.save();
    if (!saved) return saved.error();
    keys_read_[keyspace.name] = saver.keys_read();
    manifest_.keyspaces.push_back(std::move(*saved));
    return Done{};
  }

  void warn(const std::string& text) {
    progress_.clear();
    std::fprintf(stderr, "parley: warning: %s\n", text.c_str());
    warnings_.push_back(text);
  }

  ExitCode report() {
    for (const SavedKeyspace& last : directory_->finished().keyspaces) {
      if (is_kept(last)) continue;
      warn("the keyspace " + last.name +
           " was dropped or truncated, so its former keys have left the backup");
    }
    std::uint64_t read = 0;
    for (const SavedKeyspace& keyspace : manifest_.keyspaces) read += keys_read_[keyspace.name];
    const std::uint64_t reused = manifest_.keys() - read;
    if (line_.output != OutputForm::Json) {
      const std::string text =
          fmt::format("saved {}: {} read, {} unchanged\n", summary_text(manifest_), read, reused);
      std::fputs(text.c_str(), stderr);
      return kOk;
    }
    Json json = summary_json(manifest_);
    json["read"] = read;
    json["unchanged"] = reused;
    if (!warnings_.empty()) json["warnings"] = warnings_;
    print_json(json);
    return kOk;
  }

  client::Client* client_;  // the given one, or the next
  std::unique_ptr<client::Client> other_client_;
  bool has_majority_ = false;  // the node that listed `wanted_`
  const CommandLine& line_;
  const BackupArgs& args_;
  Patience patience_;
  ProgressLine progress_{true};
  std::unique_ptr<Directory> directory_;
  std::vector<client::KeyspaceInfo> wanted_;
  Manifest manifest_;
  std::map<std::string, std::uint64_t> keys_read_;
  std::vector<std::string> warnings_;
};

ExitCode make_backup(client::Client& client, const CommandLine& line, const BackupArgs& args) {
  return Backup(client, line, args).run();
}

ExitCode verify_backup(const CommandLine& line, const BackupArgs& args) {
  const auto directory = Directory::open(args.directory, Directory::Use::Read);
  if (!directory) return fail(line, directory.error());
  const auto manifest = select_keyspace(**directory, args.keyspace);
  if (!manifest) return fail(line, manifest.error());
  const ExitCode code =
      verify_files(line, **directory, *manifest, "parley backup reads their keys again");
  if (code != kOk) return code;
  const bool has_unfinished = (*directory)->has_unfinished();
  if (has_unfinished)
    std::fputs("parley: warning: a later backup is unfinished: run parley backup again\n", stderr);
  if (line.output == OutputForm::Json) {
    Json json = summary_json(*manifest);
    json["has_unfinished"] = has_unfinished;
    print_json(json);
  } else {
    print_line("ok: " + summary_text(*manifest) + " from the cluster " + manifest->cluster_name +
               ", begun at " + manifest->began_at);
  }
  return kOk;
}

}  // namespace
}  // namespace parley::cli::backup

namespace parley::cli {

void declare_backup(Verb& verb) {
  auto& args = verb.define("Save all keyspaces in a directory, or update it", backup::make_backup);
  args.declare_directory(verb).is_required = false;  // `verify` may stand there
  args.declare_keyspace(verb);
  verb.flag("--full", args.full, "Read all keys, also those that have not changed");
  verb.footer =
      "Repeat it to bring the backup up to date, or to go on after an interruption.\n"
      "The last finished backup stays whole until then. Users are not saved.";
}

void declare_backup_verify(Verb& verb) {
  verb.define("Check a backup, and ask no cluster", backup::verify_backup).declare_directory(verb);
}

}  // namespace parley::cli
