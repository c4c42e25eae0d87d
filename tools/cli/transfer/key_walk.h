// Walks through the keys of a keyspace, page after page, whatever becomes of single nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "api/client.h"
#include "tools/cli/line/verb.h"

namespace parley::cli {

// Where a scan goes on: at a token, and inside a partition behind a key.
struct ScanCursor {
  std::uint64_t token = 0;
  Bytes after = {};

  bool is_set() const { return token != 0 || !after.empty(); }
  // "TOKEN", or "TOKEN-KEY" with the key in base64url.
  std::string text() const;
  static std::optional<ScanCursor> parse(std::string_view text);
};

// Which keys a walk takes.
struct KeyFilter {
  Bytes prefix, pattern;
  ScanCursor from = {};
  std::uint64_t limit = 0;  // 0: all

  // --prefix and --match.
  void declare(Verb& verb);
};

struct Walked {
  std::uint64_t keys = 0;
  ScanCursor next = {};        // not set: there are no more
  std::optional<Error> error;  // why it ended before that
  bool connected = true;
};

// `take` is given each page, and how far the walk is (0 to 1, or -1 if unknown); false ends it.
Walked walk_keys(client::Client& client, const CommandLine& line, const KeyFilter& filter,
                 client::ScanWants wants,
                 const std::function<bool(const client::ScanPage& page, double share)>& take);
// Prints why a walk has ended early.
ExitCode fail_walk(const CommandLine& line, const Walked& walked);
// The same once some of the answer is printed.
ExitCode fail_midway(std::uint64_t keys, const Error& error, bool connected);

}  // namespace parley::cli
