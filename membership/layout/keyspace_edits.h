// What operators do to keyspaces, as edits of a layout (layout.h). Pure. After an error the layout
// is to be thrown away.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "membership/layout/layout.h"
#include "membership/layout/trash.h"

namespace parley::membership {

inline constexpr std::uint32_t kMaxFactor = 7;     // in one centre
inline constexpr std::uint32_t kMaxReplicas = 15;  // in all centres together
inline constexpr std::size_t kMaxKeyspaceDcs = 5;
inline constexpr std::size_t kMaxKeyspaces = 64;
inline constexpr unsigned kRedisDatabases = 16;

struct DcFactor {
  std::string dc;
  std::uint32_t factor = 0;
};

// What is not named has its default in a new keyspace, and stays as it is in an altered one.
struct KeyspaceSettings {
  std::optional<std::uint32_t> factor = {};  // in each centre of the keyspace
  std::optional<ConflictRule> conflict_rule = {};
  std::optional<LevelCode> read_level = {}, write_level = {};
  std::optional<std::int64_t> ttl_ms = {};
  std::optional<std::uint64_t> feed_bytes = {};
  std::optional<char> separator = {};
  // Instead of `factor`. It has to name each centre that has replicas, with 0 to take them away.
  std::vector<DcFactor> factors = {};
  std::vector<std::string> homes = {};  // a new keyspace has the centres and homes of `default`
};

// None from the trash.
const KeyspaceRecord* find_keyspace(const Layout& layout, std::string_view name);

// `id` is a fresh one. It is ok, and changes nothing, if the keyspace exists with this conflict
// rule, this separator, and the other settings as far as they are named.
// Errors: InvalidArgument, Exists.
Status create_keyspace(Layout& layout, const std::string& name, const KeyspaceId& id,
                       const KeyspaceSettings& settings);
// Changes nothing if it exists. It does not count against kMaxKeyspaces.
Status create_system_keyspace(Layout& layout, const KeyspaceId& id);
// Other factors or homes begin a change, and the earlier ones abort it. Errors: InvalidArgument,
// NotFound, NotReady (another change is under way).
Status alter_keyspace(Layout& layout, std::string_view name, const KeyspaceSettings& settings);
// The name gets the fresh `id`. The data goes to the trash, where earlier truncations may give way
// (trash.h). Without an `account`, all are taken to hold keys.
Status truncate_keyspace(Layout& layout, std::string_view name, const KeyspaceId& id, WallTime now,
                         TrashAccount* account = nullptr);
// Errors: NotFound, InvalidArgument (it is `default`), Refused (the trash is full).
Status drop_keyspace(Layout& layout, std::string_view name, WallTime now,
                     TrashAccount* account = nullptr);
// Takes the newest of that name out of the trash, and calls it `new_name`. An empty truncation
// comes last.
Status undrop_keyspace(Layout& layout, std::string_view name, const std::string& new_name,
                       const TrashAccount& account = {});
// Erases all of that name that are in the trash.
Status erase_keyspace(Layout& layout, std::string_view name);
void erase_dropped_before(Layout& layout, WallTime time);

// "default" for 0, "db1" for 1.
std::string redis_keyspace(unsigned database);

}  // namespace parley::membership
