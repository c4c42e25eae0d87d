// UserTable: the users of a cluster and their rights, as one node knows them. Pure.
//
// A user is known by the hash of its password. Its entry stays as it was added until it is removed,
// and then stays in the table as removed. Merging takes the greater of two entries, and a removed
// one is greater than any other. Each right that is changed later has a counter, which is odd while
// the right is held, and merging takes the greater counter. A revocation always raises it, and so
// passes a concurrent grant. So order, repetition and partitions cannot matter.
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

// The right to read this id is the right to read every keyspace.
inline constexpr KeyspaceId kEveryKeyspace{{'*'}};

struct Grant {
  Right right = Right::None;
  KeyspaceId keyspace = {};  // for Read and Write
  auto operator<=>(const Grant&) const = default;
};
using Grants = std::set<Grant>;

struct User {
  bool is_removed = false;  // first, for the order
  std::string name = {};
  // The rights with which it was added.
  std::set<KeyspaceId> read = {}, write = {};
  bool observe = false, admin = false;
  std::map<Grant, std::uint64_t> changes = {};  // last, for the order

  // `keyspace` counts for Read and Write.
  bool has(Right right, const KeyspaceId& keyspace) const;
  // These two leave out what another right includes.
  bool holds(const Grant& grant) const;
  Grants grants() const;
  auto operator<=>(const User&) const = default;
};

class UserTable {
 public:
  static constexpr std::size_t kMaxUsers = 10'000;  // with the removed ones; a merge may exceed it
  static constexpr std::size_t kMaxChanges = 4096;  // of one user; revocations may exceed it

  // Adding the same again changes nothing. Errors: InvalidArgument, TooLarge.
  Status add(const Bytes& password_hash, const User& user);
  // All of that name: both sides of a partition may have added one. False: there never was any.
  bool remove(const std::string& name);
  // These also concern all of that name, and change nothing if they fail. Errors: NotFound,
  // TooLarge, and InvalidArgument, as for a right that would stay because another includes it.
  Status grant(const std::string& name, const Grants& grants);
  Status revoke(const std::string& name, const Grants& grants);
  // True if this has changed.
  bool merge(const UserTable& other);

  const User* find(const Bytes& password_hash) const;
  const std::map<Bytes, User>& users() const { return users_; }

  // Equal tables have equal bytes.
  Bytes encode() const;
  static std::optional<UserTable> decode(ByteView bytes);

 private:
  template <typename Edit>
  Status edit_users(const std::string& name, const Grants& grants, const Edit& edit);

  std::map<Bytes, User> users_;
};

}  // namespace auth
}  // namespace parley::api
