#include "tests/sim/partitions/backup_check.h"

#include "api/rows/json_rows.h"
#include "api/rows/row_writer.h"
#include "membership/layout/keyspace_edits.h"
#include "tests/sim/eventual/client_host.h"
#include "tests/sim/truth/converge.h"
#include "tools/cli/backup/interval_scan.h"
#include "tools/cli/backup/reuse.h"
#include "tools/cli/transfer/import_plan.h"

namespace parley::sim {

std::optional<Violation> judge_restored(const std::string& key,
                                        const std::vector<client::Value>& original,
                                        const std::vector<client::Value>& restored,
                                        WallTime horizon, bool was_refused,
                                        const Excuses& excuses) {
  const auto lasting = [](const std::vector<client::Value>& values, WallTime beyond) {
    std::set<std::tuple<Bytes, std::int64_t, ValueType>> out;
    for (const client::Value& one : values) {
      if (one.expires.millis == 0 || one.expires > beyond)
        out.emplace(one.value, one.expires.millis, one.type);
    }
    return out;
  };
  const auto wanted = lasting(original, horizon), copied = lasting(restored, horizon);
  if (lasting(original, {}) == lasting(restored, {}) ||
      excuses.use_if("expiring_copy", wanted == copied) ||
      excuses.use_if("lower_limits", was_refused && std::ranges::includes(wanted, copied)))
    return std::nullopt;
  return Violation{"restored", key,
                   "it has " + text_of(original) + ", and its restored copy " + text_of(restored)};
}

BackupCheck::BackupCheck(Scene& scene)
    : scene_(scene), random_(scene.draw("backup")), source_(*scene.history.partitioned.begin()) {}

std::map<Slot, std::vector<std::string>> BackupCheck::keys_by_slot() const {
  std::map<Slot, std::vector<std::string>> out;
  for (const std::string& key : scene_.all_keys()) {
    if (keyspace_of(key) == source_) out[slot_of(scene_.history.token_of_key(key))].push_back(key);
  }
  return out;
}

Door& BackupCheck::any_door() {
  const SimProcess& node = *scene_.nodes[random_.below(scene_.nodes.size())];
  return scene_.door(node.ready() && !scene_.is_lost(node) ? node : scene_.witness());
}

Status BackupCheck::scan(const client::KeyInterval& keys, Saved& out) {
  using cli::backup::IntervalCutter;
  client::ScanOptions options;
  options.keyspace = keyspace_name(source_);
  options.level = "quorum";
  options.wants = client::ScanWants::Values;
  options.with_fences = options.with_terms = true;
  cli::backup::IntervalScan pages(options, keys, Partitioner{kSeparator}, 0);
  IntervalCutter cutter(keys, out.intervals);
  api::RowWriter writer(api::ExportOptions{});
  for (bool has_more = true; has_more;) {
    options = pages.next_page();
    options.limit = static_cast<std::uint32_t>(1 + random_.below(5));
    const client::ScanPage page = any_door().list(options);
    if (page.error) return *page.error;
    if (!page.is_last() && page.next == options.from && page.after == options.after)
      return invalid("a scan stalls");
    for (const client::ScannedKey& row : page.rows) {
      const auto key = pages.position_of(row);
      if (!key) continue;
      cutter.add(*key, {row.term, row.values.empty() ? 0U : 1U, row.term != 0},
                 IntervalCutter::kBytes / 2);
      if (!row.values.empty()) out.lines.push_back(writer.line(row));
    }
    has_more = pages.advance(page);
  }
  cutter.finish();
  return Done{};
}

Status BackupCheck::save(Slot slot) {
  Saved earlier = saved_[slot], next;
  if (earlier.intervals.empty()) earlier.intervals.push_back({cli::backup::start_of_slot(slot)});
  cli::backup::Descent descent(earlier.intervals);
  for (auto asked = descent.next_questions(); !asked.empty(); asked = descent.next_questions()) {
    const auto answer = any_door().interval_sums(keyspace_name(source_), asked);
    if (!answer) break;
    descent.answered(answer->sums);
  }
  auto line = earlier.lines.begin();
  for (std::size_t i = 0; i < earlier.intervals.size(); line += earlier.intervals[i++].saved.keys) {
    const cli::backup::SavedInterval& one = earlier.intervals[i];
    if (one.is_current) {
      next.intervals.push_back({one.after, one.saved});
      next.lines.insert(next.lines.end(), line, line + one.saved.keys);
      scene_.report.counts.count("ranges", "rows of backups reused", one.saved.keys);
    } else if (Status read = scan(keys_of(earlier.intervals, i, i + 1), next); !read) {
      return read;
    }
  }
  saved_[slot] = std::move(next);
  return Done{};
}

void BackupCheck::save_until(Instant limit) {
  for (const auto& [slot, keys] : keys_by_slot()) {
    if (scene_.world.now() >= limit) return;
    if (!save(slot)) scene_.pass(100ms);
  }
}

Status BackupCheck::retry(const std::function<Status()>& call) {
  Status done = call();
  for (int left = 10; !done && left > 0; --left) {
    scene_.pass(1s);
    done = call();
  }
  return done;
}

bool BackupCheck::create_target() {
  const auto layout = scene_.layouts->ledger().newest();
  target_ = layout->next_keyspace_number;
  scene_.ledger.ignore_keyspaces_from(target_);
  return scene_.layouts->must_choose(
      [name = keyspace_name(target_), id = random_.id<KeyspaceId>()](auto& next) {
        return create_keyspace(next, name, id,
                               {.factor = kReplicas,
                                .conflict_rule = membership::ConflictRule::Siblings,
                                .separator = kSeparator});
      });
}

Status BackupCheck::restore(const Bytes& line) {
  const auto reader = api::read_json_rows("", {});
  (*reader)->add(line);
  const auto row = (*reader)->next();
  if (!row || !row->wrong.empty()) return invalid("a line of the backup is malformed");
  for (client::PutItem item : cli::plan_import(*row, {}, {}).writes) {
    item.key = full_key(target_, item.key);
    const auto error = any_door().write(item, "quorum", item.op).error;
    if (!error) continue;
    if (error->code != ErrorCode::TooLarge && error->code != ErrorCode::SiblingCap) return *error;
    over_limits_.insert(row->key);
  }
  return Done{};
}

Status BackupCheck::copy_and_compare(Slot slot, const std::vector<std::string>& keys) {
  if (Status done = retry([&] { return save(slot); }); !done) return done;
  for (const Bytes& line : saved_[slot].lines) {
    if (Status done = retry([&] { return restore(line); }); !done) return done;
  }
  scene_.report.counts.count("ranges", "rows restored", saved_[slot].lines.size());
  for (const std::string& key : keys) {
    client::ReadResult original, copy;
    Status done = retry([&]() -> Status {
      original = any_door().read(key, "quorum");
      if (original.error) return *original.error;
      copy = any_door().read(full_key(target_, bare_key(key)), "quorum");
      return copy.error ? Status(*copy.error) : Done{};
    });
    if (!done) return done;
    const WallTime horizon = fake::wall_at(scene_.world.now() + 15s);
    const bool was_refused = over_limits_.contains(bare_key(key));
    scene_.history.excuses.count("backups", !was_refused);
    if (const auto violation = judge_restored(key, original.values, copy.values, horizon,
                                              was_refused, scene_.history.excuses))
      scene_.fail(violation->rule, violation->key, violation->what);
  }
  return Done{};
}

void BackupCheck::must_restore() {
  // With one or two replicas, a node that never comes back takes the majority along.
  const auto is_lost = [this](const auto& node) { return scene_.is_lost(*node); };
  // The target gets the centres of `default`, which may be as small.
  if ((scene_.history.replicas.at(source_).min_in_dc() <= 2 ||
       (scene_.dcs && scene_.history.replicas.at(1).min_in_dc() <= 2)) &&
      scene_.history.excuses.use_if("unreadable_key", std::ranges::any_of(scene_.nodes, is_lost)))
    return;
  if (!create_target()) return;
  const auto is_rotten = [this](const std::string& key) {
    return has_only_damaged_copies(scene_, key);
  };
  for (const auto& [slot, keys] : keys_by_slot()) {
    const Status done = copy_and_compare(slot, keys);
    if (done ||
        scene_.history.excuses.use_if("unreadable_key", std::ranges::any_of(keys, is_rotten)))
      continue;
    return scene_.fail(
        "available", keys.front(),
        "a backup or restore of its slot fails after healing: " + done.error().message);
  }
}

}  // namespace parley::sim
