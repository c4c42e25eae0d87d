// SessionTokens: the contexts that a session keeps of its keys, and their form as a token for a
// cookie. docs/use/session-tokens.md states the rules and the format for all libraries. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace parley::client {

// Returns the context with the greatest stamp. It is empty if none has one, as with siblings.
Bytes latest_stamped(std::span<const Bytes> contexts);

class SessionTokens {
 public:
  // What one request takes.
  static constexpr std::size_t kMaxSent = 4;
  static constexpr std::size_t kMaxKeys = 1024, kMaxContextsOfKey = 64, kMaxContextsInToken = 16;
  // In characters.
  static constexpr std::size_t kDefaultTokenSize = 2048, kMaxTokenSize = 16384;

  enum class Mark : std::uint8_t {
    None,
    Degraded,  // All replicas have answered, or the read has only fallen back to a lower level.
    Partial,   // A hint, or a replica that was out of reach, may have what the answer lacks.
  };
  static Mark mark_of(bool is_degraded, bool is_partial);

  // Returns the name under which a key is held.
  static Bytes id_of(std::string_view keyspace, ByteView key);

  // Returns nullopt for text that token() has not made. Empty text is an empty session.
  static std::optional<SessionTokens> parse(std::string_view token);
  // Returns the most recently used keys that fit into `max_size` characters.
  std::string token(std::size_t max_size = kDefaultTokenSize) const;

  // Returns the key's contexts, the oldest first. There may be more than kMaxSent.
  std::vector<Bytes> of(const Bytes& id) const;
  // Notes the answer of a call that has read the key with `sent` as its `at_least`. That may be a
  // get, a command on a CRDT, or a write that reads first.
  void note_read(const Bytes& id, std::span<const Bytes> sent, ByteView context, Mark mark);
  // Drops `used`, and adds `context` unless that is empty. A write that has not read first uses
  // the context that it was sent with, and one whose outcome is unknown uses none.
  void replace(const Bytes& id, std::span<const Bytes> used, ByteView context);

 private:
  struct Entry {
    std::vector<Bytes> contexts;
    std::uint64_t last_use = 0;
  };

  std::map<Bytes, Entry> entries_;         // by id
  std::map<std::uint64_t, Bytes> by_use_;  // the same ids
  std::uint64_t uses_ = 0;
};

}  // namespace parley::client
