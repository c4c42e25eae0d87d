// How checkers name a key: "key7" in the keyspace `default`, and "key7@2" in the one with the
// number 2, which is called "ks2". Keyspaces have the same keys, so that mixing them up shows.
#pragma once

#include <cstdint>
#include <string>

#include "base/hash.h"

namespace parley::sim {

inline std::string full_key(std::uint32_t keyspace, const std::string& key) {
  return keyspace == 1 ? key : key + "@" + std::to_string(keyspace);
}
inline std::string bare_key(const std::string& key) { return key.substr(0, key.rfind('@')); }

inline std::uint32_t keyspace_of(const std::string& key) {
  const auto at = key.rfind('@');
  return at == std::string::npos ? 1 : static_cast<std::uint32_t>(std::stoul(key.substr(at + 1)));
}
inline std::string keyspace_name(std::uint32_t number) {
  return number == 1 ? "default" : "ks" + std::to_string(number);
}
inline std::string keyspace_name(const std::string& key) { return keyspace_name(keyspace_of(key)); }
inline std::uint32_t keyspace_named(const std::string& name) {
  return name == "default" ? 1 : static_cast<std::uint32_t>(std::stoul(name.substr(2)));
}

// The separator of all keyspaces that have one.
inline constexpr char kSeparator = ':';

// The checkers' own rule, so that they notice a node that hashes other bytes.
inline std::uint64_t expected_token(const std::string& key, bool has_separator) {
  const std::string bare = bare_key(key);
  return hash64(has_separator ? bare.substr(0, bare.find(kSeparator)) : bare);
}
// The prefix of a range that has this key; empty if the key has no separator.
inline std::string partition_prefix(const std::string& key) {
  return key.substr(0, key.find(kSeparator) + 1);
}
// "key123" becomes "key0:123" or "key1:123", except for one name in eight.
inline std::string with_partition(std::string name) {
  const std::uint64_t choice = hash64(name) % 8;
  if (choice == 0) return name;
  return name.insert(name.find_first_of("0123456789"), std::to_string(choice % 2) + kSeparator);
}

// Keys of serial/, eventual/, partitions/ and run/sessions.h: their contexts may shrink.
inline bool is_serial_key(const std::string& key) { return key.starts_with("serial"); }
inline bool is_batch_key(const std::string& key) { return key.starts_with("batch"); }
inline bool is_crdt_key(const std::string& key) { return key.starts_with("crdt"); }
inline bool is_removal_key(const std::string& key) { return key.starts_with("removal"); }
inline bool is_equal_put_key(const std::string& key) { return key.starts_with("equal"); }
inline bool is_own_key(const std::string& key) { return key.starts_with("own"); }
inline bool may_be_purged(const std::string& key) {
  return key.starts_with("session") || is_serial_key(key) || is_batch_key(key) ||
         is_crdt_key(key) || is_removal_key(key) || is_equal_put_key(key) || is_own_key(key) ||
         key.starts_with("row");
}

// The only key of keyspaces that come and go. They have their own checker (run/scratch.h).
inline constexpr const char* kScratchKey = "scratch";

}  // namespace parley::sim
