// Users and secrets of a secured cluster, as operators see them. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace parley::client {

// In User::read, this stands for all keyspaces, also later ones.
inline constexpr const char* kAllKeyspaces = "*";

struct User {
  std::string name = {};
  std::vector<std::string> read = {}, write = {};  // keyspaces; writing includes reading
  bool observe = false, admin = false;             // an admin may do everything
  std::vector<std::string> dropped_read = {}, dropped_write = {};  // as in parley.capnp
  bool operator==(const User&) const = default;
};

// What another cluster needs to let a user in with the same password.
struct SavedUser {
  User user = {};
  std::string password_hash = {};  // the 32 bytes of its SHA-256
  bool operator==(const SavedUser&) const = default;
};

// How far a new user or a revocation has come. It goes on spreading by itself.
struct UserChange {
  std::uint32_t members = 0;         // the nodes of one machine count as one, also in `pending`
  std::vector<std::string> pending;  // addresses of those that are not known to have it on disk
};

struct NodeSecurity {
  std::string address;
  std::vector<std::string> fingerprints = {};  // the one in use first; none if it did not answer
  bool insecure = false;  // it takes plain connections without a login, or has no secret
};

}  // namespace parley::client
