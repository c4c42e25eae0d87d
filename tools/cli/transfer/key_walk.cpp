#include "tools/cli/transfer/key_walk.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <utility>

#include "tools/cli/print/output.h"
#include "tools/cli/transfer/patience.h"

namespace parley::cli {
namespace {

constexpr std::uint64_t kPageMost = 1000;

client::ScanOptions options_of(const CommandLine& line, const KeyFilter& filter,
                               client::ScanWants wants) {
  client::ScanOptions options;
  options.from = filter.from;
  options.wants = wants;
  options.prefix = filter.prefix;
  options.pattern = filter.pattern;
  options.level = line.level;
  options.keyspace = line.keyspace;
  options.is_background = line.verb.has(kBackground);
  return options;
}

}  // namespace

void KeyFilter::declare(Verb& verb) {
  verb.option("--prefix", "TEXT", prefix, "Take only keys that begin with this text");
  verb.option("--match", "PATTERN", pattern,
              "Take only keys that match: * is any text, ? one byte, and [a-c] one of these");
}

Walked walk_keys(client::Client& client, const CommandLine& line, const KeyFilter& filter,
                 client::ScanWants wants,
                 const std::function<bool(const client::ScanPage& page, double share)>& take) {
  client::ScanOptions options = options_of(line, filter, wants);
  Patience patience(line);
  Walked out;
  out.next = options.from;
  while (true) {
    const std::uint64_t left = filter.limit == 0 ? kPageMost : filter.limit - out.keys;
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
    const bool enough = filter.limit > 0 && out.keys >= filter.limit;
    if (!take(page, share) || page.next == 0 || enough) return out;
    if (patience.is_over()) {
      out.error = Error{ErrorCode::Unavailable, "the time is over, and there are more keys"};
      return out;
    }
  }
}

ExitCode fail_walk(const CommandLine& line, const Walked& walked) {
  const Error error = walked.error.value_or(Error{});
  if (walked.next != 0 && walked.keys > 0) {
    std::fprintf(stderr, "parley: ended after %llu keys: %s\n",
                 static_cast<unsigned long long>(walked.keys), error.message.c_str());
    const ExitCode code = exit_code_of(error.code);
    return code == kUnknown || !walked.connected ? kUnavailable : code;
  }
  return fail_read(line, error, walked.connected);
}

}  // namespace parley::cli
