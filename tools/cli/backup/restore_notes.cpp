#include "tools/cli/backup/restore_notes.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/command_text.h"
#include "base/separator.h"
#include "base/split.h"
#include "tools/cli/backup/restore_dcs.h"
#include "tools/cli/backup/restore_plan.h"
#include "tools/cli/print/output.h"

namespace parley::cli::backup {
namespace {

std::string factor_flag(const client::KeyspaceSettings& settings) {
  return "--rf " + (settings.factors.empty() ? std::to_string(settings.replication_factor)
                                             : client::factors_text(settings.factors));
}

std::string placement_flags(const client::KeyspaceSettings& settings) {
  return factor_flag(settings) +
         (settings.homes.empty() ? "" : " --home " + client::dcs_text(settings.homes));
}

std::vector<std::string> each_setting(const client::KeyspaceSettings& settings) {
  const std::int64_t ttl = settings.ttl_ms.value_or(0);
  const std::uint64_t feed = settings.feed_bytes.value_or(0);
  const std::string exact_ttl = ttl % 1000 == 0 ? ttl_text(ttl) : fmt::format("{}ms", ttl);
  std::vector<std::string> flags{placement_flags(settings),
                                 "--conflicts " + settings.conflict_rule,
                                 "--read " + settings.read_level,
                                 "--write " + settings.write_level,
                                 "--ttl " + (ttl == 0 ? "never" : exact_ttl),
                                 "--feed " + (feed == 0 ? "off" : std::to_string(feed))};
  if (!settings.separator.empty())
    flags.push_back("--separator " + separator_text(settings.separator));
  return flags;
}

bool lists(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::count(names, name) > 0;
}

bool had_erased_keyspace(const client::User& user, const std::vector<client::KeyspaceInfo>& trash) {
  const auto is_erased = [&trash](const std::string& name) {
    return std::ranges::count(trash, name, &client::KeyspaceInfo::name) == 0;
  };
  return std::ranges::any_of(user.dropped_read, is_erased) ||
         std::ranges::any_of(user.dropped_write, is_erased);
}

}  // namespace

std::vector<std::string> loss_notes(const Generations& all, const Manifest& chosen) {
  std::vector<std::string> out;
  for (const Loss& loss : losses_to_name(all, chosen)) {
    const SavedKeyspace* now = chosen.find(loss.keyspace);
    out.push_back(fmt::format(
        "the keyspace {} lost keys after {}, which has {} of them, while generation {} {}: "
        "--generation {} takes the older one",
        loss.keyspace, generation_text(all.at(loss.generation)), loss.keys, chosen.generation,
        now == nullptr ? "lacks the keyspace" : fmt::format("has {}", now->keys()),
        loss.generation));
  }
  return out;
}

std::string settings_flags(const client::KeyspaceSettings& settings,
                           const client::KeyspaceSettings* other) {
  std::string out;
  client::KeyspaceSettings named = settings;
  if (other != nullptr) named.factors = with_dropped_dcs(settings.factors, other->factors);
  for (const std::string& flag : each_setting(named)) {
    if (other == nullptr || !lists(each_setting(*other), flag))
      out += (out.empty() ? "" : " ") + flag;
  }
  return out;
}

std::vector<std::string> placement_notes(const std::string& keyspace,
                                         const client::KeyspaceSettings& saved,
                                         const client::KeyspaceSettings& placed,
                                         const std::vector<client::DcFactor>& present) {
  std::vector<std::string> out;
  if (!std::ranges::equal(saved.factors, placed.factors, {}, &client::DcFactor::dc,
                          &client::DcFactor::dc)) {
    out.push_back(fmt::format("the keyspace {} was saved with {}, and gets {}", keyspace,
                              placement_flags(saved), placement_flags(placed)));
  }
  for (const client::DcFactor& one : with_dropped_dcs(placed.factors, present)) {
    if (one.factor == 0)
      out.push_back(fmt::format("the keyspace {} gives up its replicas in {}", keyspace, one.dc));
  }
  return out;
}

std::vector<std::string> settings_notes(const std::string& keyspace,
                                        const client::KeyspaceSettings& saved,
                                        const client::KeyspaceSettings& present) {
  std::vector<std::string> out;
  if (saved.conflict_rule != present.conflict_rule) {
    out.push_back(fmt::format("the keyspace {} keeps the conflict rule {}, and was saved with {}",
                              keyspace, present.conflict_rule, saved.conflict_rule));
  }
  if (saved.separator != present.separator) {
    out.push_back(fmt::format("the keyspace {} has {}, and was saved with {}", keyspace,
                              separator_phrase(present.separator),
                              separator_phrase(saved.separator)));
  }
  client::KeyspaceSettings possible = saved;
  possible.separator = present.separator;
  possible.conflict_rule = present.conflict_rule;
  if (const std::string flags = settings_flags(possible, &present); !flags.empty()) {
    out.push_back(fmt::format("the keyspace {} keeps {}, unlike its backup: {} changes that",
                              keyspace, settings_flags(present, &possible),
                              command_text("keyspace alter", {keyspace}, split(flags, " "))));
  }
  return out;
}

std::vector<std::string> rights_notes(const SavedKeyspace& saved, const std::string& target,
                                      const std::vector<client::User>& users,
                                      const std::vector<client::KeyspaceInfo>& trash) {
  const auto had = [&](const std::vector<std::string>& dropped) {
    return lists(dropped, target) || lists(dropped, saved.id);
  };
  std::vector<std::string> out, perhaps;
  bool is_used = false;
  for (const client::User& user : users) {
    const bool writes = lists(user.write, target), reads = lists(user.read, target);
    is_used = is_used || writes || reads;
    if (user.admin || writes) continue;
    const bool may_read = reads || lists(user.read, client::kAllKeyspaces);
    if (had(user.dropped_write) || (had(user.dropped_read) && !may_read)) {
      out.push_back(fmt::format(
          "user {} lost its right when the keyspace was dropped: {} gives it back", user.name,
          command_text("user grant", {user.name},
                       {had(user.dropped_write) ? "--write" : "--read", target})));
    } else if (had_erased_keyspace(user, trash)) {
      perhaps.push_back(user.name);
    }
  }
  if (is_used || !out.empty()) return out;
  // Nothing tells the first id of a keyspace that was truncated before the backup, and erased
  // since.
  return {fmt::format(
      "no user has a right of its own to the keyspace {}{}: use parley user add, or parley user "
      "grant",
      target,
      perhaps.empty() ? ""
                      : ", and " + comma_list(perhaps) + " lost one to a keyspace that is erased")};
}

}  // namespace parley::cli::backup
