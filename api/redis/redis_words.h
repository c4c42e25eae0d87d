// Redis's commands as this server knows them: how many words they have, which of these are keys,
// and why others are refused. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace parley::api {

enum class RedisKind : std::uint8_t {
  Plain,
  Waits,   // for all earlier commands of its connection
  Reads,   // its answer is as large as the values that it finds
  Writes,  // there is a receipt of it
  ReadsAndWrites,
  Lists,      // it reads keys that its words do not name
  Imports,    // it writes such keys, and there is a receipt of it
  Flushes,    // the same, but it is served only where databases are keyspaces
  Steers,     // what becomes of other commands depends on it: there is always room for it
  Watches,    // later commands have to see what it has seen
  Commits,    // it has the keys and the size of the transaction, and finds room by itself
  Publishes,  // it waits for all earlier commands but those of its kind
};

struct RedisWord {
  std::string_view name;
  std::size_t least = 1, most = 1;  // words, the name included
  std::size_t key_step = 0;         // from the second word on, each so many is a key; 0: none
  RedisKind kind = RedisKind::Plain;
  bool is_script = false;  // the third word says how many keys follow it

  // No other command of its connection is under way beside it.
  bool runs_alone() const {
    return kind == RedisKind::Lists || kind == RedisKind::Imports || kind == RedisKind::Flushes ||
           kind == RedisKind::Watches;
  }
  bool reads() const {
    return kind == RedisKind::Reads || kind == RedisKind::ReadsAndWrites ||
           kind == RedisKind::Commits;
  }
  bool writes() const {
    return kind == RedisKind::ReadsAndWrites || kind == RedisKind::Writes ||
           kind == RedisKind::Imports || kind == RedisKind::Flushes;
  }
};

// Whoever writes a key twice in one pipeline means the second write to be the later one.
std::vector<ByteView> keys_of(const RedisWord& word, const std::vector<Bytes>& words);
// Which of the words is the first key; 0: none is.
std::size_t first_key_word(const RedisWord& word, const std::vector<Bytes>& words);
// Whether it stands behind the key and the value of SET. `option` in capitals.
bool has_set_option(const std::vector<Bytes>& words, std::string_view option);

// "SET" of "set".
std::string capitals(std::string text);
std::optional<std::size_t> number_of(ByteView text);

// Of a command that is not served.
struct NotServed {
  std::string why;         // an error line
  bool writes = false;     // so there is a receipt of it
  bool key_first = false;  // the word behind its name is the key that it writes
};
// `name` in capitals.
NotServed not_served(const std::string& name);
inline constexpr std::string_view kUnknownCommand = "unknown";
// The name of such a command if Redis has it, else kUnknownCommand. It stays valid for ever.
std::string_view unserved_name(const Bytes& typed);
// The error line for too few or too many words.
std::string wrong_arguments(const std::string& command);
// The error line for several keys in one step. `what`: "a script".
std::string cross_slot_line(const std::string& what);

inline constexpr std::string_view kWrongTypeLine =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNoSuchDatabaseLine =
    "ERR DB index is out of range written=no: the cluster is not set to redis-compat";

}  // namespace parley::api
