#include "membership/layout/keyspace_edits.h"

#include <algorithm>
#include <array>

#include "base/expiry.h"
#include "base/feed_size.h"
#include "base/separator.h"
#include "base/text.h"
#include "membership/layout/distribution.h"
#include "membership/layout/ring_edits.h"
#include "membership/level_code.h"
#include "membership/placement.h"

namespace parley::membership {
namespace {

constexpr std::size_t kMaxNameBytes = 48;

std::string in_quotes(std::string_view name) { return "'" + key_text(name.substr(0, 64)) + "'"; }
Error not_found(std::string_view name) {
  return {ErrorCode::NotFound, "there is no keyspace " + in_quotes(name)};
}
Error not_in_trash(std::string_view name) {
  return {ErrorCode::NotFound, "the trash has no keyspace " + in_quotes(name)};
}

KeyspaceRecord* find_live(Layout& layout, std::string_view name) {
  return const_cast<KeyspaceRecord*>(find_keyspace(layout, name));
}

Status check_new_name(const Layout& layout, std::string_view name) {
  if (name.empty() || name.size() > kMaxNameBytes ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") != std::string_view::npos) {
    return invalid("a keyspace is named by 1 to " + std::to_string(kMaxNameBytes) +
                   " lower-case letters, digits, '-' or '_', not " + in_quotes(name));
  }
  if (name == "status" || name == kSystemKeyspace)
    return invalid("the name " + in_quotes(name) + " is reserved: choose another one");
  const std::size_t hidden = find_keyspace(layout, kSystemKeyspace) != nullptr ? 1 : 0;
  if (layout.keyspaces.size() - trash_size(layout) - hidden >= kMaxKeyspaces) {
    return invalid("a cluster has at most " + std::to_string(kMaxKeyspaces) +
                   " keyspaces: drop one first");
  }
  return Done{};
}

// Stores keep the upper half of the numbers for hints.
Status give_number(Layout& layout, KeyspaceRecord& keyspace) {
  keyspace.number = layout.next_keyspace_number++;
  if (keyspace.number <= INT32_MAX) return Done{};
  return Error{ErrorCode::Refused,
               "this cluster has used up its 2^31 creations and truncations of keyspaces: restore "
               "a backup into a new cluster"};
}

// A level that is a number counts the replicas of one centre, and has to work in each.
std::uint32_t min_factor(ring::Factors factors) {
  std::uint32_t min = kMaxFactor;
  for (const ring::DcId dc : factors.dcs()) min = std::min(min, factors.of(dc));
  return min;
}

// Applies all but the conflict rule, the separator and the distribution, which is to be `later`.
Status apply_settings(KeyspaceRecord& keyspace, const KeyspaceSettings& settings,
                      const Distribution& later) {
  const std::uint32_t factor = min_factor(later.factors);
  keyspace.read_level = settings.read_level.value_or(keyspace.read_level);
  keyspace.write_level = settings.write_level.value_or(keyspace.write_level);
  keyspace.ttl_ms = settings.ttl_ms.value_or(keyspace.ttl_ms);
  keyspace.feed_bytes = settings.feed_bytes.value_or(keyspace.feed_bytes);
  ++keyspace.version;
  if (keyspace.feed_bytes != 0 &&
      (keyspace.feed_bytes < kMinFeedBytes || keyspace.feed_bytes > kMaxFeedBytes))
    return invalid(std::string("the size of a feed is ") + kFeedSizes);
  if (keyspace.ttl_ms != 0) {
    if (Status valid = check_expiry({Expiry::Kind::After, keyspace.ttl_ms}); !valid) return valid;
  }
  const std::uint32_t level = std::max(keyspace.read_level, keyspace.write_level);
  const std::uint32_t copies = std::min(factor, min_factor(keyspace.before().factors));
  if (level <= kLevelNumberBase + copies) return Done{};
  return invalid("the default level " + std::to_string(level - kLevelNumberBase) +
                 " is above the replication factor " + std::to_string(copies) +
                 (level <= kLevelNumberBase + factor ? ": set it when the factor has changed"
                                                     : ": name a lower one"));
}

std::string level_text(LevelCode code) {
  constexpr std::array kNames = {"all",    "quorum",       "one",        "any",
                                 "serial", "local_quorum", "each_quorum"};
  return code < kNames.size() ? kNames.at(code) : std::to_string(code - kLevelNumberBase);
}

std::string ttl_text(std::int64_t millis) {
  if (millis == 0) return "never";
  return millis % 1000 == 0 ? std::to_string(millis / 1000) + "s" : std::to_string(millis) + "ms";
}

std::string feed_text(std::uint64_t bytes) {
  return bytes == 0 ? "off" : std::to_string(bytes) + " bytes";
}

// Exists, with each setting that differs. The conflict rule and the separator decide what keys
// mean, so they count even if they are not named. Operators may have altered any of the others.
Status check_same_settings(const Layout& layout, const KeyspaceRecord& there,
                           const KeyspaceSettings& settings) {
  const auto wanted = settings.factors.empty() ? altered_distribution(layout, there, settings)
                                               : new_distribution(layout, settings);
  if (!wanted) return wanted.error();
  const auto factors_text = [&layout](ring::Factors factors) {
    if (layout.dcs.empty()) return std::to_string(factors.total());
    std::string text;
    for (const ring::DcId dc : factors.dcs())
      text += "," + dc_name(layout, dc) + "=" + std::to_string(factors.of(dc));
    return text.substr(1);
  };
  const auto homes_text = [&layout](ring::DcSet homes) {
    std::string text;
    for (const ring::DcId dc : homes) text += "," + dc_name(layout, dc);
    return text.substr(1);
  };
  const auto rule_text = [](ConflictRule rule) { return std::string(to_text(rule)); };
  const auto byte_text = [](std::optional<char> byte) {
    return byte ? "'" + separator_text(Bytes(1, *byte)) + "'" : "none";
  };
  std::string differences;
  const auto compare = [&](const char* name, const auto& has, const auto& asked, auto text) {
    if (has == asked) return;
    differences += std::string("its ") + name + " is " + text(has) + ", not " + text(asked) + "; ";
  };
  compare("conflict rule", there.conflict_rule,
          settings.conflict_rule.value_or(ConflictRule::Siblings), rule_text);
  compare("separator", there.partitioner.separator, settings.separator, byte_text);
  compare("replication factor", there.after().factors, wanted->factors, factors_text);
  if (!settings.homes.empty()) compare("home", there.after().homes, wanted->homes, homes_text);
  compare("read level", there.read_level, settings.read_level.value_or(there.read_level),
          level_text);
  compare("write level", there.write_level, settings.write_level.value_or(there.write_level),
          level_text);
  compare("TTL", there.ttl_ms, settings.ttl_ms.value_or(there.ttl_ms), ttl_text);
  compare("feed", there.feed_bytes, settings.feed_bytes.value_or(there.feed_bytes), feed_text);
  if (differences.empty()) return Done{};
  return Error{ErrorCode::Exists, "the keyspace " + in_quotes(there.name) +
                                      " exists with other settings: " + differences +
                                      "name the settings that it has, or choose another name"};
}

// Released clients abort a change by naming the earlier factor, of which they know only the total.
bool is_one_factor_ambiguous(const KeyspaceRecord& keyspace, const Distribution& later) {
  return changes_dcs(keyspace) || (keyspace.later_factor != 0 && later.factors.dcs().size() > 1 &&
                                   later != keyspace.before() && later != keyspace.after());
}

// A keyspace may turn its own change elsewhere, but not one that it only follows.
Status begin_keyspace_change(Layout& layout, KeyspaceRecord& keyspace, const Distribution& later) {
  const Distribution of_default = find_keyspace(layout, "default")->after();
  if (keyspace.is_system() && later != system_distribution(of_default, later.factors))
    return invalid("the keyspace 'system' has the centres and homes of 'default': alter that one");
  const bool follows =
      !layout.leaving_dcs.empty() || (keyspace.is_system() && changes_dcs(keyspace));
  if (keyspace.later_factor == 0 || follows) {
    if (Status idle = check_no_change(layout); !idle) return idle;
  }
  step_back(layout);
  set_later_distribution(layout, keyspace, later);
  if (keyspace.name == "default") let_system_follow(layout);
  return Done{};
}

// Nobody could name it there to abort its own change, so that ends now; the removal of a centre
// goes on. Keyspaces of one name get rising times, whatever the clocks say. False: the trash is
// full.
bool put_in_trash(Layout& layout, KeyspaceRecord& keyspace, WallTime now, TrashAccount* account) {
  if (keyspace.later_factor != 0 && layout.leaving_dcs.empty()) {
    step_back(layout);
    set_later_distribution(layout, keyspace, keyspace.distribution());
  }
  for (const KeyspaceRecord& one : layout.keyspaces) {
    if (one.name == keyspace.name) now.millis = std::max(now.millis, one.dropped_at.millis + 1);
  }
  keyspace.dropped_at = now;
  TrashAccount unknown;
  return make_room_in_trash(layout, keyspace.number, account != nullptr ? *account : unknown);
}

}  // namespace

const KeyspaceRecord* find_keyspace(const Layout& layout, std::string_view name) {
  const auto at = std::ranges::find_if(
      layout.keyspaces, [name](const auto& one) { return one.name == name && !one.is_dropped(); });
  return at == layout.keyspaces.end() ? nullptr : &*at;
}

Status create_keyspace(Layout& layout, const std::string& name, const KeyspaceId& id,
                       const KeyspaceSettings& settings) {
  const KeyspaceRecord* there = find_keyspace(layout, name);
  if (there != nullptr && !there->is_system()) return check_same_settings(layout, *there, settings);
  const auto distribution = new_distribution(layout, settings);
  if (!distribution) return distribution.error();
  KeyspaceRecord made;
  made.id = id;
  made.name = name;
  set_distribution(layout, made, *distribution);
  made.conflict_rule = settings.conflict_rule.value_or(made.conflict_rule);
  made.partitioner = {settings.separator};
  if (Status valid = apply_settings(made, settings, *distribution); !valid) return valid;
  if (Status free = check_new_name(layout, name); !free) return free;
  if (Status given = give_number(layout, made); !given) return given;
  layout.keyspaces.push_back(std::move(made));
  return Done{};
}

Status create_system_keyspace(Layout& layout, const KeyspaceId& id) {
  if (find_keyspace(layout, kSystemKeyspace) != nullptr) return Done{};
  KeyspaceRecord made{id, std::string(kSystemKeyspace), 1};
  set_distribution(layout, made, *new_distribution(layout, {}));
  return give_number(layout, layout.keyspaces.emplace_back(std::move(made)));
}

Status alter_keyspace(Layout& layout, std::string_view name, const KeyspaceSettings& settings) {
  KeyspaceRecord* keyspace = find_live(layout, name);
  if (keyspace == nullptr) return not_found(name);
  if (settings.conflict_rule.value_or(keyspace->conflict_rule) != keyspace->conflict_rule) {
    return invalid(
        "the conflict rule of a keyspace cannot change: create another keyspace, and import the "
        "keys");
  }
  if (settings.separator && settings.separator != keyspace->partitioner.separator) {
    return invalid(
        "the separator of a keyspace cannot change: create another keyspace, and import the keys");
  }
  const auto later = altered_distribution(layout, *keyspace, settings);
  if (!later) return later.error();
  if (settings.factor && is_one_factor_ambiguous(*keyspace, *later)) {
    return invalid("the replicas of " + in_quotes(name) +
                   " are changing, so name the factor of each centre, as in --rf east=3,west=3");
  }
  KeyspaceRecord unaltered = *keyspace;
  if (Status valid = apply_settings(*keyspace, settings, *later); !valid) return valid;
  unaltered.version = keyspace->version;
  if (keyspace->is_system() && *keyspace != unaltered)
    return invalid("the keyspace 'system' holds the log of batches: only its factor can change");
  return *later == keyspace->after() ? Done{} : begin_keyspace_change(layout, *keyspace, *later);
}

Status truncate_keyspace(Layout& layout, std::string_view name, const KeyspaceId& id, WallTime now,
                         TrashAccount* account) {
  KeyspaceRecord* keyspace = find_live(layout, name);
  if (keyspace == nullptr || keyspace->is_system()) return not_found(name);
  KeyspaceRecord old = *keyspace;
  old.is_truncated = true;
  // If it comes back, it must not share the rights of the keyspace that goes on.
  old.first_id = id;
  std::ranges::reverse(old.first_id.octets);
  keyspace->first_id = keyspace->rights_id();
  keyspace->id = id;
  if (Status given = give_number(layout, *keyspace); !given) return given;
  ++keyspace->version;
  put_in_trash(layout, layout.keyspaces.emplace_back(std::move(old)), now, account);
  return Done{};
}

Status drop_keyspace(Layout& layout, std::string_view name, WallTime now, TrashAccount* account) {
  if (name == "default") return invalid("the keyspace 'default' cannot be dropped: truncate it");
  KeyspaceRecord* keyspace = find_live(layout, name);
  if (keyspace == nullptr || keyspace->is_system()) return not_found(name);
  if (put_in_trash(layout, *keyspace, now, account)) return Done{};
  return Error{ErrorCode::Refused, "the trash holds " + std::to_string(kMaxTrash) +
                                       " keyspaces: make room with parley keyspace erase"};
}

Status undrop_keyspace(Layout& layout, std::string_view name, const std::string& new_name,
                       const TrashAccount& account) {
  const auto rank = [&account](const KeyspaceRecord& one) {
    return std::pair(!one.is_truncated || !account.is_empty(one), one.dropped_at);
  };
  KeyspaceRecord* newest = nullptr;
  for (KeyspaceRecord& one : layout.keyspaces) {
    if (one.name != name || !one.is_dropped()) continue;
    if (newest == nullptr || rank(*newest) < rank(one)) newest = &one;
  }
  if (newest == nullptr) return not_in_trash(name);
  if (find_keyspace(layout, new_name) != nullptr) {
    return Error{ErrorCode::Exists,
                 "a keyspace " + in_quotes(new_name) + " exists: give another name with --as"};
  }
  if (Status free = check_new_name(layout, new_name); !free) return free;
  newest->name = new_name;
  newest->dropped_at = {};
  newest->is_truncated = false;
  ++newest->version;
  return Done{};
}

Status erase_keyspace(Layout& layout, std::string_view name) {
  const auto is_meant = [name](const auto& one) { return one.is_dropped() && one.name == name; };
  return std::erase_if(layout.keyspaces, is_meant) > 0 ? Status(Done{}) : not_in_trash(name);
}

void erase_dropped_before(Layout& layout, WallTime time) {
  std::erase_if(layout.keyspaces,
                [time](const auto& one) { return one.is_dropped() && one.dropped_at < time; });
}

std::string redis_keyspace(unsigned database) {
  return database == 0 ? "default" : "db" + std::to_string(database);
}

}  // namespace parley::membership
