#include "tools/cli/transfer/key_walk.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <utility>

#include "tools/cli/line/shared_options.h"
#include "tools/cli/print/output.h"
#include "tools/cli/transfer/patience.h"

namespace parley::cli {
namespace {

constexpr std::uint64_t kPageMost = 1000;

client::ScanOptions options_of(const CommandLine& line, const KeyFilter& filter,
                               client::ScanWants wants) {
  client::ScanOptions options;
  options.wants = wants;
  options.prefix = filter.prefix;
  options.pattern = filter.pattern;
  options.level = line.level;
  options.keyspace = line.keyspace;
  options.is_background = line.verb.has(kBackground);
  return options;
}

// Tokens do not tell how far a walk is within a partition.
double share_of_walk(const client::ScanPage& page, bool has_same_token) {
  if (page.is_last()) return 1;
  return has_same_token ? -1 : std::ldexp(static_cast<double>(page.next), -64);
}

}  // namespace

std::string ScanCursor::text() const {
  return std::to_string(token) + (after.empty() ? "" : "-" + to_base64url(after));
}

std::optional<ScanCursor> ScanCursor::parse(std::string_view text) {
  text = trimmed(text);
  if (text.empty()) return ScanCursor{};
  const std::size_t dash = text.find('-');
  const auto number = typed_integer<std::uint64_t>(text.substr(0, dash));
  const auto key = from_base64url(dash == text.npos ? "" : text.substr(dash + 1));
  if (!number || !key) return std::nullopt;
  return ScanCursor{*number, *key};
}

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
  out.next = filter.from;
  while (true) {
    options.from = out.next.token;
    options.after = out.next.after;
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
    out.next = {page.next, page.after};
    const double share = share_of_walk(page, out.next.token == options.from);
    const bool enough = filter.limit > 0 && out.keys >= filter.limit;
    if (!take(page, share) || page.is_last() || enough) return out;
    if (patience.is_over()) {
      out.error = Error{ErrorCode::Unavailable, "the time is over, and there are more keys"};
      return out;
    }
  }
}

ExitCode fail_walk(const CommandLine& line, const Walked& walked) {
  const Error error = walked.error.value_or(Error{});
  if (walked.next.is_set() && walked.keys > 0)
    return fail_midway(walked.keys, error, walked.connected);
  return fail_read(line, error, walked.connected);
}

ExitCode fail_midway(std::uint64_t keys, const Error& error, bool connected) {
  print_note("parley: ended after " + std::to_string(keys) + " keys: " + error.message);
  const ExitCode code = exit_code_of(error.code);
  return code == kUnknown || !connected ? kUnavailable : code;
}

}  // namespace parley::cli
