#include "api/auth/user_table.h"

#include <algorithm>

#include "api/auth/audit_log.h"
#include "base/codec.h"
#include "base/text.h"

namespace parley::api::auth {
namespace {

constexpr std::uint8_t kTableFormat = 1;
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

}  // namespace

bool User::has(Right right, const KeyspaceId& keyspace) const {
  if (is_removed) return false;
  switch (right) {
    case Right::None:
    case Right::Login: return true;
    case Right::Read: return admin || write.contains(keyspace) || read.contains(keyspace);
    case Right::Write: return admin || write.contains(keyspace);
    case Right::Observe: return admin || observe;
    case Right::Admin: return admin;
  }
  return false;
}

Status UserTable::add(const Bytes& password_hash, const User& user) {
  if (Status sound = check_user(password_hash, user); !sound) return sound;
  if (const User* known = find(password_hash)) {
    if (*known == user) return Done{};
    if (known->is_removed) return invalid("this password was revoked for good: use a new one");
    return invalid("this password belongs to user " + known->name +
                   ", whose name and rights cannot change: use a new one");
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

bool UserTable::merge(const UserTable& other) {
  bool changed = false;
  for (const auto& [hash, user] : other.users_) {
    const auto [held, is_new] = users_.try_emplace(hash, user);
    if (!is_new && held->second >= user) continue;
    held->second = user;
    changed = true;
  }
  return changed;
}

const User* UserTable::find(const Bytes& password_hash) const {
  const auto found = users_.find(password_hash);
  return found == users_.end() ? nullptr : &found->second;
}

Bytes UserTable::encode() const {
  ByteWriter out;
  out.number(kTableFormat);
  for (const auto& [hash, user] : users_) {
    out.raw(hash);
    out.sized(user.name);
    for (const bool flag : {user.is_removed, user.observe, user.admin})
      out.number(static_cast<std::uint8_t>(flag));
    for (const auto* keyspaces : {&user.read, &user.write}) {
      out.number(static_cast<std::uint32_t>(keyspaces->size()));
      for (const KeyspaceId& id : *keyspaces) out.raw(id.view());
    }
  }
  return out.take();
}

std::optional<UserTable> UserTable::decode(ByteView bytes) {
  ByteReader in(bytes);
  if (in.number<std::uint8_t>() != kTableFormat) return std::nullopt;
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
  }
  if (!in.ok()) return std::nullopt;
  return out;
}

}  // namespace parley::api::auth
