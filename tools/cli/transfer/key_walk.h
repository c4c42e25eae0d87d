// Walks through the keys of a keyspace, page after page, whatever becomes of single nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "api/client.h"
#include "tools/cli/line/verb.h"

namespace parley::cli {

// Which keys a walk takes.
struct KeyFilter {
  Bytes prefix, pattern;
  std::uint64_t from = 0;   // token
  std::uint64_t limit = 0;  // 0: all

  // --prefix and --match.
  void declare(Verb& verb);
};

struct Walked {
  std::uint64_t keys = 0;
  std::uint64_t next = 0;      // where it would go on; 0: there are no more
  std::optional<Error> error;  // why it ended before that
  bool connected = true;
};

// `take` is given each page, and how far the walk is (0 to 1); false ends it.
Walked walk_keys(client::Client& client, const CommandLine& line, const KeyFilter& filter,
                 client::ScanWants wants,
                 const std::function<bool(const client::ScanPage& page, double share)>& take);
// Prints why a walk has ended early.
ExitCode fail_walk(const CommandLine& line, const Walked& walked);

}  // namespace parley::cli
