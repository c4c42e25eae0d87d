#include "api/auth/user_table.h"

#include <algorithm>
#include <utility>

#include "api/auth/audit_log.h"
#include "base/codec.h"
#include "base/text.h"

namespace parley::api::auth {
namespace {

// A table without changed rights has the first format. Nodes of 0.6 must give it the same bytes.
constexpr std::uint8_t kTableFormat = 1, kFormatWithChanges = 2;
constexpr std::size_t kHashBytes = 32;

Status check_user(const Bytes& password_hash, const User& user) {
  if (password_hash.size() != kHashBytes) return invalid("the hash of a password has 32 bytes");
  if (!is_name(user.name))
    return invalid("a user's name is 1 to 64 letters, digits, '-', '_' or '.'");
  if (user.name == kOperator || redacted(user.name) != user.name) {
    return invalid("that name is reserved, or looks like a password: choose another");
  }
  if (user.read.empty() && user.write.empty() && !user.observe && !user.admin) {
    return invalid("a user needs a right: --read KEYSPACE, --write KEYSPACE, --observe or --admin");
  }
  return Done{};
}

const char* wider_right_text(const User& user, const Grant& grant) {
  if (user.holds({Right::Admin})) return "--admin";
  return user.holds({Right::Write, grant.keyspace}) ? "--write" : "--read-all";
}

bool read_changes(ByteReader& in, User& user) {
  for (auto left = in.number<std::uint32_t>(); left > 0; --left) {
    const auto right = static_cast<Right>(in.number<std::uint8_t>());
    const auto id = KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId)));
    if (!id || right < Right::Read || right > Right::Admin) return false;
    user.changes[{right, *id}] = in.number<std::uint64_t>();
  }
  return true;
}

}  // namespace

bool User::holds(const Grant& grant) const {
  if (const auto found = changes.find(grant); found != changes.end()) return found->second % 2 == 1;
  if (grant.right == Right::Read) return read.contains(grant.keyspace);
  if (grant.right == Right::Write) return write.contains(grant.keyspace);
  return grant.right == Right::Admin ? admin : grant.right == Right::Observe && observe;
}

Grants User::grants() const {
  Grants out = {{Right::Observe}, {Right::Admin}};
  for (const KeyspaceId& id : read) out.insert({Right::Read, id});
  for (const KeyspaceId& id : write) out.insert({Right::Write, id});
  for (const auto& [grant, count] : changes) out.insert(grant);
  std::erase_if(out, [this](const Grant& grant) { return !holds(grant); });
  return out;
}

bool User::has(Right right, const KeyspaceId& keyspace) const {
  if (is_removed) return false;
  switch (right) {
    case Right::None:
    case Right::Login: return true;
    case Right::Read:
      // The nil id is that of a Redis database which a read would create.
      return has(Right::Write, keyspace) || holds({right, keyspace}) ||
             (!keyspace.is_nil() && holds({right, kEveryKeyspace}));
    case Right::Write: return holds({right, keyspace}) || holds({Right::Admin});
    case Right::Observe: return holds({right}) || holds({Right::Admin});
    case Right::Admin: return holds({right});
  }
  return false;
}

Status UserTable::add(const Bytes& password_hash, const User& user) {
  if (Status sound = check_user(password_hash, user); !sound) return sound;
  if (const User* known = find(password_hash)) {
    User as_added = *known;
    as_added.changes.clear();
    const Grants held = known->grants(), wanted = user.grants();
    if (as_added == user && std::ranges::includes(held, wanted)) return Done{};
    if (known->name == user.name && held == wanted) return Done{};
    if (known->is_removed) return invalid("this password was revoked for good: use a new one");
    return invalid(
        "this password belongs to user " + known->name +
        ", which this cannot change: use a new one, or `parley user grant` and `revoke`");
  }
  const auto is_namesake = [&user](const auto& one) {
    return !one.second.is_removed && one.second.name == user.name;
  };
  if (std::ranges::any_of(users_, is_namesake)) {
    return invalid("user " + user.name +
                   " exists with another password: remove it first, or choose another name");
  }
  if (users_.size() >= kMaxUsers) {
    return Error{ErrorCode::TooLarge, "a cluster has at most " + std::to_string(kMaxUsers) +
                                          " users, the removed ones included"};
  }
  users_.emplace(password_hash, user);
  return Done{};
}

bool UserTable::remove(const std::string& name) {
  bool found = false;
  for (auto& [hash, user] : users_) {
    if (user.name != name) continue;
    user = {.is_removed = true, .name = name};
    found = true;
  }
  return found;
}

template <typename Edit>
Status UserTable::edit_users(const std::string& name, const Grants& grants, const Edit& edit) {
  if (grants.empty())
    return invalid(
        "name a right: --read KEYSPACE, --read-all, --write KEYSPACE, --observe or --admin");
  UserTable edited;
  for (const auto& [hash, user] : users_) {
    if (user.is_removed || user.name != name) continue;
    if (Status done = edit(edited.users_[hash] = user); !done) return done;
  }
  if (edited.users_.empty()) return Error{ErrorCode::NotFound, "there is no such user"};
  merge(edited);
  return Done{};
}

Status UserTable::grant(const std::string& name, const Grants& grants) {
  return edit_users(name, grants, [&](User& user) -> Status {
    for (const Grant& one : grants) {
      if (!user.holds(one)) ++user.changes[one];
    }
    if (user.changes.size() <= kMaxChanges) return Done{};
    return Error{ErrorCode::TooLarge,
                 "nothing was changed: at most " + std::to_string(kMaxChanges) +
                     " different rights of a user can change, so add a new one"};
  });
}

Status UserTable::revoke(const std::string& name, const Grants& grants) {
  return edit_users(name, grants, [&](User& user) -> Status {
    for (const Grant& one : grants) {
      std::uint64_t& count = user.changes[one];
      count += 2 - count % 2;
    }
    for (const Grant& one : grants) {
      if (!user.has(one.right, one.keyspace)) continue;
      return invalid("nothing was changed: user " + name + " would keep that right through " +
                     wider_right_text(user, one) + ", so revoke that too");
    }
    return Done{};
  });
}

bool UserTable::merge(const UserTable& other) {
  bool changed = false;
  for (const auto& [hash, user] : other.users_) {
    const auto [held, is_new] = users_.try_emplace(hash, user);
    User merged = held->second >= user ? held->second : user;
    for (const User* side : {&std::as_const(held->second), &user}) {
      for (const auto& [right, count] : side->changes)
        merged.changes[right] = std::max(merged.changes[right], count);
    }
    if (merged.is_removed) merged.changes.clear();
    changed = changed || is_new || merged != held->second;
    held->second = std::move(merged);
  }
  return changed;
}

const User* UserTable::find(const Bytes& password_hash) const {
  const auto found = users_.find(password_hash);
  return found == users_.end() ? nullptr : &found->second;
}

Bytes UserTable::encode() const {
  ByteWriter out;
  const bool has_changes =
      std::ranges::any_of(users_, [](const auto& one) { return !one.second.changes.empty(); });
  out.number(has_changes ? kFormatWithChanges : kTableFormat);
  for (const auto& [hash, user] : users_) {
    out.raw(hash);
    out.sized(user.name);
    for (const bool flag : {user.is_removed, user.observe, user.admin})
      out.number(static_cast<std::uint8_t>(flag));
    for (const auto* keyspaces : {&user.read, &user.write}) {
      out.number(static_cast<std::uint32_t>(keyspaces->size()));
      for (const KeyspaceId& id : *keyspaces) out.raw(id.view());
    }
    if (has_changes) out.number(static_cast<std::uint32_t>(user.changes.size()));
    for (const auto& [changed, count] : user.changes) {
      out.number(static_cast<std::uint8_t>(changed.right));
      out.raw(changed.keyspace.view());
      out.number(count);
    }
  }
  return out.take();
}

std::optional<UserTable> UserTable::decode(ByteView bytes) {
  ByteReader in(bytes);
  const auto format = in.number<std::uint8_t>();
  if (format != kTableFormat && format != kFormatWithChanges) return std::nullopt;
  UserTable out;
  while (in.ok() && in.left() > 0) {
    User& user = out.users_[Bytes(in.raw(kHashBytes))];
    user.name = in.sized();
    for (bool* flag : {&user.is_removed, &user.observe, &user.admin})
      *flag = in.number<std::uint8_t>() != 0;
    for (auto* keyspaces : {&user.read, &user.write}) {
      for (auto left = in.number<std::uint32_t>(); left > 0; --left) {
        const auto id = KeyspaceId::from_bytes(in.raw(sizeof(KeyspaceId)));
        if (!id) return std::nullopt;
        keyspaces->insert(*id);
      }
    }
    if (format == kFormatWithChanges && !read_changes(in, user)) return std::nullopt;
  }
  if (!in.ok()) return std::nullopt;
  return out;
}

}  // namespace parley::api::auth
