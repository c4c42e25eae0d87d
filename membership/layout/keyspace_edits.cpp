#include "membership/layout/keyspace_edits.h"

#include <algorithm>

#include "base/expiry.h"
#include "base/feed_size.h"
#include "base/text.h"
#include "membership/layout/ring_edits.h"
#include "membership/level_code.h"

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

// All but the factor, the conflict rule and the separator.
Status apply_settings(KeyspaceRecord& keyspace, const KeyspaceSettings& settings) {
  const std::uint32_t factor = settings.factor.value_or(keyspace.factor_after());
  if (factor < 1 || factor > kMaxFactor) {
    return invalid("the replication factor is 1 to " + std::to_string(kMaxFactor) + ", not " +
                   std::to_string(factor));
  }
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
  const std::uint32_t copies = std::min(factor, keyspace.factor_before());
  if (level <= kLevelNumberBase + copies) return Done{};
  return invalid("the default level " + std::to_string(level - kLevelNumberBase) +
                 " is above the replication factor " + std::to_string(copies) +
                 (level <= kLevelNumberBase + factor ? ": set it when the factor has changed"
                                                     : ": name a lower one"));
}

// Nobody could name it there to abort a change of its factor, so that ends now. Keyspaces of one
// name get rising times, whatever the clocks say. False: the trash is full.
bool put_in_trash(Layout& layout, KeyspaceRecord& keyspace, WallTime now, TrashAccount* account) {
  if (keyspace.later_factor != 0) step_back(layout);
  keyspace.earlier_factor = keyspace.later_factor = 0;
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
  KeyspaceRecord made;
  made.id = id;
  made.name = name;
  made.replication_factor = settings.factor.value_or(made.replication_factor);
  made.conflict_rule = settings.conflict_rule.value_or(made.conflict_rule);
  made.partitioner = {settings.separator};
  if (Status valid = apply_settings(made, settings); !valid) return valid;
  if (const KeyspaceRecord* there = find_keyspace(layout, name)) {
    const auto settings_of = [](const KeyspaceRecord& one) {
      return std::tuple(one.factor_after(), one.conflict_rule, one.read_level, one.write_level,
                        one.ttl_ms, one.partitioner);
    };
    // A watch may have turned the feed on since.
    const bool has_that_feed = !settings.feed_bytes || there->feed_bytes == made.feed_bytes;
    if (settings_of(*there) == settings_of(made) && has_that_feed) return Done{};
    return Error{ErrorCode::Exists,
                 "the keyspace " + in_quotes(name) +
                     " exists with other settings: parley keyspace list shows them"};
  }
  if (Status free = check_new_name(layout, name); !free) return free;
  if (Status given = give_number(layout, made); !given) return given;
  layout.keyspaces.push_back(std::move(made));
  return Done{};
}

Status create_system_keyspace(Layout& layout, const KeyspaceId& id) {
  if (find_keyspace(layout, kSystemKeyspace) != nullptr) return Done{};
  return give_number(
      layout, layout.keyspaces.emplace_back(KeyspaceRecord{id, std::string(kSystemKeyspace), 1}));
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
  KeyspaceRecord unaltered = *keyspace;
  if (Status valid = apply_settings(*keyspace, settings); !valid) return valid;
  unaltered.version = keyspace->version;
  if (keyspace->is_system() && *keyspace != unaltered)
    return invalid("the keyspace 'system' holds the log of batches: only its factor can change");
  if (!settings.factor || *settings.factor == keyspace->factor_after()) return Done{};
  if (keyspace->later_factor == 0) {
    if (Status idle = check_no_change(layout); !idle) return idle;
  }
  step_back(layout);
  const bool aborts = *settings.factor == keyspace->replication_factor;
  keyspace->earlier_factor = aborts ? 0 : keyspace->replication_factor;
  keyspace->later_factor = aborts ? 0 : *settings.factor;
  return Done{};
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
