// `parley backup`.
#include "tools/cli/backup/verbs_backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "base/text.h"
#include "tools/cli/backup/keyspace_saver.h"
#include "tools/cli/backup/verify.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"
#include "tools/cli/transfer/machine_time.h"

namespace parley::cli::backup {
namespace {

// A keyspace that is created or truncated during a pass is saved in the next one. What happens
// during the last pass is newer than the backup, which may or may not show it.
constexpr int kMaxPasses = 3;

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

class Backup {
 public:
  Backup(client::Client& client, const CommandLine& line)
      : client_(client), line_(line), patience_(line) {}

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
    const auto member = ask_a_member(client_, patience_);
    if (!member) return member.error();
    manifest_ = {member->cluster_id, member->cluster_name, line_.backup.keyspace, now};
    if (Status listed = list(); !listed) return listed;
    auto directory = Directory::open(line_.backup.directory, Directory::Use::Write);
    if (!directory) return directory.error();
    directory_ = std::move(*directory);
    const Status follows = check_succession(*directory_, manifest_);
    return follows ? directory_->begin() : follows;
  }

  Status list() {
    auto all = list_keyspaces(client_, patience_);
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
    return directory_->finish(manifest_);
  }

  Status save_keyspace(const client::KeyspaceInfo& keyspace) {
    const auto show = [this, before = manifest_.keys()](std::uint64_t keys, double share) {
      const auto done = static_cast<double>(manifest_.keyspaces.size());
      progress_.show(before + keys, (done + share) / static_cast<double>(wanted_.size()));
    };
    KeyspaceSaver saver({client_, patience_, *directory_, line_.backup.full, show,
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
      const SavedKeyspace* now = manifest_.find(last.name);
      if (now != nullptr && now->id == last.id) continue;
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

  client::Client& client_;
  const CommandLine& line_;
  Patience patience_;
  ProgressLine progress_{true};
  std::unique_ptr<Directory> directory_;
  std::vector<client::KeyspaceInfo> wanted_;
  Manifest manifest_;
  std::map<std::string, std::uint64_t> keys_read_;
  std::vector<std::string> warnings_;
};

}  // namespace
}  // namespace parley::cli::backup

namespace parley::cli {

ExitCode make_backup(client::Client& client, const CommandLine& line) {
  return backup::Backup(client, line).run();
}

}  // namespace parley::cli
