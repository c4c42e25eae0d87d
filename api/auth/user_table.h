// UserTable: the users of a cluster and their rights, as one node knows them. Pure.
//
// A user is known by the hash of its password, and never changes but once: it is removed, and stays
// in the table as removed. Merging takes the greater of two entries, and a removed one is greater
// than any other. So order, repetition and partitions cannot matter, and a revocation always wins.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace parley::api {

// What a request needs. The numbers are those of the schema.
enum class Right : std::uint8_t { None, Login, Read, Write, Observe, Admin };

namespace auth {

// Whoever has the cluster's secret.
inline constexpr std::string_view kOperator = "operator";

struct User {
  bool is_removed = false;  // first, for the order
  std::string name = {};
  std::set<KeyspaceId> read = {}, write = {};
  bool observe = false, admin = false;

  // `keyspace` counts for Read and Write.
  bool has(Right right, const KeyspaceId& keyspace) const;
  auto operator<=>(const User&) const = default;
};

class UserTable {
 public:
  static constexpr std::size_t kMaxUsers = 10'000;  // with the removed ones; a merge may exceed it

  // Adding the same again changes nothing. Errors: InvalidArgument, TooLarge.
  Status add(const Bytes& password_hash, const User& user);
  // All of that name: both sides of a partition may have added one. False: there never was any.
  bool remove(const std::string& name);
  // True if this has changed.
  bool merge(const UserTable& other);

  const User* find(const Bytes& password_hash) const;
  const std::map<Bytes, User>& users() const { return users_; }

  // Equal tables have equal bytes.
  Bytes encode() const;
  static std::optional<UserTable> decode(ByteView bytes);

 private:
  std::map<Bytes, User> users_;
};

}  // namespace auth
}  // namespace parley::api
