// The options that several verbs take. Each has a function that declares it, and one that the
// verb's check calls.
#pragma once

#include <charconv>
#include <optional>
#include <string>

#include "base/expiry.h"
#include "base/text.h"
#include "tools/cli/line/verb.h"

namespace parley::cli {

// -k.
void add_keyspace(Verb& verb, const char* help = "Use this keyspace [default]");
// -c and --trace, for a verb about one key.
void add_level_and_trace(Verb& verb);
void add_trace(Verb& verb);
// -c and -k, for a verb about many keys.
void add_level_and_keyspace(Verb& verb);
// Makes `level` the word that nodes know. An empty one stays empty.
UsageError check_level(const char* option, std::string& level);
inline UsageError check_level(CommandLine& line) { return check_level("-c", line.level); }

// --at-least, and --or with this help unless it is null. Every line gets their check.
void add_at_least(Verb& verb, const char* or_help =
                                  "With --at-least: go on, with a warning, while a replica "
                                  "that may have that state is out of reach");
UsageError check_at_least(CommandLine& line);

// --data-dir.
Parameter& add_data_dir(Verb& verb, std::string& path, const char* help);

// KEY, --hex and -k. The arguments of a verb about one key derive from it.
struct KeyArgs {
  Bytes key;
  bool hex = false;

  void declare_key(Verb& verb);
  UsageError check_key();
  UsageError check(CommandLine& line);  // the key, and then -c
};

// --ttl and --expires-at.
struct ExpiryOption {
  std::optional<std::string> ttl, time;
  std::optional<Expiry> value;  // nullopt: neither was given

  void declare_ttl(Verb& verb, const char* help) { verb.option("--ttl", "TIME", ttl, help); }
  void declare_time(Verb& verb);
  UsageError check();
};

// --op-id and --first-sent.
struct OpIdOption {
  std::optional<std::string> text, first_sent_text;
  OpId value;  // nil: none was given
  WallTime first_sent;

  void declare(Verb& verb);
  void declare_id(Verb& verb);  // without --first-sent
  UsageError check();
};

// The AMOUNT that is added to a counter.
struct AmountArgument {
  std::optional<std::string> text;
  std::int64_t value = 1;

  void declare(Verb& verb);
  UsageError check();
};

// Decimal, and with blanks around it at most.
template <typename Integer>
std::optional<Integer> typed_integer(std::string_view text) {
  text = trimmed(text);
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

}  // namespace parley::cli
