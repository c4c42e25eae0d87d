#include "tools/cli/transfer/key_walk.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "tools/cli/transfer/patience.h"

namespace parley::cli {
namespace {

constexpr std::uint64_t kPageMost = 1000;

client::ScanOptions options_of(const CommandLine& line, client::ScanWants wants) {
  client::ScanOptions options;
  options.from = line.scan.from;
  options.wants = wants;
  options.prefix = line.scan.prefix;
  options.pattern = line.scan.pattern;
  options.level = line.level;
  options.keyspace = line.keyspace;
  options.is_background = is_background_verb(line.verb);
  return options;
}

}  // namespace

Walked walk_keys(client::Client& client, const CommandLine& line, client::ScanWants wants,
                 const std::function<bool(const client::ScanPage& page, double share)>& take) {
  client::ScanOptions options = options_of(line, wants);
  Patience patience(line);
  Walked out;
  out.next = options.from;
  while (true) {
    const std::uint64_t left = line.scan.limit == 0 ? kPageMost : line.scan.limit - out.keys;
    options.limit = static_cast<std::uint32_t>(std::min(left, kPageMost));
    options.timeout = patience.question();
    const client::ScanPage page = client.scan(options);
    if (page.error) {
      if (patience.try_again(*page.error)) continue;
      out.error = page.error;
      out.connected = page.connected;
      return out;
    }
    patience.moved();
    out.keys += page.count;
    out.next = options.from = page.next;
    const double share = page.next == 0 ? 1 : std::ldexp(static_cast<double>(page.next), -64);
    const bool enough = line.scan.limit > 0 && out.keys >= line.scan.limit;
    if (!take(page, share) || page.next == 0 || enough) return out;
    if (patience.is_over()) {
      out.error = Error{ErrorCode::Unavailable, "the time is over, and there are more keys"};
      return out;
    }
  }
}

}  // namespace parley::cli
