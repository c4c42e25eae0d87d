// `parley restore`: chooses a generation, checks the cluster and the files, makes the keyspaces,
// and then writes the keys.
#include <fmt/format.h>

#include <algorithm>

#include "api/schema/topology.h"
#include "base/alternative.h"
#include "base/split.h"
#include "base/text.h"
#include "runtime/asio/asio_loop.h"
#include "tools/cli/backup/majority_node.h"
#include "tools/cli/backup/patches.h"
#include "tools/cli/backup/restore_notes.h"
#include "tools/cli/backup/restore_targets.h"
#include "tools/cli/backup/saved_users.h"
#include "tools/cli/backup/verify.h"
#include "tools/cli/print/plain_command.h"
#include "tools/cli/transfer/machine_time.h"

namespace parley::cli::backup {
namespace {

constexpr std::uint64_t kMaxNamedKeys = 100;
constexpr std::size_t kMaxLoadedFences = 128;

bool has_expired(const Row& row, WallTime now) {
  for (std::size_t i = 0; i < row.values.size(); ++i) {
    const Expiry expiry = row.expiry_of(i).value_or(Expiry::never());
    if (expiry.kind != Expiry::Kind::At || expiry.millis > now.millis) return false;
  }
  return true;
}

Json restored_json(const RestoredKeys& counts) {
  return {{"written", counts.written}, {"unchanged", counts.unchanged}, {"kept", counts.kept},
          {"refused", counts.refused}, {"replaced", counts.replaced},   {"fences", counts.fences}};
}

// What is done to the cluster besides writing keys, as words for `parley`.
std::vector<std::string> planned_changes(RestoreTargets& targets) {
  std::vector<std::string> out;
  for (const Target& one : targets.all()) {
    const auto add = [&](const char* verb, const std::string& flags) {
      const std::string command = plain_command(verb, {one.name}, split(flags, " "));
      out.push_back(command.substr(command.find(verb)));
    };
    if (one.step == TargetStep::Create) {
      add("keyspace create", settings_flags(one.settings));
    } else if (one.step == TargetStep::Alter) {
      const client::KeyspaceSettings present = settings_of(one.keyspace);
      add("keyspace alter", settings_flags(altered_settings(one.keyspace, one.settings), &present));
    }
  }
  if (targets.sets_redis_compat()) out.emplace_back("redis-compat on");
  return out;
}

class Restore {
 public:
  Restore(client::Client& client, const CommandLine& line, const RestoreArgs& args,
          const Directory& directory)
      : client_(client), line_(line), args_(args), directory_(directory), patience_(line) {}

  ExitCode run() {
    if (const Status planned = plan(); !planned) return stop(planned.error());
    lost_keys_ = files_.check(manifest_);
    if (!files_.damaged().empty() && !args_.skips_damaged) {
      return files_.fail_with(
          line_, fmt::format("nothing was written; --skip-damaged restores all but their {}",
                             lost_text()));
    }
    patience_.moved();
    for (const Target& target : targets_.all()) save_mark(target);
    Status done = args_.is_dry_run ? Status(Done{}) : targets_.prepare();
    // What an earlier run has done is checked last, so that each run gets further.
    for (Target& target : targets_.all()) parts_done_before_[target.name] = target.mark.parts_done;
    for (const auto step : {&Restore::load_rest, &Restore::check_done_parts}) {
      for (Target& target : targets_.all()) {
        if (done) done = (this->*step)(target);
      }
    }
    progress_.clear();
    // Users come last, so that applications find all their keys when they can log in.
    if (done && args_.users) done = users_.add(*any_node_);
    if (done) done = targets_.compare(*any_node_);
    if (done) return finish();
    const bool is_denied =
        done.error().code == ErrorCode::PermissionDenied && totals().written == 0;
    if (!has_begun() || (is_denied && !targets_.has_begun())) take_marks_back();
    return stop(done.error());
  }

 private:
  bool has_begun() const { return has_sent_keys_ || targets_.has_begun() || users_.has_begun(); }

  std::string lost_text() const {
    const std::uint64_t fences = files_.lost_fences();
    return fmt::format("{} keys{}", lost_keys_,
                       fences > 0 ? fmt::format(" and {} fences", fences) : "");
  }

  // Changes nothing.
  Status plan() {
    for (const auto& [name, why] : directory_.damage()) warnings_.add(why);
    const auto member = ask_a_member(client_, patience_);
    const auto present = member ? list_keyspaces(client_, patience_) : member.error();
    auto marks = present ? read_marks(directory_) : present.error();
    if (!marks) return marks.error();
    marks_ = std::make_unique<OwnMarks>(directory_, args_, member->cluster_id, *present,
                                        std::move(*marks));
    if (Status chosen = choose_generation(); !chosen) return chosen;
    if (!args_.new_name.empty() && manifest_.keyspaces.size() != 1)
      return invalid("the backup has several keyspaces: say with -k which one --as means");
    auto any_node = client_of_any(client_, line_);
    if (!any_node) return any_node.error();
    any_node_ = std::move(*any_node);
    if (Status planned = users_.plan(*any_node_, manifest_); !planned) return planned;
    Status planned = targets_.plan(manifest_, *present, *marks_);
    changes_ = planned_changes(targets_);
    return planned;
  }

  Status choose_generation() {
    const Generations& all = directory_.generations();
    Result<std::uint64_t> number = args_.at ? generation_at(all, *args_.at) : marks_->generation();
    if (args_.generation) number = *args_.generation;
    auto manifest = number ? select_generation(all, *number, args_.keyspace) : number.error();
    if (!manifest) return manifest.error();
    manifest_ = std::move(*manifest);
    total_keys_ = manifest_.keys();
    const std::uint64_t newest = all.rbegin()->first;
    if (!args_.generation && !args_.at && *number != newest) {
      warnings_.add(fmt::format(
          "this goes on with the unfinished restore of {}; --generation {} takes the newest",
          generation_text(manifest_), newest));
    }
    warnings_.add_all(loss_notes(all, manifest_));
    warnings_.add_all(unread_notes(manifest_));
    return Done{};
  }

  bool save_mark(const Target& target) {
    if (!can_mark_) return false;
    const Status saved = target.mark.save();
    if (!saved) {
      warnings_.add(fmt::format(
          "{}, so an interrupted restore will begin anew, and need --generation {}{}",
          saved.error().message, manifest_.generation, args_.merges() ? "" : " --missing"));
    }
    can_mark_ = saved.ok();
    return can_mark_;
  }

  // A run that has changed nothing leaves no unfinished restore behind.
  void take_marks_back() {
    if (args_.is_dry_run) return;
    for (Target& target : targets_.all()) {
      if (const RestoreMark* earlier = marks_->find(target.saved->name)) {
        target.mark = *earlier;
        save_mark(target);
      } else {
        target.mark.remove();
      }
    }
  }

  // The id in a mark lets the next run into a keyspace with keys, so an untouched one gets none.
  Status load_rest(Target& target) {
    RestoreMark& mark = target.mark;
    const bool is_resumed = !mark.restore_id.empty();
    if (!is_resumed) {
      mark.restore_id = runtime::os_entropy32();
      mark.keyspace_id = target.keyspace.id;
      if (!save_mark(target)) mark.restore_id.clear();
    }
    for (std::uint32_t i = mark.parts_done; i < kParts; ++i) {
      if (Status done = load_part(target, i, is_resumed); !done) {
        if (!is_resumed && done.error().code == ErrorCode::PermissionDenied &&
            target.counts.written == 0) {
          mark.restore_id.clear();
          mark.parts_done = 0;
          save_mark(target);
        }
        return done;
      }
      mark.parts_done = i + 1;
      if (!target.saved->parts[i].rows.empty()) save_mark(target);
    }
    return Done{};
  }

  Status check_done_parts(Target& target) {
    const std::uint64_t unchanged = target.counts.unchanged;
    const std::uint32_t end = std::min(parts_done_before_[target.name], kParts);
    Status done = Done{};
    for (std::uint32_t i = 0; done && i < end; ++i) done = load_part(target, i, true);
    rows_skipped_ += std::exchange(target.counts.unchanged, unchanged) - unchanged;
    return done;
  }

  Status load_part(Target& target, std::uint32_t number, bool is_resumed) {
    const Part& part = target.saved->parts[number];
    const PartPaths paths = directory_.paths(target.saved->name, number);
    const auto refused = [&](const Bytes& key, const Error& error) {
      if (++named_keys_ > kMaxNamedKeys) return;
      warnings_.add("the key " + key_text(key) + " of " + target.name +
                    " is refused: " + error.message);
    };
    const auto sums = [&](std::uint32_t first,
                          std::uint32_t count) -> std::vector<client::SlotSum> {
      // With another separator, the rows of a part are scattered over all slots.
      if (!has_sums_ || target.keyspace.separator != target.settings.separator) return {};
      auto answer = any_node_->slot_sums(target.name, first, count, targets_.level());
      has_sums_ = answer.ok();
      if (!answer || answer->keyspace_id != target.keyspace.id) return {};
      return std::move(answer->slots);
    };
    const ImportTerms terms{args_.replace, target.keyspace.conflict_rule == "lww"};
    KeyspaceLoader loader({client_, patience_, target.name, terms, target.mark.restore_id,
                           target.counts, refused, is_resumed, args_.is_dry_run, sums,
                           client::partitioner_of(target.keyspace.separator), targets_.level()});
    const auto take = [&, now = machine_time()](Row row) -> Status {
      ++rows_seen_;
      progress_.show(rows_seen_,
                     static_cast<double>(rows_seen_) / static_cast<double>(total_keys_));
      if (!row.key.starts_with(args_.prefix)) return Done{};
      if (has_expired(row, now)) ++rows_expired_;
      if (args_.is_dry_run && target.step == TargetStep::Create) {
        ++target.counts.written;
        return Done{};
      }
      has_sent_keys_ = !args_.is_dry_run;
      return loader.add(std::move(row));
    };
    Status done = PatchReader(paths, files_.usable(paths, part.rows)).read_rows(take);
    if (done) done = loader.flush();
    if (done) done = load_fences(paths, part, loader);
    if (!done) return in_keyspace(target, done.error());
    return done;
  }

  Status load_fences(const PartPaths& paths, const Part& part, KeyspaceLoader& loader) {
    Fences fences;
    const auto take = [&](const Row& row) -> Status {
      if (!row.key.starts_with(args_.prefix)) return Done{};
      has_sent_keys_ = !args_.is_dry_run;
      fences[row.key] = row.values.front();
      if (fences.size() < kMaxLoadedFences) return Done{};
      return loader.raise_fences(std::exchange(fences, {}));
    };
    const Status read = PatchReader(paths, files_.usable(paths, part.fences)).read_rows(take);
    return read ? loader.raise_fences(std::move(fences)) : read;
  }

  RestoredKeys totals() {
    RestoredKeys out;
    for (const Target& target : targets_.all()) {
      for (const auto count :
           {&RestoredKeys::written, &RestoredKeys::unchanged, &RestoredKeys::kept,
            &RestoredKeys::refused, &RestoredKeys::replaced, &RestoredKeys::fences})
        out.*count += target.counts.*count;
    }
    return out;
  }

  Json answer_json() {
    Json json = restored_json(totals());
    json["skipped"] = rows_skipped_;
    json["expired"] = rows_expired_;
    json["lost"] = lost_keys_;
    json["damaged"] = files_.damaged();
    json["generation"] = manifest_.generation;
    json["dry_run"] = args_.is_dry_run;
    json["changes"] = changes_;
    if (args_.users) json["users"] = users_.json();
    for (const Target& one : targets_.all())
      json["keyspaces"][one.name] = restored_json(one.counts);
    return warnings_.added_to(std::move(json));
  }

  std::string counts_text(const RestoredKeys& counts) const {
    std::string text =
        fmt::format("{} {}, {} were there already", counts.written,
                    args_.is_dry_run ? "would be written" : "written", counts.unchanged);
    if (counts.replaced > 0)
      text += fmt::format(", {} of the written had another value", counts.replaced);
    if (counts.kept > 0)
      text += fmt::format(", {} keep another value (--replace writes these too)", counts.kept);
    if (counts.fences > 0) text += fmt::format(", with {} fences", counts.fences);
    return text;
  }

  void print_outcome() {
    std::string text = generation_text(manifest_) + ": " + counts_text(totals());
    if (rows_skipped_ > 0) text += fmt::format(", {} were done by an earlier run", rows_skipped_);
    if (rows_expired_ > 0) text += fmt::format("; {} have expired since the backup", rows_expired_);
    if (args_.users) text += "; " + users_.text();
    if (!args_.is_dry_run) return print_note("restored " + text);
    for (const std::string& change : changes_) print_line("would run: " + change);
    for (const Target& one : targets_.all())
      print_line("keyspace " + one.name + ": " + counts_text(one.counts));
    print_line("dry run of " + text);
  }

  ExitCode stop(const Error& cause) {
    const Error error = with_other_alternative(cause, Alternative::ImportAtOne);
    if (!has_begun()) return failed(line_, {error.code, "nothing was written: " + error.message});
    const std::string text = fmt::format(
        "{}; the restore is unfinished, with at least {} keys written: run it again to go on",
        error.message, totals().written);
    const ExitCode code = fail(line_, {error.code, text}, true, answer_json());
    return code == kNotAuthorised ? code : kUnknown;
  }

  ExitCode finish() {
    const RestoredKeys counts = totals();
    if (counts.refused > 0) {
      return stop({ErrorCode::TooLarge,
                   fmt::format("{} keys were refused, so raise the limits that are named above",
                               counts.refused)});
    }
    for (const Target& target : targets_.all()) {
      if (!args_.is_dry_run) target.mark.remove();
    }
    if (!files_.damaged().empty()) {
      warnings_.add(fmt::format("the {} of the damaged files are missing{}", lost_text(),
                                directory_.generations().size() > 1
                                    ? ": another --generation with --missing may have them"
                                    : ""));
    }
    line_.output == OutputForm::Json ? print_json(answer_json()) : print_outcome();
    const bool differs = ((counts.kept > 0 || users_.differ()) && !args_.merges()) ||
                         !files_.damaged().empty() || targets_.mixes_databases();
    return differs ? kConflict : kOk;
  }

  client::Client& client_;
  std::unique_ptr<client::Client> any_node_;
  const CommandLine& line_;
  const RestoreArgs& args_;
  const Directory& directory_;
  Patience patience_;
  ProgressLine progress_{true, args_.is_dry_run ? "comparing: " : "restoring: "};
  Warnings warnings_{&progress_};
  FileCheck files_{directory_};
  Manifest manifest_;
  std::unique_ptr<OwnMarks> marks_;
  RestoreTargets targets_{client_, patience_, args_, warnings_};
  RestoreUsers users_{patience_, args_, warnings_};
  std::vector<std::string> changes_;
  std::map<std::string, std::uint32_t> parts_done_before_;
  bool can_mark_ = !args_.is_dry_run, has_sent_keys_ = false, has_sums_ = true;
  std::uint64_t total_keys_ = 0, lost_keys_ = 0, named_keys_ = 0;
  std::uint64_t rows_seen_ = 0, rows_skipped_ = 0, rows_expired_ = 0;
};

ExitCode restore_backup(client::Client& client, const CommandLine& line, const RestoreArgs& args) {
  const auto directory = Directory::open(args.directory, Directory::Use::Read);
  if (directory) return Restore(client, line, args, **directory).run();
  return failed(line, invalid("nothing was written: " + directory.error().message));
}

}  // namespace
}  // namespace parley::cli::backup

namespace parley::cli {

void declare_restore(Verb& verb) {
  auto& args = verb.define("Write a backup into a cluster of any size", backup::restore_backup);
  args.declare_directory(verb);
  args.declare_keyspace(verb);
  args.declare_generation(verb, "Take this generation [the newest]");
  verb.option("--at", "TIME", args.at_text,
              "Take the newest that began by then, such as 2030-01-31T12:00:00Z");
  verb.option("--as", "NAME", args.new_name, "Give the keyspace this name").validate = refuse_empty;
  verb.option("--rf", "COPIES", args.factors,
              "Set the replication factor, such as 3 or east=3,west=3 [as in the backup]");
  verb.option("--home", "DCS", args.homes, "Make these data centres the homes [as in the backup]");
  args.declare_level(verb, "Write at quorum or each_quorum [quorum]");
  verb.option("--prefix", "TEXT", args.prefix, "Take only keys that begin with this text")
      .validate = refuse_empty;
  verb.flag("--missing", args.missing, "Add the keys that an existing keyspace lacks");
  verb.flag("--replace", args.replace, "Also write keys that have another value");
  verb.flag("--users", args.users, "Also add the saved users that the cluster lacks");
  verb.flag("--skip-damaged", args.skips_damaged, "Go on without the keys of damaged files");
  verb.flag("--dry-run", args.is_dry_run, "Only say what would be written and changed");
  verb.footer =
      "Without --missing or --replace, each keyspace must be new or empty.\n"
      "Repeat it to go on after an interruption, with the same generation.";
}

}  // namespace parley::cli
