#include "replication/scan/scan_bounds.h"

#include <algorithm>
#include <utility>

#include "base/glob.h"
#include "base/text.h"

namespace parley::replication {
namespace {

// Stored keys may be longer than replication.max_key_bytes is now.
constexpr std::size_t kMaxBoundBytes = 64_KiB;

std::string in_quotes(ByteView key) { return "'" + short_key_text(key) + "'"; }

// The least key behind all that have this prefix; empty: there is none.
Bytes prefix_end(Bytes prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (!prefix.empty()) prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

Status check_scan_sizes(const ScanRequest& request, ByteView after, std::size_t max_key_bytes) {
  if (request.filter.prefix.size() > max_key_bytes)
    return Error{ErrorCode::TooLarge, "the prefix is longer than any key"};
  if (request.filter.pattern.size() > Glob::kBytesMost) {
    return Error{ErrorCode::TooLarge,
                 "the pattern is longer than " + std::to_string(Glob::kBytesMost) + " bytes"};
  }
  if (after.size() > kMaxBoundBytes)
    return Error{ErrorCode::TooLarge, "the cursor is longer than any key"};
  const auto& range = request.range;
  if (range && std::max(range->from.size(), range->to.size()) > kMaxBoundBytes)
    return Error{ErrorCode::TooLarge, "a bound of the range is longer than any key"};
  return Done{};
}

Status check_scan_cursor(const ScanRequest& request, const Partitioner& partitioner) {
  if (!partitioner.separator && request.after && !request.after->empty())
    return invalid("the cursor is of another keyspace, which has a separator: begin without it");
  return Done{};
}

// `partition` ends with the separator.
Status check_range_bound(const char* name, ByteView bound, ByteView partition) {
  if (bound.empty() || bound.starts_with(partition)) return Done{};
  std::string text = std::string("the bound '") + name +
                     "' is a whole key, and has to begin with " + in_quotes(partition) +
                     ", but it is " + in_quotes(bound);
  if (bound.find(partition.back()) == ByteView::npos && !partition.starts_with(bound))
    text += ": try " + in_quotes(Bytes(partition).append(bound));
  return invalid(std::move(text));
}

Status check_key_range(const KeyRange& range, ByteView prefix, const ScanBounds& bounds) {
  const Partitioner& partitioner = bounds.partitioner;
  if (!partitioner.separator) {
    return invalid(
        "this keyspace has no separator, so its keys are in no order: use a scan, or a keyspace "
        "that was created with --separator");
  }
  if (!partitioner.is_in_one_partition(prefix)) {
    return invalid("a range lies in one partition, so its prefix needs the separator, as in " +
                   in_quotes(Bytes(prefix.empty() ? "ann" : prefix) + *partitioner.separator));
  }
  const ByteView partition = prefix.substr(0, partitioner.partition_of(prefix).size() + 1);
  if (Status from = check_range_bound("from", range.from, partition); !from) return from;
  if (Status to = check_range_bound("to", range.to, partition); !to) return to;
  if (!range.to.empty() && range.to < range.from) {
    return invalid(in_quotes(range.from) + " sorts after " + in_quotes(range.to) +
                   ": 'from' is the lower bound and 'to' the upper one, also in reverse");
  }
  if (!bounds.after.empty() && !bounds.after.starts_with(prefix)) {
    return invalid("the cursor is not from a range with the prefix " + in_quotes(prefix) +
                   ": pass on that of the page before, or begin without one");
  }
  return Done{};
}

void confine_to_partition(const ScanRequest& request, ScanBounds& bounds) {
  const Bytes& prefix = request.filter.prefix;
  const Token token = bounds.partitioner.token_of(prefix);
  if (!request.range) {
    bounds.is_empty = token < request.from || token > request.last;
    if (token != request.from) bounds.after.clear();
  }
  bounds.first = bounds.last = token;
  KeyRange& range = bounds.range.emplace(request.range.value_or(KeyRange{}));
  const auto end_before = [&range](const Bytes& key) {
    if (!key.empty() && (range.to.empty() || key < range.to)) range.to = key;
  };
  if (range.from < prefix) range.from = prefix;
  end_before(prefix_end(prefix));
  if (range.is_reverse) end_before(bounds.after);
  const Bytes& lowest = range.is_reverse ? range.from : std::max(range.from, bounds.after);
  if (!range.to.empty() && range.to <= lowest) bounds.is_empty = true;
}

}  // namespace

std::string short_key_text(ByteView key) {
  constexpr std::size_t kMaxShown = 64;
  return key_text(key.substr(0, kMaxShown)) + (key.size() > kMaxShown ? "..." : "");
}

Result<ScanBounds> scan_bounds(const ScanRequest& request, const Partitioner& partitioner,
                               std::size_t max_key_bytes) {
  ScanBounds bounds{partitioner, request.from, request.last, request.after.value_or("")};
  Status valid = check_scan_sizes(request, bounds.after, max_key_bytes);
  if (valid) {
    valid = request.range ? check_key_range(*request.range, request.filter.prefix, bounds)
                          : check_scan_cursor(request, partitioner);
  }
  if (!valid) return valid.error();
  if (partitioner.is_in_one_partition(request.filter.prefix)) confine_to_partition(request, bounds);
  return bounds;
}

}  // namespace parley::replication
