// `parley restore`: checks the cluster and the files, makes the keyspaces, and then writes the
// keys.
#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "runtime/asio/asio_loop.h"
#include "tools/cli/backup/backup_args.h"
#include "tools/cli/backup/keyspace_loader.h"
#include "tools/cli/backup/part_file.h"
#include "tools/cli/backup/restore_mark.h"
#include "tools/cli/backup/verify.h"
#include "tools/cli/print/progress_line.h"

namespace parley::cli::backup {
namespace {

constexpr std::uint64_t kMaxNamedKeys = 100;

struct RestoreArgs : BackupSelection {
  std::string new_name;
  Bytes prefix;
  std::uint32_t factor = 0;  // 0: as in the backup
  bool missing = false, replace = false;

  UsageError check(CommandLine& line) const {
    if (auto wrong = check_directory(line)) return wrong;
    if (missing && replace) return "--missing and --replace exclude each other";
    return std::nullopt;
  }
};

struct Target {
  const SavedKeyspace* saved = nullptr;
  std::string name;
  client::KeyspaceSettings settings;
  TargetStep step = TargetStep::Create;
  client::KeyspaceInfo keyspace = {};  // once it exists
  RestoreMark mark = {};
};

class Restore {
 public:
  Restore(client::Client& client, const CommandLine& line, const RestoreArgs& args)
      : client_(client), line_(line), args_(args), patience_(line) {}

  ExitCode run() {
    Status done = open();
    if (done) done = plan();
    if (!done) return stop(done.error());
    const ExitCode verified = verify_files(line_, *directory_, manifest_, "nothing was written");
    if (verified != kOk) return verified;
    patience_.moved();
    for (Target& target : targets_) {
      if (done) done = prepare(target);
    }
    if (done && sets_redis_compat_) {
      has_begun_ = true;
      done = patiently(patience_, [this] { return client_.set_redis_compat(true); });
    }
    for (Target& target : targets_) {
      if (done) done = load(target);
    }
    progress_.clear();
    return done ? finish() : stop(done.error());
  }

 private:
  bool merges() const { return args_.missing || args_.replace; }

  Status open() {
    auto directory = Directory::open(args_.directory, Directory::Use::Read);
    if (!directory) return directory.error();
    directory_ = std::move(*directory);
    auto manifest = select_keyspace(*directory_, args_.keyspace);
    if (!manifest) return manifest.error();
    manifest_ = std::move(*manifest);
    if (args_.new_name.empty() || manifest_.keyspaces.size() == 1) return Done{};
    return invalid("the backup has several keyspaces: say with -k which one --as means");
  }

  // Changes nothing.
  Status plan() {
    const auto member = ask_a_member(client_, patience_);
    if (!member) return member.error();
    cluster_id_ = member->cluster_id;
    const auto list = list_keyspaces(client_, patience_);
    if (!list) return list.error();
    sets_redis_compat_ = manifest_.redis_compat && !list->redis_compat && !merges() &&
                         manifest_.only_keyspace.empty() && args_.new_name.empty();
    targets_.reserve(manifest_.keyspaces.size());
    for (const SavedKeyspace& saved : manifest_.keyspaces) {
      Target target{&saved, args_.new_name.empty() ? saved.name : args_.new_name,
                    settings_with_factor(saved.settings, args_.factor)};
      TargetState state{.merges = merges()};
      const auto there =
          std::ranges::find(list->keyspaces, target.name, &client::KeyspaceInfo::name);
      if (there != list->keyspaces.end()) {
        state.keyspace = &*there;
        target.keyspace = *there;
        const bool resumes = !mark_of(target).restore_id.empty();
        const Result<bool> has = resumes || merges() ? Result<bool>(false) : has_keys(target.name);
        if (!has) return has.error();
        state.has_other_keys = *has;
      }
      const auto step = plan_target(saved.name, target.settings, state);
      if (!step) return step.error();
      target.step = *step;
      targets_.push_back(std::move(target));
    }
    return Done{};
  }

  Result<bool> has_keys(const std::string& keyspace) {
    client::ScanOptions options;
    options.keyspace = keyspace;
    options.limit = 1;
    do {
      const auto page = scan_at_quorum(client_, patience_, options);
      if (!page) return page.error();
      if (page->count > 0) return true;
      options.from = page->next;
    } while (options.from != 0);
    return false;
  }

  // A truncation gives the keyspace another id, so the restore then begins anew.
  RestoreMark mark_of(const Target& target) const {
    return RestoreMark::find(*directory_, *target.saved,
                             fmt::format("{} {} {} {} {}", cluster_id_, target.keyspace.id,
                                         args_.missing, args_.replace, args_.prefix));
  }

  Result<client::KeyspaceInfo> apply_settings(const Target& target) {
    if (target.step == TargetStep::Create)
      return client_.create_keyspace(target.name, target.settings);
    const auto now = client_.keyspace(target.name);
    if (!now) return now.error();
    const client::KeyspaceSettings& wanted = target.settings;
    // A cluster with members of an earlier version can do this much.
    if (settings_of(*now).replication_factor == wanted.replication_factor &&
        now->later_factor == 0 && now->ttl_ms == wanted.ttl_ms &&
        now->feed_bytes == wanted.feed_bytes.value_or(now->feed_bytes))
      return client_.set_consistency(target.name, wanted.read_level, wanted.write_level);
    // A level that is a number is valid only once there are so many replicas.
    client::KeyspaceSettings possible = settings_with_factor(wanted, now->replication_factor);
    possible.replication_factor = wanted.replication_factor;
    auto altered = client_.alter_keyspace(target.name, possible);
    has_begun_ = has_begun_ || altered;
    if (!altered || possible == wanted) return altered;
    return Error{ErrorCode::NotReady, "its replication factor is still changing"};
  }

  Status prepare(Target& target) {
    if (target.step != TargetStep::Keep) {
      auto made = patiently(patience_, [&] {
        auto attempt = apply_settings(target);
        has_begun_ = has_begun_ || attempt || exit_code_of(attempt.error().code) == kUnknown;
        return attempt;
      });
      if (!made) return in_keyspace(target, made.error());
      target.keyspace = std::move(*made);
    }
    if (!merges() || target.step == TargetStep::Create) warn_of_levels(target);
    return Done{};
  }

  void warn_of_levels(const Target& target) {
    const std::uint32_t needed = std::max(number_of_level(target.settings.read_level),
                                          number_of_level(target.settings.write_level));
    if (needed <= 1) return;
    const auto cluster = client_.status();
    if (!cluster || cluster->nodes.size() >= needed) return;
    warn(
        fmt::format("a default level of the keyspace {} needs {} nodes: add some, or lower it "
                    "with parley keyspace alter",
                    target.name, needed));
  }

  bool save_mark(const Target& target) {
    if (!can_mark_) return false;
    const Status saved = target.mark.save();
    if (!saved) {
      warn(saved.error().message + ", so an interrupted restore will begin anew" +
           (merges() ? "" : ", and need --missing"));
    }
    can_mark_ = saved.ok();
    return can_mark_;
  }

  // A mark lets the next run into a keyspace that has keys, so an untouched keyspace gets none.
  Status load(Target& target) {
    target.mark = mark_of(target);
    if (!target.mark.restore_id.empty()) return load_parts(target);
    target.mark.restore_id = runtime::os_entropy32();
    if (!save_mark(target)) target.mark.restore_id.clear();
    const std::uint64_t written = counts_.written;
    Status loaded = load_parts(target);
    std::error_code ignored;
    if (!loaded && loaded.error().code == ErrorCode::PermissionDenied && counts_.written == written)
      std::filesystem::remove(target.mark.path, ignored);
    return loaded;
  }

  Status load_parts(Target& target) {
    const auto refused = [&](const Bytes& key, const Error& error) {
      if (counts_.refused > kMaxNamedKeys) return;
      warn("the key " + key_text(key) + " of " + target.name + " is refused: " + error.message);
    };
    KeyspaceLoader loader({client_,
                           patience_,
                           target.name,
                           {args_.replace, target.keyspace.conflict_rule == "lww"},
                           target.mark.restore_id,
                           counts_,
                           refused});
    const auto total = static_cast<double>(manifest_.keys());
    const auto take = [&](Row row) -> Status {
      ++rows_seen_;
      progress_.show(rows_seen_, static_cast<double>(rows_seen_ + rows_skipped_) / total);
      if (!row.key.starts_with(args_.prefix)) return Done{};
      has_begun_ = true;
      return loader.add(std::move(row));
    };
    for (std::uint32_t i = 0; i < kParts; ++i) {
      const Part& part = target.saved->parts[i];
      if (i < target.mark.parts_done || part.bytes == 0) {
        rows_skipped_ += part.keys();
        continue;
      }
      Status done =
          PartReader(directory_->file_of(target.saved->name, i, part), part).read_rows(take);
      if (done) done = loader.flush();
      if (!done) return in_keyspace(target, done.error());
      if (counts_.refused > 0) continue;  // the next run has to try those keys again
      target.mark.parts_done = i + 1;
      save_mark(target);
    }
    return Done{};
  }

  static Error in_keyspace(const Target& target, const Error& error) {
    return {error.code, "keyspace " + key_text(target.name) + ": " + error.message};
  }

  void warn(const std::string& text) {
    progress_.clear();
    std::fprintf(stderr, "parley: warning: %s\n", text.c_str());
    warnings_.push_back(text);
  }

  Json counts_json() const {
    Json json = {{"written", counts_.written},
                 {"unchanged", counts_.unchanged},
                 {"kept", counts_.kept},
                 {"refused", counts_.refused},
                 {"skipped", rows_skipped_}};
    if (!warnings_.empty()) json["warnings"] = warnings_;
    return json;
  }

  ExitCode stop(const Error& error) const {
    if (!has_begun_) return failed(line_, {error.code, "nothing was written: " + error.message});
    const ExitCode code = fail(
        line_,
        {error.code,
         fmt::format("{}; the restore is unfinished, with at least {} keys written: run it again "
                     "to go on",
                     error.message, counts_.written)},
        true, counts_json());
    return code == kNotAuthorised ? code : kUnknown;
  }

  ExitCode finish() const {
    if (counts_.refused > 0) {
      return stop({ErrorCode::TooLarge,
                   fmt::format("{} keys were refused, so raise the limits that are named above",
                               counts_.refused)});
    }
    std::error_code ignored;
    for (const Target& target : targets_) std::filesystem::remove(target.mark.path, ignored);
    if (line_.output == OutputForm::Json) {
      print_json(counts_json());
    } else {
      std::string text = fmt::format("restored the backup of {}: {} written, {} were there already",
                                     manifest_.began_at, counts_.written, counts_.unchanged);
      if (rows_skipped_ > 0) text += fmt::format(", {} were done by an earlier run", rows_skipped_);
      if (counts_.kept > 0)
        text += fmt::format(", {} keep another value (--replace writes these too)", counts_.kept);
      std::fprintf(stderr, "%s\n", text.c_str());
    }
    return counts_.kept > 0 && !merges() ? kConflict : kOk;
  }

  client::Client& client_;
  const CommandLine& line_;
  const RestoreArgs& args_;
  Patience patience_;
  ProgressLine progress_{true, "restoring: "};
  std::unique_ptr<Directory> directory_;
  Manifest manifest_;
  std::string cluster_id_;
  std::vector<Target> targets_;
  bool sets_redis_compat_ = false, can_mark_ = true;
  bool has_begun_ = false;  // the cluster may have changed
  RestoredKeys counts_;
  std::uint64_t rows_seen_ = 0, rows_skipped_ = 0;
  std::vector<std::string> warnings_;
};

ExitCode restore_backup(client::Client& client, const CommandLine& line, const RestoreArgs& args) {
  return Restore(client, line, args).run();
}

}  // namespace
}  // namespace parley::cli::backup

namespace parley::cli {

void declare_restore(Verb& verb) {
  auto& args = verb.define("Write a backup into a cluster of any size", backup::restore_backup);
  args.declare_directory(verb);
  args.declare_keyspace(verb);
  verb.option("--as", "NAME", args.new_name, "Give the keyspace this name").validate = refuse_empty;
  verb.option("--rf", "N", args.factor, "Set the replication factor [as in the backup]").validate =
      [](const std::string& text) {
        return text.starts_with('0') ? UsageError("it must be 1 or more") : std::nullopt;
      };
  verb.option("--prefix", "TEXT", args.prefix, "Take only keys that begin with this text")
      .validate = refuse_empty;
  verb.flag("--missing", args.missing, "Add the keys that an existing keyspace lacks");
  verb.flag("--replace", args.replace, "Also write keys that have another value");
  verb.footer =
      "Without --missing or --replace, each keyspace must be new or empty.\n"
      "Repeat it to go on after an interruption.";
}

}  // namespace parley::cli
