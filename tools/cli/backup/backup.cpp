// `parley backup`: adds a generation, and then removes old ones.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/alternative.h"
#include "base/text.h"
#include "tools/cli/backup/backup_args.h"
#include "tools/cli/backup/keyspace_saver.h"
#include "tools/cli/backup/losses.h"
#include "tools/cli/backup/majority_node.h"
#include "tools/cli/backup/prune.h"
#include "tools/cli/backup/saved_users.h"
#include "tools/cli/backup/verify.h"
#include "tools/cli/print/output.h"
#include "tools/cli/print/progress_line.h"
#include "tools/cli/transfer/machine_time.h"
#include "tools/cli/verbs/one_node.h"
#include "tools/cli/verbs/own_dc.h"

namespace parley::cli::backup {
namespace {

// A keyspace that is created or truncated during a pass is saved in the next one. What happens
// during the last pass is newer than the backup, which may or may not show it.
constexpr int kMaxPasses = 3;

// New generations push out the old ones, so a mistake here would destroy those.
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
  Backup(client::Client& client, const CommandLine& line, const BackupArgs& args)
      : client_(&client), line_(line), args_(args), patience_(line) {}

  ExitCode run() {
    if (const Status ready = prepare(); !ready)
      return failed(line_, {ready.error().code, "nothing was saved: " + ready.error().message});
    const Status saved = save();
    progress_.clear();
    if (saved) return finish();
    const char* kept = directory_->has_finished() ? ", and the earlier generations are kept" : "";
    const Error why = with_other_alternative(saved.error(), Alternative::ExportAtOne);
    return failed(line_,
                  {why.code, fmt::format("{}; this backup is unfinished{}: run it again to go on",
                                         why.message, kept)});
  }

 private:
  Status prepare() {
    const std::string now = rfc3339_text(machine_time());
    const auto member = ask_a_member(*client_, patience_);
    if (!member) return member.error();
    manifest_ = {member->cluster_id, member->cluster_name, args_.keyspace, now};
    if (Status listed = list(); !listed) return listed;
    if (Status read = read_users(); !read) return read;
    auto directory = Directory::open(args_.directory, Directory::Use::Write);
    if (!directory) return directory.error();
    directory_ = std::move(*directory);
    const Status follows = check_succession(*directory_, manifest_);
    if (!follows) return follows.error();
    for (const auto& [name, why] : directory_->damage()) warnings_.add(why);
    manifest_.generation = directory_->next_generation();
    manifest_.keep = args_.keep.value_or(remembered_keep(directory_->generations()));
    return directory_->begin();
  }

  Status read_users() {
    if (!args_.users) return Done{};
    auto users = ask_for_users(*client_, patience_);
    if (!users) return users.error();
    manifest_.users = std::move(users->rows);
    if (!users->no_answer.empty()) {
      warnings_.add(
          comma_list(users->no_answer) +
          " did not answer, so the backup lacks changes of users that are known only there");
    }
    return Done{};
  }

  bool is_local() const { return manifest_.level == "local_quorum"; }

  // Sums and scans have to come from the same centre, whichever node lists the keyspaces.
  Status keep_to_own_dc() {
    const auto dc = patiently(patience_, [this] { return own_dc(*client_, line_, status_); });
    auto made = dc ? client_of_dc(status_, line_, *dc) : dc.error();
    if (!made) return made.error();
    manifest_.dc = *dc;
    manifest_.level = args_.level;
    dc_client_ = std::move(*made);
    client_ = dc_client_.get();
    return Done{};
  }

  std::string level_for(const client::KeyspaceInfo& keyspace) {
    if (manifest_.dc.empty()) return "quorum";
    warn_once(unreachable_dcs_note(status_, keyspace));
    if (!is_local() || client::factor_in(keyspace.factors, manifest_.dc) > 0) return args_.level;
    warn_once(manifest_.dc + " has no replicas of " + keyspace.name +
              ", so that is read at quorum");
    return "quorum";
  }

  void warn_once(const std::string& text) {
    if (!text.empty() && warned_.insert(text).second) warnings_.add(text);
  }

  // False: no node reaches a majority.
  Result<bool> turn_to_majority() {
    const auto status = patiently(patience_, [this] { return client_->status(); });
    if (!status) return status.error();
    status_ = *status;
    if (!status->dcs.empty() && !dc_client_) {
      const Status kept = keep_to_own_dc();
      return kept ? turn_to_majority() : kept.error();
    }
    // Layouts that are chosen after the first list are newer than the backup.
    if (has_majority_ && reaches_majority(*status)) return true;
    const std::string endpoint =
        better_endpoint(*status, line_, patience_, is_local() ? manifest_.dc : "");
    patience_.moved();
    if (endpoint.empty()) return reaches_majority(*status);
    client::ClientOptions options = client_options(line_, *status);
    options.endpoints.insert(options.endpoints.begin(), endpoint);
    options.learn_ring = true;
    options.dc.clear();
    auto made = client::Client::make(std::move(options));
    if (!made) return made.error();
    savers_.clear();  // they refer to the client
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
    warnings_.add(why + ", so the newest keyspaces may be missing");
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
      if (Status saved = save_keyspaces(pass == kMaxPasses); !saved) return saved;
    }
    std::erase_if(failures_, [this](const auto& one) {
      return std::ranges::count(wanted_, one.first, &client::KeyspaceInfo::name) == 0;
    });
    if (manifest_.keyspaces.empty()) return failures_.begin()->second;
    carry_unread_over();
    if (Status accepted = has_majority_ ? Status(Done{}) : accept_list_of_minority(); !accepted)
      return accepted;
    note_losses();
    return directory_->finish(manifest_);
  }

  // A keyspace that cannot be read must not use up the time of the others. So only the last pass
  // waits for it, and only until one has been given up.
  Status save_keyspaces(bool is_last_pass) {
    Waits waits = is_last_pass ? Waits::Always : Waits::IfBusy;
    for (const client::KeyspaceInfo& keyspace : wanted_) {
      const std::string& name = keyspace.name;
      const bool has_failed = failures_.contains(name);
      if (manifest_.find(name) != nullptr || (has_failed && !is_last_pass)) continue;
      KeyspaceSaver& saver = saver_of(keyspace);
      auto saved = saver.save(waits);
      if (saved) {
        keys_read_[name] = saver.keys_read();
        manifest_.keyspaces.push_back(std::move(*saved));
        failures_.erase(name);
        savers_.erase({name, keyspace.id});
        continue;
      }
      if (has_failed && patience_.is_over()) continue;
      Error error{saved.error().code, "keyspace " + name + ": " + saved.error().message};
      if (!saver.has_scan_failed() || patience_.is_over()) return error;
      if (!is_final(error.code)) waits = Waits::IfBusy;
      failures_[name] = std::move(error);
    }
    return Done{};
  }

  KeyspaceSaver& saver_of(const client::KeyspaceInfo& keyspace) {
    const auto show = [this, before = manifest_.keys()](std::uint64_t keys, double share) {
      const auto done = static_cast<double>(manifest_.keyspaces.size());
      progress_.show(before + keys, (done + share) / static_cast<double>(wanted_.size()));
    };
    const KeyspaceSaver::World world{dc_client_ ? *dc_client_ : *client_,
                                     patience_,
                                     *directory_,
                                     args_.full,
                                     show,
                                     [this](const std::string& text) { warnings_.add(text); },
                                     level_for(keyspace)};
    return savers_.try_emplace({keyspace.name, keyspace.id}, world, keyspace).first->second;
  }

  // The last copy of such a keyspace stays, however many runs fail to read it.
  void carry_unread_over() {
    const Manifest& last = directory_->finished();
    for (const auto& [name, error] : failures_) {
      warnings_.add(error.message);
      keys_read_.erase(name);
      std::string& copied_at = manifest_.unread[name];
      const SavedKeyspace* copy = last.find(name);
      if (copy == nullptr) continue;
      copied_at = last.unread.contains(name) ? last.unread.at(name) : last.began_at;
      manifest_.keyspaces.push_back(*copy);
    }
  }

  void note_losses() {
    const Manifest& last = directory_->finished();
    // Strays may be of a generation that is put back later.
    const auto strays = directory_->strays();
    for (const Loss& loss : last.losses) {
      if (!strays || !strays->empty() || directory_->generations().contains(loss.generation) ||
          directory_->unreadable().contains(loss.generation))
        manifest_.losses.push_back(loss);
    }
    for (const Loss& loss : find_losses(*directory_, manifest_)) {
      manifest_.losses.push_back(loss);
      warnings_.add(
          fmt::format("the keyspace {} {} since {}, which has {} of its keys", loss.keyspace,
                      is_kept(*last.find(loss.keyspace)) ? "has lost a tenth of its keys or more"
                                                         : "was dropped or truncated",
                      generation_text(last), loss.keys));
    }
  }

  // The generation is safe by now, so what fails here is only a warning.
  GenerationNumbers remove_old() {
    auto removed = prune(*directory_, {.keep = args_.keep, .follows_backup = true}, warnings_);
    if (const Status copied = directory_->copy_manifest(); !copied)
      warnings_.add(copied.error().message);
    if (removed) return std::move(*removed);
    warnings_.add("old generations stay: " + removed.error().message);
    return {};
  }

  ExitCode finish() {
    const GenerationNumbers removed = remove_old();
    warnings_.add_all(unread_notes(manifest_));
    if (!args_.users && is_secured(*client_, line_))
      warnings_.add("users and their rights are left out: --users saves them too");
    std::uint64_t read = 0;
    for (const SavedKeyspace& keyspace : manifest_.keyspaces) read += keys_read_[keyspace.name];
    const std::uint64_t reused = manifest_.keys() - read;
    Json json = warnings_.added_to(summary_json(manifest_));
    json["read"] = read;
    json["unchanged"] = reused;
    json["removed"] = removed;
    if (line_.output != OutputForm::Json) {
      print_note(fmt::format("saved {}: {} read, {} unchanged; this is generation {}{}",
                             summary_text(manifest_), read, reused, manifest_.generation,
                             removed.empty() ? "" : "; " + removed_text(removed)));
    }
    if (!failures_.empty()) {
      return fail_read(line_,
                       {failures_.begin()->second.code,
                        "all keyspaces were saved except " + comma_list(unread_names(manifest_))},
                       true, json);
    }
    if (line_.output == OutputForm::Json) print_json(json);
    return kOk;
  }

  client::Client* client_;  // the given one, or the next
  std::unique_ptr<client::Client> other_client_;
  std::unique_ptr<client::Client> dc_client_;  // reads the keys; null without centres
  client::ClusterStatus status_;               // as of the last list
  bool has_majority_ = false;                  // the node that listed `wanted_`
  const CommandLine& line_;
  const BackupArgs& args_;
  Patience patience_;
  ProgressLine progress_{true};
  std::unique_ptr<Directory> directory_;
  std::vector<client::KeyspaceInfo> wanted_;
  Manifest manifest_;
  std::map<std::string, std::uint64_t> keys_read_;
  std::map<std::pair<std::string, std::string>, KeyspaceSaver> savers_;  // by name and id
  std::map<std::string, Error> failures_;  // of keyspaces that could not be read
  std::set<std::string> warned_;
  Warnings warnings_{&progress_};
};

ExitCode make_backup(client::Client& client, const CommandLine& line, const BackupArgs& args) {
  return Backup(client, line, args).run();
}

}  // namespace
}  // namespace parley::cli::backup

namespace parley::cli {

void declare_backup(Verb& verb) {
  auto& args =
      verb.define("Save all keyspaces in a directory, as a new generation", backup::make_backup);
  args.declare_directory(verb).is_required = false;  // a verb may stand there
  args.declare_keyspace(verb);
  verb.flag("--full", args.full, "Read all keys, also those that have not changed");
  verb.flag("--users", args.users,
            "Also save users, their rights and the hashes of their passwords");
  args.declare_keep(verb);
  args.declare_level(verb, "Read at quorum, local_quorum or each_quorum [quorum]");
  verb.footer =
      "Repeat it to add a generation, or to go on after an interruption. Without\n"
      "--keep, as many stay as it last said, but at least two, and the generation\n"
      "before a large loss of keys is held back as well.";
}

}  // namespace parley::cli
