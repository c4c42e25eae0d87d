// How checkers name a key: "key7" in the keyspace `default`, and "key7@2" in the one with the
// number 2, which is called "ks2". Keyspaces have the same keys, so that mixing them up shows.
#pragma once

#include <cstdint>
#include <string>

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

// Keys of serial/, eventual/ and run/sessions.h: their contexts may shrink.
inline bool is_serial_key(const std::string& key) { return key.starts_with("serial"); }
inline bool is_batch_key(const std::string& key) { return key.starts_with("batch"); }
inline bool is_crdt_key(const std::string& key) { return key.starts_with("crdt"); }
inline bool may_be_purged(const std::string& key) {
  return key.starts_with("session") || is_serial_key(key) || is_batch_key(key) || is_crdt_key(key);
}

// The only key of keyspaces that come and go. They have their own checker (run/scratch.h).
inline constexpr const char* kScratchKey = "scratch";

}  // namespace parley::sim
