#include "tools/cli/backup/restore_targets.h"

#include <algorithm>

#include "base/glob.h"
#include "base/text.h"
#include "tools/cli/backup/restore_dcs.h"
#include "tools/cli/backup/restore_notes.h"
#include "tools/cli/verbs/real_copies.h"

namespace parley::cli::backup {
namespace {

const client::KeyspaceInfo* listed_keyspace(const client::KeyspaceList& list,
                                            const std::string& name) {
  const auto found = std::ranges::find(list.keyspaces, name, &client::KeyspaceInfo::name);
  return found == list.keyspaces.end() ? nullptr : &*found;
}

bool is_redis_database(const Target& target) {
  return Glob("db[1-9]").matches(target.name) || Glob("db1[0-5]").matches(target.name);
}

}  // namespace

Error in_keyspace(const Target& target, const Error& error) {
  return {error.code, "keyspace " + key_text(target.name) + ": " + error.message};
}

Status RestoreTargets::find_usable_dcs(const client::KeyspaceList& present) {
  if (present.keyspaces.empty() || present.keyspaces.front().factors.empty()) return Done{};
  const auto status = patiently(patience_, [this] { return client_.status(); });
  if (!status) return status.error();
  for (const std::string& dc : status->dcs) {
    if (std::ranges::count(status->nodes, dc, &client::StatusRow::dc) > 0)
      usable_dcs_.push_back(dc);
  }
  return Done{};
}

Status RestoreTargets::place(Target& target, const client::KeyspaceList& present) const {
  const client::KeyspaceInfo* own = listed_keyspace(present, target.name);
  const client::KeyspaceInfo* model = own != nullptr ? own : listed_keyspace(present, "default");
  const TargetDcs dcs{usable_dcs_,
                      model != nullptr ? settings_of(*model) : client::KeyspaceSettings(),
                      own != nullptr};
  auto placed = place_keyspace(target.saved->settings, args_.placement, dcs);
  if (!placed) return in_keyspace(target, placed.error());
  target.settings = std::move(*placed);
  return Done{};
}

Status RestoreTargets::plan(const Manifest& manifest, const client::KeyspaceList& present,
                            const OwnMarks& marks) {
  is_whole_ = manifest.only_keyspace.empty() && args_.new_name.empty();
  had_redis_compat_ = manifest.redis_compat;
  sets_redis_compat_ = had_redis_compat_ && !present.redis_compat && !args_.merges() && is_whole_;
  if (Status found = find_usable_dcs(present); !found) return found;
  for (const SavedKeyspace& saved : manifest.keyspaces) {
    Target target{&saved, args_.target_of(saved.name), {}};
    if (Status placed = place(target, present); !placed) return placed;
    target.mark = marks.mark_for(saved.name, manifest.generation);
    TargetState state{.keyspace = listed_keyspace(present, target.name), .merges = args_.merges()};
    if (state.keyspace != nullptr) {
      target.keyspace = *state.keyspace;
      const bool resumes = !target.mark.restore_id.empty();
      const Result<bool> has =
          resumes || state.merges ? Result<bool>(false) : has_keys(target.name);
      if (!has) return has.error();
      state.has_other_keys = *has;
    }
    const auto step = plan_target(saved.name, target.settings, state);
    if (!step) return step.error();
    target.step = *step;
    targets_.push_back(std::move(target));
  }
  for (const Target& one : targets_) {
    if (args_.merges() && one.step == TargetStep::Keep) continue;
    warnings_.add_all(
        placement_notes(one.name, one.saved->settings, one.settings, one.keyspace.factors));
  }
  return Done{};
}

Result<bool> RestoreTargets::has_keys(const std::string& keyspace) {
  client::ScanOptions options;
  options.keyspace = keyspace;
  options.level = level();
  options.limit = 1;
  options.after.emplace();
  while (true) {
    const auto page = scan_patiently(client_, patience_, options);
    if (!page) return page.error();
    if (page->count > 0 || page->is_last()) return page->count > 0;
    options.from = page->next;
    options.after = page->after;
  }
}

Result<client::KeyspaceInfo> RestoreTargets::apply_settings(const Target& target) {
  if (target.step == TargetStep::Create)
    return client_.create_keyspace(target.name, target.settings);
  const auto now = client_.keyspace(target.name);
  if (!now) return now.error();
  const client::KeyspaceSettings& wanted = target.settings;
  // A level that is a number is valid only once there are so many replicas.
  client::KeyspaceSettings possible = wanted;
  cap_levels(possible,
             min_factor({.replication_factor = now->replication_factor, .factors = now->factors}));
  const bool is_complete = possible == wanted;
  possible.factors = with_dropped_dcs(wanted.factors, now->factors);
  auto altered = client_.alter_keyspace(target.name, possible);
  has_begun_ = has_begun_ || altered;
  if (!altered || is_complete) return altered;
  return Error{ErrorCode::NotReady, "its replication factor is still changing"};
}

Status RestoreTargets::prepare() {
  for (Target& target : targets_) {
    if (target.step == TargetStep::Keep) continue;
    auto made = patiently(patience_, [&] {
      auto attempt = apply_settings(target);
      has_begun_ = has_begun_ || attempt || exit_code_of(attempt.error().code) == kUnknown;
      return attempt;
    });
    if (!made) return in_keyspace(target, made.error());
    target.keyspace = std::move(*made);
  }
  if (!sets_redis_compat_) return Done{};
  has_begun_ = true;
  return patiently(patience_, [this] { return client_.set_redis_compat(true); });
}

Status RestoreTargets::compare(client::Client& any_node) {
  const auto present = list_keyspaces(any_node, patience_);
  if (!present) return present.error();
  for (const Target& target : targets_) {
    if (args_.is_dry_run && target.step == TargetStep::Create) continue;
    const client::KeyspaceInfo* now = listed_keyspace(*present, target.name);
    if (now == nullptr || now->id != target.keyspace.id)
      return in_keyspace(target, {ErrorCode::Unavailable, "it was dropped or truncated meanwhile"});
    client::KeyspaceSettings settings = settings_of(*now);
    if (args_.is_dry_run && target.step == TargetStep::Alter)
      settings = altered_settings(*now, target.settings);
    warnings_.add_all(settings_notes(target.name, target.settings, settings));
  }
  warn_of_copies(any_node);
  warn_of_redis_compat(present->redis_compat || (args_.is_dry_run && sets_redis_compat_));
  if (!args_.is_dry_run || !args_.users) warn_of_rights(any_node, *present);
  return Done{};
}

void RestoreTargets::warn_of_copies(client::Client& any_node) {
  std::map<std::string, client::KeyspaceSettings> placed;
  for (const Target& target : targets_) {
    if (!args_.merges() || target.step == TargetStep::Create) placed[target.name] = target.settings;
  }
  if (placed.empty()) return;
  const auto status = any_node.status();
  if (!status) return warnings_.add(unknown_copies_text(status.error()));
  warnings_.add_all(placement_warnings(*status, placed));
}

// The setting gives SELECT another meaning for all clients, so a cluster in use keeps its own.
void RestoreTargets::warn_of_redis_compat(bool is_on) {
  const bool has_databases = is_whole_ || std::ranges::any_of(targets_, is_redis_database);
  if (is_on == had_redis_compat_ || (!has_databases && targets_.front().name != "default")) return;
  mixes_databases_ = has_databases && !is_on;
  warnings_.add(
      is_on ? "redis-compat stays on, but was saved as off: `parley redis-compat off` changes that"
            : "redis-compat stays off, but was saved as on: until `parley redis-compat on`, Redis "
              "clients use database 0 whichever they select");
}

void RestoreTargets::warn_of_rights(client::Client& any_node, const client::KeyspaceList& present) {
  const auto is_another = [](const Target& one) { return one.keyspace.id != one.saved->id; };
  if (std::ranges::none_of(targets_, is_another)) return;
  const auto users = any_node.users();
  if (!users && users.error().code == ErrorCode::Refused) return;  // this cluster has none
  for (const Target& target : targets_) {
    if (users && is_another(target)) {
      warnings_.add_all(rights_notes(*target.saved, target.name, users->rows, present.trash));
    } else if (target.step == TargetStep::Create) {
      warnings_.add("the keyspace " + target.name +
                    " is new, so users need parley user grant for a right to it");
    }
  }
}

}  // namespace parley::cli::backup
